package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"golang.org/x/sync/errgroup"

	"rotunda/node/client/bench"
)

const (
	largeRoomListeners   = 10_000
	shortPacketListeners = 1500 // listeners with 20 ms packets; limited by what the load generator can read

	// loadGenerators is the number of load generator processes for the large crowd. Each listener needs two sockets, for
	// audio and the event feed, and many systems limit a process to 20,000 open files.
	loadGenerators = 2

	// sharedAddressUsers is the number of users behind one address who open a link within a minute.
	sharedAddressUsers = 2000

	singleFramePacketMax = "20ms" // --packet-max of listeners whose packets hold one frame
)

// largeRooms measures 10,000 listeners with event feeds, a crowd with one frame per packet, and a crowd behind one
// address.
func largeRooms(ctx context.Context, root string) ([]figure, error) {
	return pinned(ctx, root, shortPackets, largeRoom, behindOneAddress)
}

func behindOneAddress(ctx context.Context, root string, m *mesh) ([]figure, error) {
	r, err := listening(ctx, root, m, 1, "--listeners", strconv.Itoa(sharedAddressUsers), "--ramp", strconv.Itoa(sharedAddressUsers/60+1), "--raw=false", "--hands", "0")
	if err != nil {
		return nil, err
	}
	if r.Joins == nil {
		return nil, errors.New("no listener behind the shared address could join")
	}
	return []figure{{fmt.Sprintf("%d joins from one IP address within a minute: longest time to audio", sharedAddressUsers), fmt.Sprintf("%.0f ms", r.Joins.Max), "≤ 10 s, all receive audio",
		fmt.Sprintf("%d listeners with event feeds received audio; p99 %.0f ms", r.Listeners-r.Gone-r.Silent, r.Joins.P99)}}, nil
}

func shortPackets(ctx context.Context, root string, m *mesh) ([]figure, error) {
	r, err := listening(ctx, root, m, 1, "--listeners", strconv.Itoa(shortPacketListeners), "--join-within", "2m", "--packet-max", singleFramePacketMax, "--feeds=false")
	if err != nil {
		return nil, err
	}
	if r.Ratio == nil {
		return nil, errNoBaseline
	}
	if r.ServerCorePercent == nil {
		return nil, errors.New("rotunda bench returned incomplete results for 20 ms packets")
	}
	return []figure{{"egress: throughput per core, packets of 20 ms", fmt.Sprintf("%.0f %% of the baseline", 100 / *r.Ratio), "≥ 75 %",
		fmt.Sprintf("from CPU time: %.0f packets/s to %d listeners used %.0f %% of a core; %d of %d lost", float64(r.Packets)/r.Seconds, r.Listeners-r.Gone-r.Silent, *r.ServerCorePercent, r.Lost, r.Packets+uint64(r.Lost))}}, nil
}

// largeRoom measures a room of 10,000 listeners in which ten are replaced every second.
func largeRoom(ctx context.Context, root string, m *mesh) ([]figure, error) {
	room, stop, err := talk(ctx, m.nodes[0].url, 1)
	if err != nil {
		return nil, err
	}
	loads := make([]bench.Result, loadGenerators)
	g, gctx := errgroup.WithContext(ctx)
	for i := range loads {
		g.Go(func() (err error) {
			loads[i], err = load(gctx, loadMax, root, m.nodes[0], room, "--listeners", strconv.Itoa(largeRoomListeners/loadGenerators), "--join-within", fillMax.String(),
				"--raw=false", "--hands", "0", "--duration", crowdFor.String())
			return err
		})
	}
	if err := errors.Join(g.Wait(), stop()); err != nil {
		return nil, err
	}
	return combineLoads(loads)
}

// combineLoads combines the results of concurrent load generators. Each generator reports the node's total resource usage,
// not just its own share.
func combineLoads(loads []bench.Result) ([]figure, error) {
	var listeners, packets, lost, came, feed, joins, joined, memory, goroutines, core float64
	for _, r := range loads {
		if r.ServerCorePercent == nil || r.Joins == nil || r.ServerPerListener == nil || r.ServerGoroutines == nil || r.FeedBytes == nil {
			return nil, errors.New("rotunda bench returned incomplete results for the large room")
		}
		listeners += float64(r.Listeners - r.Gone - r.Silent)
		packets, lost, came = packets+float64(r.Packets), lost+float64(r.Lost), came+float64(r.Came)/r.Seconds
		joins, joined = joins+r.JoinsPerSecond, max(joined, r.Joins.P95)
		share := 1 / float64(len(loads))
		feed += *r.FeedBytes * share
		core = max(core, *r.ServerCorePercent)
		memory += *r.ServerPerListener * share * share
		goroutines += *r.ServerGoroutines * share * share
	}
	return []figure{
		{"egress: listeners on one core, each with an event feed", fmt.Sprintf("%.0f (%.0f %% of it)", listeners, core), "10,000, every packet delivered, ≤ 80 %",
			fmt.Sprintf("packets of %.0f ms; %.0f of %.0f lost; %.0f listeners join and leave per second; ramp-up at %.0f joins/s, p95 %.0f ms", loads[0].PacketMs, lost, packets+lost, came, joins, joined)},
		{"egress: traffic per event feed", fmt.Sprintf("%.2f kB/s", feed/1000), "≤ 0.3 kB/s", "in the one-core run, while listeners join and leave"},
		{"egress: memory per listener, feed included", fmt.Sprintf("%.1f KiB", memory), "≤ 32 KiB", "in the one-core run; growth of resident memory"},
		{"egress: goroutines per listener, feed included", fmt.Sprintf("%.3f", goroutines), "–", "in the one-core run"},
	}, nil
}
