package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda/node/client/bench"
)

const (
	// roomsMost is the target number of small rooms per core. The cost per packet is measured with roomsUsual rooms.
	roomsMost, roomsUsual = 1000, 300
	// shortOf competing processes use the node's core for shortFor, starting after shortAfter.
	shortFor, shortOf, shortAfter = 10 * time.Second, 4, 18 * time.Second
	// backAfter is how soon after the overload all listeners must receive audio without loss.
	backAfter = 2 * time.Second
)

// small measures many rooms with one speaker and two listeners each.
func small(ctx context.Context, root string) ([]figure, error) {
	var usual, most []bench.Result
	one := func(ctx context.Context, root string, m *mesh) ([]figure, error) {
		r, err := loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, "--rooms", strconv.Itoa(roomsUsual), "--duration", crowdFor.String())
		if err == nil && (r.Ratio == nil || r.ServerPerPacket == nil || r.Delays == nil) {
			err = fmt.Errorf("rotunda bench measured too little: %+v", r)
		}
		usual = append(usual, r)
		return nil, err
	}
	many := func(ctx context.Context, root string, m *mesh) ([]figure, error) {
		r, err := loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, "--rooms", strconv.Itoa(roomsMost), "--duration", crowdFor.String(), "--raw=false")
		if err == nil && (r.ServerCorePercent == nil || r.Delays == nil) {
			err = fmt.Errorf("rotunda bench measured too little: %+v", r)
		}
		most = append(most, r)
		return nil, err
	}
	others, err := pinned(ctx, root, one, one, one, one, one, many, many, many, many, many, shortOfTime)
	if err != nil {
		return nil, err
	}
	middle := func(of func(bench.Result) float64) float64 { return middle(usual, of) }
	var ratios []string
	for _, r := range usual {
		ratios = append(ratios, fmt.Sprintf("%.2f", *r.Ratio))
	}
	return slices.Concat([]figure{
		{fmt.Sprintf("%d small rooms: CPU per packet sent", roomsUsual),
			fmt.Sprintf("%.1f µs (%.2f × the plain loop)", middle(func(r bench.Result) float64 { return *r.Ratio * *r.RawPerPacket }), middle(func(r bench.Result) float64 { return *r.Ratio })), "≤ 2 × the loop",
			fmt.Sprintf("one talks, two listen; the middle of %d nodes (%s); all that the node does. The loop receives, decrypts, encrypts and sends as many packets at that pace, and nothing else", len(usual), strings.Join(ratios, ", "))},
		{fmt.Sprintf("%d small rooms: from a speaker to a listener of the same node, p50", roomsUsual),
			fmt.Sprintf("%.1f ms (p99 %.1f)", middle(func(r bench.Result) float64 { return r.Delays.P50 }), middle(func(r bench.Result) float64 { return r.Delays.P99 })), "≤ 1 ms, p99 ≤ 5 ms",
			"from one socket to the other, as the kernel noted it; the same runs"},
		manyRooms(most),
	}, others), nil
}

// manyRooms reports the median of several runs with roomsMost rooms.
func manyRooms(all []bench.Result) figure {
	var shares, lost []string
	for _, r := range all {
		shares, lost = append(shares, fmt.Sprintf("%.0f", *r.ServerCorePercent)), append(lost, strconv.FormatInt(r.Lost, 10))
	}
	return figure{"small rooms on one core",
		fmt.Sprintf("%.0f (%.0f %% of it)", middle(all, func(r bench.Result) float64 { return float64(r.Listeners / 2) }), middle(all, func(r bench.Result) float64 { return *r.ServerCorePercent })),
		fmt.Sprintf("%d, every packet delivered, ≤ 80 %%", roomsMost),
		fmt.Sprintf("one talks, two listen, in each; the middle of %d nodes (%s %%); packets lost once all had joined: %s; %.0f ms of audio in a packet (ADR 18); p50 %.0f ms, p99 %.0f ms",
			len(all), strings.Join(shares, ", "), strings.Join(lost, ", "), middle(all, func(r bench.Result) float64 { return r.PacketMs }),
			middle(all, func(r bench.Result) float64 { return r.Delays.P50 }), middle(all, func(r bench.Result) float64 { return r.Delays.P99 }))}
}

// shortOfTime starves a node of CPU for a while and measures the listeners' loss afterwards.
func shortOfTime(ctx context.Context, root string, m *mesh) ([]figure, error) {
	var r bench.Result
	var err error
	var listening sync.WaitGroup
	listening.Go(func() {
		r, err = loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, "--rooms", strconv.Itoa(roomsMost/2), "--duration", "40s", "--raw=false")
	})
	time.Sleep(shortAfter)
	short, cancel := context.WithTimeout(ctx, shortFor)
	defer cancel()
	var others sync.WaitGroup
	for range shortOf {
		others.Go(func() { _ = on(short, serverCore, "sh", "-c", "while :; do :; done").Run() })
	}
	others.Wait()
	back := time.Now().Add(backAfter)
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
	return []figure{{"small rooms: lost from 2 s after a node was short of time", strconv.FormatInt(after, 10), "0",
		fmt.Sprintf("%d rooms; %d others took its core for %v; %d lost until then", roomsMost/2, shortOf, shortFor, meanwhile)}}, nil
}
