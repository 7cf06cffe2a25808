package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda/client/bench"
)

const (
	// targetRooms is the number of small rooms that the manual recommends for one core. The cost per packet is measured with typicalRooms rooms.
	targetRooms, typicalRooms = 600, 300
	// To overload the node, overloadProcesses busy processes share its core for overloadDuration, starting after overloadDelay.
	overloadDuration, overloadProcesses, overloadDelay = 10 * time.Second, 4, 18 * time.Second
	overloadRooms                                      = 500
	// recoveryTime is how soon after the overload all listeners must receive audio without loss.
	recoveryTime = 2 * time.Second
)

// smallRooms measures many rooms with one speaker and two listeners each.
func smallRooms(ctx context.Context, root string) ([]figure, error) {
	var usual, most []bench.Result
	one := func(ctx context.Context, root string, m *mesh) ([]figure, error) {
		r, err := loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, "--rooms", strconv.Itoa(typicalRooms), "--duration", crowdFor.String())
		if err == nil && r.Ratio == nil {
			return nil, errNoBaseline
		}
		if err == nil && (r.ServerPerPacket == nil || r.Delays == nil) {
			err = fmt.Errorf("rotunda bench returned incomplete results: %+v", r)
		}
		usual = append(usual, r)
		return nil, err
	}
	many := func(ctx context.Context, root string, m *mesh) ([]figure, error) {
		r, err := loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, "--rooms", strconv.Itoa(targetRooms), "--duration", crowdFor.String(), "--raw=false")
		if err == nil && (r.ServerCorePercent == nil || r.Delays == nil) {
			err = fmt.Errorf("rotunda bench returned incomplete results: %+v", r)
		}
		most = append(most, r)
		return nil, err
	}
	others, err := pinned(ctx, root, one, one, one, one, one, many, many, many, many, many, overloadRecovery)
	if err != nil {
		return nil, err
	}
	middle := func(of func(bench.Result) float64) float64 { return middle(usual, of) }
	var ratios []string
	for _, r := range usual {
		ratios = append(ratios, fmt.Sprintf("%.2f", *r.Ratio))
	}
	return slices.Concat([]figure{
		{fmt.Sprintf("%d small rooms: CPU per packet sent", typicalRooms),
			fmt.Sprintf("%.1f µs (%.2f × the baseline)", middle(func(r bench.Result) float64 { return *r.Ratio * *r.RawPerPacket }), middle(func(r bench.Result) float64 { return *r.Ratio })), "≤ 1.7 × the baseline",
			fmt.Sprintf("median of %d runs (%s); total CPU time; this baseline also receives and decrypts", len(usual), strings.Join(ratios, ", "))},
		{fmt.Sprintf("%d small rooms: latency from speaker to listener on one node, p50", typicalRooms),
			fmt.Sprintf("%.1f ms (p99 %.1f)", middle(func(r bench.Result) float64 { return r.Delays.P50 }), middle(func(r bench.Result) float64 { return r.Delays.P99 })), "≤ 1 ms, p99 ≤ 5 ms",
			"socket to socket, from kernel timestamps; the same runs"},
		manyRooms(most),
	}, others), nil
}

// manyRooms reports the median of several runs with targetRooms rooms.
func manyRooms(all []bench.Result) figure {
	var shares, lost []string
	for _, r := range all {
		shares, lost = append(shares, fmt.Sprintf("%.0f", *r.ServerCorePercent)), append(lost, strconv.FormatInt(r.Lost, 10))
	}
	return figure{"small rooms on one core",
		fmt.Sprintf("%.0f, at %.0f %% of the core", middle(all, func(r bench.Result) float64 { return float64(r.Listeners / 2) }),
			middle(all, func(r bench.Result) float64 { return *r.ServerCorePercent })),
		fmt.Sprintf("%d, every packet delivered, ≤ 80 %%", targetRooms),
		fmt.Sprintf("median of %d runs (%s %%); packets lost after ramp-up: %s; %.0f ms of audio per packet; latency p50 %.0f ms, p99 %.0f ms",
			len(all), strings.Join(shares, ", "), strings.Join(lost, ", "), middle(all, func(r bench.Result) float64 { return r.PacketMs }),
			middle(all, func(r bench.Result) float64 { return r.Delays.P50 }), middle(all, func(r bench.Result) float64 { return r.Delays.P99 }))}
}

// overloadRecovery starves a node of CPU for a while and measures the listeners' loss afterwards.
func overloadRecovery(ctx context.Context, root string, m *mesh) ([]figure, error) {
	var r bench.Result
	var err error
	var listening sync.WaitGroup
	listening.Go(func() {
		r, err = loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, "--rooms", strconv.Itoa(overloadRooms), "--duration", "40s", "--raw=false")
	})
	time.Sleep(overloadDelay)
	short, cancel := context.WithTimeout(ctx, overloadDuration)
	defer cancel()
	var others sync.WaitGroup
	for range overloadProcesses {
		others.Go(func() { _ = on(short, serverCore, "sh", "-c", "while :; do :; done").Run() })
	}
	others.Wait()
	back := time.Now().Add(recoveryTime)
	listening.Wait()
	if err != nil {
		return nil, err
	}
	meanwhile, after := int64(0), int64(0)
	for i, s := range r.Samples[1:] {
		before := r.Samples[i]
		if r.Began.Add(time.Duration(before.At * float64(time.Second))).After(back) {
			after += s.Lost - before.Lost
		} else {
			meanwhile += s.Lost - before.Lost
		}
	}
	return []figure{{"small rooms: packets lost later than 2 s after an overload", strconv.FormatInt(after, 10), "0",
		fmt.Sprintf("%d rooms; %d busy loops shared the node's core for %v; %d packets lost before recovery",
			overloadRooms, overloadProcesses, overloadDuration, meanwhile)}}, nil
}
