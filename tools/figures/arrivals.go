package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/client/bench"
	"rotunda/client/rtc"
)

const (
	crowdTogether = 5000
	// overloadCapacity is limits.listeners while twice as many arrive. The load generator cannot send twice a core's real capacity.
	overloadCapacity = 2000
	overloadWithin   = 10 * time.Second
	// fillMax limits the joins of a large room, because a node on a slow core does not admit all listeners.
	fillMax = time.Minute
)

// arrivals measures audiences that arrive at once.
func arrivals(ctx context.Context, root string) ([]figure, error) {
	var crowds crowdRuns
	all, err := pinned(ctx, root, waitingAudience, crowds.measure, crowds.measure, crowds.measure, crowds.measure, crowds.measure)
	if err != nil {
		return nil, err
	}
	all = append(all, crowds.figure())
	const limit = "ROTUNDA_LIMITS_LISTENERS"
	if err := os.Setenv(limit, strconv.Itoa(overloadCapacity)); err != nil {
		return nil, err
	}
	overload, err := pinned(ctx, root, twiceTheCapacity)
	return append(all, overload...), errors.Join(err, os.Unsetenv(limit))
}

// awaitListeners returns when a node has at least n listeners, or after fillMax.
func awaitListeners(ctx context.Context, at node, n int) error {
	for end := time.Now().Add(fillMax); time.Now().Before(end); {
		if got, err := at.series(ctx, "rotunda_listeners"); err != nil || got >= float64(n) {
			return err
		}
		if err := pause(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}

// waitingAudience starts a scheduled room whose host is already talking backstage.
func waitingAudience(ctx context.Context, root string, m *mesh) ([]figure, error) {
	ctx, cancel := context.WithTimeout(ctx, loadMax)
	defer cancel()
	at := m.nodes[0]
	host, err := newGuest(ctx, at.url, "Ada")
	if err != nil {
		return nil, err
	}
	var room struct{ ID string }
	if err := host.call(ctx, "POST", "/v1/rooms", map[string]any{"title": "Soon", "startsAt": time.Now().Add(time.Hour)}, &room); err != nil {
		return nil, err
	}
	path := "/v1/rooms/" + room.ID
	said, err := bench.Speech(1)
	if err = errors.Join(err, host.call(ctx, "PUT", path+"/backstage", nil, nil)); err != nil {
		return nil, err
	}
	microphone, err := rtc.DialPublisher(ctx, rtc.ClientConfig{URL: at.url + path + "/whip", Token: host.Token})
	if err != nil {
		return nil, err
	}
	go func() { _ = repeat(ctx, microphone, said) }() // if it fails, no listener hears the start
	loads := make([]bench.Result, loadGenerators)
	g, gctx := errgroup.WithContext(ctx)
	for i := range loads {
		g.Go(func() (err error) {
			loads[i], err = load(gctx, loadMax, root, at, room.ID, "--wait", "--listeners", strconv.Itoa(largeRoomListeners/loadGenerators),
				"--join-within", fillMax.String(), "--raw=false", "--hands", "0", "--churn", "0", "--duration", "3s")
			return err
		})
	}
	g.Go(func() error {
		return errors.Join(awaitListeners(gctx, at, largeRoomListeners), pause(gctx, 3*time.Second), host.call(gctx, "POST", path+"/start", nil, nil))
	})
	if err := g.Wait(); err != nil {
		return nil, err
	}
	var p95 float64
	var missed, refused int
	var lost int64
	for _, r := range loads {
		if r.Start == nil {
			return nil, errors.New("no waiting listener heard the start")
		}
		p95, missed, refused, lost = max(p95, r.Start.P95), missed+r.StartMissed, refused+r.Wanted-r.Listeners, lost+r.Lost+r.LostJoining
	}
	return []figure{{"10,000 waiting listeners: from the start to the first speech, p95", fmt.Sprintf("%.1f s", p95/1000), "≤ 2 s",
		fmt.Sprintf("one run; includes the second for which a backstage microphone stays sealed; %d were not admitted, %d heard nothing, %d packets lost", refused, missed, lost)}}, nil
}

// crowdRun holds the results of the first 500 listeners of an idle node, and of a crowd that arrives there afterwards.
type crowdRun struct{ idle, crowd bench.Result }

func (r crowdRun) percent() float64 { return 100 * r.crowd.JoinsPerSecond / r.idle.JoinsPerSecond }

// crowdRuns compares the join rates of crowds with those of an idle node.
type crowdRuns []crowdRun

// measure adds a run.
func (runs *crowdRuns) measure(ctx context.Context, root string, m *mesh) ([]figure, error) {
	var rates [2]bench.Result
	for i, args := range [][]string{{"--listeners", strconv.Itoa(crowd)}, {"--listeners", strconv.Itoa(crowdTogether), "--concurrency", "256"}} {
		room, stop, err := talk(ctx, m.nodes[0].url, 1)
		if err != nil {
			return nil, err
		}
		rates[i], err = load(ctx, loadMax, root, m.nodes[0], room, append(args, "--raw=false", "--hands", "0", "--duration", "1s")...)
		if err = errors.Join(err, stop()); err != nil {
			return nil, err
		}
	}
	idle, r := rates[0], rates[1]
	if idle.ServerPerJoin == nil || r.ServerPerJoin == nil {
		return nil, errors.New("rotunda bench measured no joins")
	}
	*runs = append(*runs, crowdRun{idle, r})
	return nil, nil
}

// figure reports the median run, and the losses of all.
func (runs *crowdRuns) figure() figure {
	sorted := slices.SortedFunc(slices.Values(*runs), func(a, b crowdRun) int { return cmp.Compare(a.percent(), b.percent()) })
	var lost int64
	var failed int
	for _, r := range sorted {
		lost, failed = lost+r.crowd.LostJoining+r.crowd.Lost, failed+r.crowd.Wanted-r.crowd.Listeners
	}
	m := sorted[len(sorted)/2]
	return figure{"5,000 arrive together: join rate", fmt.Sprintf("%.0f %% of the idle rate", m.percent()), "≥ 60 %, no packet lost",
		fmt.Sprintf("median of %d runs (%.0f to %.0f), with guest tokens and event feeds; %.0f joins/s against %.0f; %.1f ms of CPU each, with the audio meanwhile, against %.1f; "+
			"in all runs, %d joins failed and %d packets were lost", len(sorted), sorted[0].percent(), sorted[len(sorted)-1].percent(),
			m.crowd.JoinsPerSecond, m.idle.JoinsPerSecond, *m.crowd.ServerPerJoin, *m.idle.ServerPerJoin, failed, lost)}
}

// twiceTheCapacity measures the current listeners and the host's commands while too many listeners arrive.
func twiceTheCapacity(ctx context.Context, root string, m *mesh) ([]figure, error) {
	at := m.nodes[0]
	host, room, stop, err := hosted(ctx, at.url, 1)
	if err != nil {
		return nil, err
	}
	var current, newcomers bench.Result
	var commands latencies
	plain := []string{"--raw=false", "--hands", "0", "--churn", "0"}
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		current, err = load(gctx, loadMax, root, at, room, slices.Concat(plain, []string{"--listeners", strconv.Itoa(overloadCapacity / 2), "--duration", "20s"})...)
		return err
	})
	g.Go(func() (err error) {
		if err := awaitListeners(gctx, at, overloadCapacity/2); err != nil {
			return err
		}
		g.Go(func() error {
			for began := time.Now(); time.Since(began) < overloadWithin && pause(gctx, 100*time.Millisecond) == nil; {
				commands.measure(func() error {
					return host.call(gctx, "PATCH", "/v1/rooms/"+room, map[string]string{"title": time.Since(began).String()}, nil)
				})
			}
			return commands.lastErr
		})
		newcomers, err = load(gctx, loadMax, root, at, room, slices.Concat(plain, []string{
			"--listeners", strconv.Itoa(2 * overloadCapacity), "--ramp", fmt.Sprint(2 * overloadCapacity / overloadWithin.Seconds()),
			"--concurrency", strconv.Itoa(bench.ConcurrencyMax), "--join-within", "13s", "--duration", "1s",
		})...)
		return err
	})
	if err := errors.Join(g.Wait(), stop()); err != nil {
		return nil, err
	}
	return []figure{{"twice the capacity arrives in 10 s: response time of the host's commands, p99", fmt.Sprintf("%.0f ms", percentile(commands.samples, .99)), "≤ 250 ms, no packet lost",
		fmt.Sprintf("one run with `limits.listeners` at %d; the %d current listeners lost %d of %d packets; "+
			"%d of %d newcomers joined within 13 s and lost %d of %d packets in the next second; %d requests were told to retry",
			overloadCapacity, current.Listeners, current.Lost, int64(current.Packets)+current.Lost,
			newcomers.Listeners, newcomers.Wanted, newcomers.Lost, int64(newcomers.Packets)+newcomers.Lost, newcomers.Deferred)}}, nil
}
