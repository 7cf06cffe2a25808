package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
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

// largeRooms measures a crowd with one frame per packet, and a crowd behind one address.
func largeRooms(ctx context.Context, root string) ([]figure, error) {
	return pinned(ctx, root, shortPackets, behindOneAddress)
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
