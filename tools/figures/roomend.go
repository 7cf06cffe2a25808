package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"rotunda/client/bench"
)

// roomEndListeners is the number of listeners, spread over three nodes. roomEndWatch is how long the nodes are observed after
// the room ends.
const (
	roomEndListeners = 10_000
	roomEndWatch     = 10 * time.Second
	// roomEndFill limits the joins. On a slow machine, the nodes' shared core is full before all listeners have joined.
	roomEndFill = 90 * time.Second
)

// roomEnd measures ending a large room, which disconnects all listeners at once, while another room is created.
func roomEnd(ctx context.Context, root string) (figures []figure, err error) {
	keepTo(loadCore)
	defer keepTo("0-1")
	m, err := startMeshOn(ctx, root, serverCore)
	if err != nil {
		return nil, err
	}
	defer m.stop()
	ada, room, stop, err := hosted(ctx, m.nodes[0].url, 1)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stop() }() // the speaker has already stopped, because the room ended
	var crowds sync.WaitGroup
	results, failed := make([]bench.Result, len(m.nodes)), make([]error, len(m.nodes))
	for i, n := range m.nodes {
		crowds.Go(func() {
			results[i], failed[i] = load(ctx, loadMax, root, n, room, "--listeners", strconv.Itoa(roomEndListeners/len(m.nodes)), "--join-within", roomEndFill.String(), "--duration", "30s", "--raw=false", "--hands", "0")
		})
	}
	next, err := newGuest(ctx, m.nodes[0].url, "Next")
	if err != nil {
		return nil, err
	}
	there := 0
	for end := time.Now().Add(roomEndFill); there < roomEndListeners*95/100 && time.Now().Before(end); time.Sleep(time.Second) {
		var now struct{ Listeners int }
		if err := next.call(ctx, "GET", "/v1/rooms/"+room, nil, &now); err != nil {
			return nil, err
		}
		there = now.Listeners
	}
	if there < roomEndListeners/2 {
		return nil, fmt.Errorf("only %d of %d listeners joined", there, roomEndListeners)
	}
	busiest, opened, err := m.endRoom(ctx, ada, room, next)
	crowds.Wait()
	if err := errors.Join(append(failed, err)...); err != nil {
		return nil, err
	}
	return []figure{
		{"end of a large room on three nodes: peak CPU of the busiest node over one second", fmt.Sprintf("%.0f %% of a core", busiest), "≤ 80 %",
			fmt.Sprintf("%d listeners with event feeds disconnect when the room ends; three nodes share one core", there)},
		{"end of a large room: time to open another room", fmt.Sprintf("%.0f ms", float64(opened.Microseconds())/1e3), "–", "on the same node, immediately after the end"},
	}, nil
}

// endRoom ends a room. It returns the highest CPU share of any node in any second afterwards, and the time taken to
// create another room.
func (m *mesh) endRoom(ctx context.Context, host *guest, room string, next *guest) (busiest float64, opened time.Duration, err error) {
	if err := host.call(ctx, "POST", "/v1/rooms/"+room+"/end", nil, nil); err != nil {
		return 0, 0, err
	}
	began := time.Now()
	if err := next.call(ctx, "POST", "/v1/rooms", map[string]string{"title": "The next one"}, nil); err != nil {
		return 0, 0, err
	}
	opened = time.Since(began)
	before := make([]bench.Usage, len(m.nodes))
	for time.Since(began) < roomEndWatch {
		for i, n := range m.nodes {
			now, err := bench.UsageOf(n.pid)
			if err != nil {
				return 0, 0, err
			}
			if before[i].CPU > 0 {
				busiest = max(busiest, (now.CPU-before[i].CPU).Seconds()*100)
			}
			before[i] = now
		}
		time.Sleep(time.Second)
	}
	return busiest, opened, nil
}
