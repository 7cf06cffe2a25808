package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/client/bench"
)

const (
	voters      = 10_000
	votesWithin = 5 * time.Second
	// votersHearing is how many listeners also receive audio. The machine cannot play it to all of them and run their clients.
	votersHearing = 1000
	votesRuns     = 5
	pollOptions   = 4
	// resultTimeout is how long the benchmark waits for every listener to see the result.
	resultTimeout = 30 * time.Second
)

// votesResult is the result of one poll.
type votesResult struct {
	Took          time.Duration // until the last vote is acknowledged
	Seen, Mute    time.Duration // from the last vote until the last listener has the result; p99 of mutes
	Miscounted    int
	Lost, Packets int64
}

// votes measures a poll of 10,000 listeners on three nodes, one of which is killed while they vote.
func votes(ctx context.Context, _ string) ([]figure, error) {
	var took, seen, mutes []time.Duration
	var total votesResult
	runs, err := number("RUNS", votesRuns)
	if err != nil {
		return nil, err
	}
	for range runs {
		r, err := pollInChild(ctx)
		if err != nil {
			return nil, err
		}
		took, seen, mutes = append(took, r.Took), append(seen, r.Seen), append(mutes, r.Mute)
		total.Miscounted, total.Lost, total.Packets = total.Miscounted+r.Miscounted, total.Lost+r.Lost, total.Packets+r.Packets
	}
	spread := func(all []time.Duration) string {
		return fmt.Sprintf("median of %d runs (%.0f to %.0f)", runs, percentile(all, 0), percentile(all, 1))
	}
	return []figure{
		{"poll: 10,000 votes within 5 s while a node is killed: last vote until all see the result", fmt.Sprintf("%.0f ms", percentile(seen, .5)), "≤ 2 s, each vote counts once",
			fmt.Sprintf("%s; %d votes miscounted; the last is acknowledged after %.1f s, because three nodes and 10,000 clients with event feeds share two cores; those clients have a lower priority",
				spread(seen), total.Miscounted, percentile(took, .5)/1000)},
		{"poll: mute to last packet during the votes, p99", fmt.Sprintf("%.0f ms", percentile(mutes, .5)), "≤ 100 ms, no audio lost",
			fmt.Sprintf("%s of three mutes each; %d listeners with audio at the other two nodes lost %d of %d packets", spread(mutes), votersHearing, total.Lost, total.Packets)},
	}, nil
}

// pollArgument makes the program run one poll and print its result.
const pollArgument = "--one-poll"

// pollInChild runs one poll in a new process, because a process cannot raise its priority again.
func pollInChild(ctx context.Context) (r votesResult, err error) {
	self, err := os.Executable()
	if err != nil {
		return r, err
	}
	child := exec.CommandContext(ctx, self, pollArgument)
	child.Stderr, child.Cancel = os.Stderr, func() error { return child.Process.Signal(os.Interrupt) }
	out, err := child.Output()
	if err != nil {
		return r, err
	}
	return r, json.Unmarshal(out, &r)
}

func printPoll(ctx context.Context, root string) error {
	r, err := runPoll(ctx, root)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// lowerPriority lets the other processes run before this one. Real voters do not take CPU time from the nodes.
func lowerPriority() error {
	threads, _ := os.ReadDir("/proc/self/task") // only Linux has a priority for each thread
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, 10) // the thread may have ended
	}
	return syscall.Setpriority(syscall.PRIO_PROCESS, 0, 10)
}

func runPoll(ctx context.Context, root string) (r votesResult, err error) {
	m, err := startMesh(ctx, root)
	if err != nil {
		return r, err
	}
	defer m.stop()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	host, room, err := talkApart(ctx, root, m.nodes[0].url)
	if err != nil {
		return r, err
	}
	audience, err := seatVoters(ctx, m, room)
	if err != nil {
		return r, err
	}
	var hearing errgroup.Group
	heard := make([]bench.Result, 2)
	for i := range heard {
		hearing.Go(func() (err error) {
			heard[i], err = load(ctx, loadMax, root, m.nodes[i], room, "--listeners", strconv.Itoa(votersHearing/2), "--ramp", "100", "--duration", "20s", "--raw=false", "--feeds=false", "--hands", "0")
			return err
		})
	}
	path := "/v1/rooms/" + room
	before, err1 := m.nodes[0].histogram(ctx, "rotunda_enforcement_seconds")
	err2 := pause(ctx, 8*time.Second) // the listeners join
	if err := errors.Join(err1, err2, lowerPriority(), host.call(ctx, "POST", path+"/polls", map[string]any{"text": "Which?", "options": []string{"a", "b", "c", "d"}}, nil)); err != nil {
		return r, err
	}
	var polling errgroup.Group
	polling.Go(func() error { return muteEachSecond(ctx, host, path) })
	polling.Go(func() (err error) { r.Took, r.Seen, err = audience.vote(ctx, m.nodes[2].pid); return err })
	var closed struct{ Poll struct{ Counts []int } }
	if err := errors.Join(polling.Wait(), host.call(ctx, "POST", path+"/polls/1/close", nil, &closed), hearing.Wait()); err != nil {
		return r, err
	}
	for _, n := range closed.Poll.Counts {
		r.Miscounted += max(n-voters/pollOptions, voters/pollOptions-n)
	}
	for _, h := range heard {
		r.Lost, r.Packets = r.Lost+h.Lost, r.Packets+int64(h.Packets)+h.Lost
	}
	after, err := m.nodes[0].histogram(ctx, "rotunda_enforcement_seconds")
	if err != nil {
		return r, err
	}
	p99, _ := after.since(before).quantile(.99)
	r.Mute = time.Duration(p99 * float64(time.Second))
	return r, nil
}

