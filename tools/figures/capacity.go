package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/client/bench"
)

const (
	// offeredGenerators load generators each try to connect offeredEach listeners for offeredWithin.
	offeredGenerators, offeredEach = 3, 5000
	offeredWithin                  = 50 * time.Second
)

// fullCore is the result of one run in which more listeners try to join than one core can serve.
type fullCore struct {
	listeners, packets, lost float64
	corePercent, packetMs    float64
	memoryKiB, feedBytes     float64 // per listener
}

// capacity measures how many listeners a node on one core admits, over HTTPS and over plain HTTP. RUNS sets the number of rounds.
func capacity(ctx context.Context, root string) ([]figure, error) {
	rounds, err := number("RUNS", 3)
	if err != nil {
		return nil, err
	}
	keepTo(loadCore)
	defer keepTo("0-" + strconv.Itoa(runtime.NumCPU()-1))
	var runs [2][]fullCore
	for i := range 2 * rounds {
		r, err := fillCore(ctx, root, [][]string{httpsFlags(), nil}[i%2])
		if err != nil {
			return nil, err
		}
		runs[i%2] = append(runs[i%2], r)
	}
	secure, plain := medianRun(runs[0]), medianRun(runs[1])
	how := fmt.Sprintf("%d listeners with event feeds try to join; median of %d runs; packets of %.0f ms; %.0f of %.0f packets lost in all runs",
		offeredGenerators*offeredEach, rounds, secure.packetMs, secure.lost, secure.packets+secure.lost)
	return []figure{
		{"Listeners of one room on one core", fmt.Sprintf("%.0f, at %.0f %% of the core", secure.listeners, secure.corePercent), "no packet lost", how},
		{"Memory per listener", fmt.Sprintf("%.0f KiB", secure.memoryKiB), "≤ 64 KiB", "growth of resident memory in those runs, including the event feed"},
		{"Traffic of a listener's event feed", fmt.Sprintf("%.2f kB/s", secure.feedBytes/1000), "≤ 0.3 kB/s", "in those runs, while listeners join and leave"},
		{"Listeners over HTTPS, relative to plain HTTP", fmt.Sprintf("%.0f %%", 100*secure.listeners/plain.listeners), "≥ 80 %",
			fmt.Sprintf("%.0f over plain HTTP, at %.0f %% of the core; %.0f packets lost", plain.listeners, plain.corePercent, plain.lost)},
		{"Memory per listener over plain HTTP", fmt.Sprintf("%.0f KiB", plain.memoryKiB), "≤ 32 KiB", "in those runs"},
	}, nil
}

// medianRun returns the run with the median number of listeners, with the packets and losses of all runs.
func medianRun(runs []fullCore) fullCore {
	median := slices.SortedFunc(slices.Values(runs), func(a, b fullCore) int { return cmp.Compare(a.listeners, b.listeners) })[len(runs)/2]
	median.packets, median.lost = 0, 0
	for _, r := range runs {
		median.packets, median.lost = median.packets+r.packets, median.lost+r.lost
	}
	return median
}

// fillCore starts a node with the given flags and offers it too many listeners.
func fillCore(ctx context.Context, root string, flags []string) (fullCore, error) {
	m, err := startPlainMesh(ctx, root, serverCore, append(flags, "--regions", "us-east")...)
	if err != nil {
		return fullCore{}, err
	}
	defer m.stop()
	room, stop, err := talk(ctx, m.nodes[0].url, 1)
	if err != nil {
		return fullCore{}, err
	}
	idle, err1 := m.nodes[0].anonymous()
	loads := make([]bench.Result, offeredGenerators)
	g, gctx := errgroup.WithContext(ctx)
	for i := range loads {
		g.Go(func() (err error) {
			loads[i], err = load(gctx, loadMax, root, m.nodes[0], room, "--listeners", strconv.Itoa(offeredEach), "--join-within", offeredWithin.String(),
				"--raw=false", "--hands", "0", "--duration", crowdFor.String())
			return err
		})
	}
	err2 := g.Wait()
	used, err := m.nodes[0].anonymous()
	if err := errors.Join(err1, err2, err, stop()); err != nil {
		return fullCore{}, err
	}
	return combineLoads(loads, used-idle)
}

// combineLoads combines the results of concurrent load generators. Each reports the whole CPU usage of the node.
func combineLoads(loads []bench.Result, memory int64) (r fullCore, err error) {
	for _, l := range loads {
		if l.ServerCorePercent == nil || l.FeedBytes == nil {
			return r, errors.New("rotunda bench returned incomplete results for the large room")
		}
		r.listeners += float64(l.Listeners - l.Gone - l.Silent)
		r.packets, r.lost = r.packets+float64(l.Packets), r.lost+float64(l.Lost+l.LostJoining)
		r.feedBytes += *l.FeedBytes / float64(len(loads))
		r.corePercent, r.packetMs = max(r.corePercent, *l.ServerCorePercent), l.PacketMs
	}
	r.memoryKiB = float64(memory) / 1024 / r.listeners
	return r, nil
}