// talkApart opens a room in which the host and another speaker send tones until ctx ends. They run as separate processes, because
// this one is too busy to send packets on time.
func talkApart(ctx context.Context, root, url string) (host *guest, room string, err error) {
	var created struct{ ID string }
	if host, err = newGuest(ctx, url, "Ada"); err == nil {
		err = host.call(ctx, "POST", "/v1/rooms", map[string]string{"title": "A poll"}, &created)
	}
	if err != nil {
		return nil, "", err
	}
	other, err := invited(ctx, host, created.ID, "Bob")
	if err != nil {
		return nil, "", err
	}
	for _, g := range []*guest{host, other} {
		speaker := on(ctx, "", filepath.Join(root, "bin", "rotunda"), "speak", url+"/r/"+created.ID, "--token", g.Token, "--tone", "440", "--pin")
		if err := speaker.Start(); err != nil {
			return nil, "", err
		}
		go func() { _ = speaker.Wait() }() // it is killed when ctx ends
	}
	return host, created.ID, nil
}

// muteEachSecond mutes the host and unmutes them again, while the audience votes.
func muteEachSecond(ctx context.Context, host *guest, room string) error {
	for i := range 6 {
		method := []string{"POST", "DELETE"}[i%2]
		if err := errors.Join(pause(ctx, time.Second), host.call(ctx, method, room+"/participants/"+host.User+"/mute", nil, nil)); err != nil {
			return err
		}
	}
	return nil
}

// audience is the voters of a room. Each follows its event feed, and moves to one of the first two nodes after a failure.
type audience struct {
	nodes  []node
	room   string // path
	guests []*guest
	http   *http.Client
	sawAll chan time.Time // receives when a voter's feed has shown all votes
}

// seatVoters returns when every voter has an event feed. The feeds last until ctx ends.
func seatVoters(ctx context.Context, m *mesh, room string) (*audience, error) {
	a := &audience{
		nodes: m.nodes, room: "/v1/rooms/" + room, guests: make([]*guest, voters), sawAll: make(chan time.Time, voters),
		http: &http.Client{Transport: &http.Transport{ReadBufferSize: 1 << 10, WriteBufferSize: 1 << 10, MaxIdleConnsPerHost: 2000}},
	}
	context.AfterFunc(ctx, a.http.CloseIdleConnections)
	for i := range a.guests {
		a.guests[i] = &guest{url: m.nodes[i%len(m.nodes)].url, http: a.http}
	}
	return a, forEachGuest(a.guests, func(g *guest) error {
		if err := g.call(ctx, "POST", "/v1/guests", map[string]string{"name": "Person"}, g); err != nil {
			return err
		}
		feed, err := a.openFeed(ctx, g.url, g)
		if err == nil {
			go a.follow(ctx, g, feed)
		}
		return err
	})
}

func (a *audience) openFeed(ctx context.Context, url string, g *guest) (*http.Response, error) {
	q, err := http.NewRequestWithContext(ctx, "GET", url+a.room+"/events?brief=true", nil)
	if err != nil {
		return nil, err
	}
	q.Header.Set("Authorization", "Bearer "+g.Token)
	feed, err := a.http.Do(q)
	if err == nil && feed.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("event feed: %s", feed.Status), feed.Body.Close())
	}
	return feed, err
}

// survivor returns the node to which a voter moves.
func (a *audience) survivor(g *guest) string { return a.nodes[int(g.User[len(g.User)-2])%2].url }

// follow reads a voter's feed until it has shown all votes.
func (a *audience) follow(ctx context.Context, g *guest, feed *http.Response) {
	all, _ := json.Marshal(slices.Repeat([]int{voters / pollOptions}, pollOptions))
	for seen := false; ctx.Err() == nil; feed, _ = a.openFeed(ctx, a.survivor(g), g) {
		if feed == nil {
			_ = pause(ctx, 250*time.Millisecond)
			continue
		}
		for lines := bufio.NewScanner(feed.Body); lines.Scan(); {
			if !seen && bytes.Contains(lines.Bytes(), all) {
				seen = true
				a.sawAll <- time.Now()
			}
		}
		feed.Body.Close()
	}
}

// vote makes everyone vote, and kills a process halfway. It returns the time until the last vote is acknowledged, and from
// then until everyone has the result.
func (a *audience) vote(ctx context.Context, victim int) (took, seen time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, resultTimeout)
	defer cancel()
	var voting sync.WaitGroup
	var failed latencies
	began := time.Now()
	for i, g := range a.guests {
		time.Sleep(time.Until(began.Add(votesWithin * time.Duration(i) / voters)))
		if i == voters/2 {
			if err := syscall.Kill(victim, syscall.SIGKILL); err != nil {
				return 0, 0, err
			}
		}
		voting.Go(func() {
			failed.measure(func() (err error) {
				for at := *g; ctx.Err() == nil; at.url = a.survivor(g) {
					if err = at.call(ctx, "PUT", a.room+"/polls/1/vote", map[string]int{"option": i % pollOptions}, nil); err == nil {
						break
					}
					_ = pause(ctx, 100*time.Millisecond)
				}
				return err
			})
		})
	}
	voting.Wait()
	last, latest := time.Now(), time.Time{}
	for n := range voters {
		select {
		case latest = <-a.sawAll:
		case <-ctx.Done():
			return 0, 0, errors.Join(fmt.Errorf("only %d voters saw the result", n), failed.lastErr)
		}
	}
	return last.Sub(began), max(0, latest.Sub(last)), nil
}
