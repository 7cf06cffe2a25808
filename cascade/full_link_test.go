//go:build !race

package cascade_test

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/internal/network/memnet"
)

// playRooms plays 20 rooms from us-1 to eu-1 for three seconds, and then calls then. Room i has i listeners.
func playRooms(w *world, options []cascade.Option, then func(rooms []*heard)) {
	var rooms []*heard
	w.settle(time.Minute)
	audiences := map[rotunda.RoomID]int{}
	for i := range 20 {
		s := rotunda.StreamID{Room: rotunda.RoomID(fmt.Sprint("room", i)), Track: rotunda.Program, Epoch: 1}
		defer w.speak("us-1", s).end()
		rooms, audiences[s.Room] = append(rooms, w.listen("eu-1", s, "us-1", options...)), i
	}
	w.nodes["eu-1"].SetAudiences(audiences)
	time.Sleep(3 * time.Second)
	then(rooms)
}

// narrowLink limits the path from us-1 to eu-1 to half the bitrate of playRooms.
func narrowLink(w *world) {
	w.hosts[w.nodes["us-1"].ip].LinkTo(w.hosts[w.nodes["eu-1"].ip]).SetLimits(memnet.Limits{Rate: 600_000, Queue: 7500})
}

// probeLossMax is the number of frames that a room may lose when a probe for more capacity overflows the path's queue.
const probeLossMax = 2

// fillLink plays rooms over a narrow link. It returns the subscriptions, with what they received of the frames that were sent
// in five seconds, once the link had adapted.
func fillLink(w *world, options ...cascade.Option) (rooms []*heard, received []int, frames int) {
	playRooms(w, options, func(playing []*heard) {
		narrowLink(w)
		time.Sleep(8 * time.Second)
		rooms = playing
		for _, h := range rooms {
			h.reset()
		}
		time.Sleep(5*time.Second + 200*time.Millisecond) // a probe for more capacity can leave the last frames in the path's queue
	})
	const first, end = rotunda.Seq(11 * time.Second / rotunda.FrameDuration), rotunda.Seq(16 * time.Second / rotunda.FrameDuration)
	for _, h := range rooms {
		got := h.now().count
		maps.DeleteFunc(got, func(seq rotunda.Seq, _ int) bool { return seq < first || seq >= end })
		received = append(received, len(got))
	}
	return rooms, received, int(end - first)
}

func TestFullLinkDropsTheSmallestRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.close()
		w.add("us", 1)
		w.add("eu", 1)
		rooms, received, frames := fillLink(w)
		total := 0
		for i, h := range rooms {
			got := received[i]
			if total += got; i < 5 && got > 0 || i >= 12 && got < frames-probeLossMax || !h.sub.Congested() {
				t.Errorf("the room with %d listeners got %d of %d frames; congested: %t", i, got, frames, h.sub.Congested())
			}
		}
		if total < 7*frames {
			t.Errorf("the link carried %.1f rooms, want at least 7 of the 10 that fit", float64(total)/float64(frames))
		}
	})
}

// With a third region, the rooms that the link drops take the detour, whether they had a second path before or not.
func TestStreamsRouteAroundAFullLink(t *testing.T) {
	for _, options := range [][]cascade.Option{nil, {cascade.Hitless}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1)
			defer w.close()
			for _, region := range []rotunda.Region{"us", "eu", "ap"} {
				w.add(region, 1)
			}
			_, received, frames := fillLink(w, options...)
			for i, got := range received {
				if got < frames-probeLossMax {
					t.Errorf("options %v: the room with %d listeners got %d of %d frames", options, i, got, frames)
				}
			}
			if !slices.ContainsFunc(w.nodes["eu-1"].Trace("room0")[0].Ways, func(way cascade.Way) bool { return way.Shed }) {
				t.Errorf("options %v: the trace shows no dropped path", options)
			}
		})
	}
}

// A link that fills can fall silent for long enough to look broken, so that all streams leave it. They must lose nothing when they return.
func TestStreamsReturnToAFullLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.close()
		for _, region := range []rotunda.Region{"us", "eu", "ap"} {
			w.add(region, 1)
		}
		playRooms(w, nil, func(rooms []*heard) {
			w.cutOff("us-1", "eu-1")
			time.Sleep(300 * time.Millisecond)
			narrowLink(w)
			w.mu.Lock()
			clear(w.cut)
			w.mu.Unlock()
			time.Sleep(2 * time.Second)
			if path := w.nodes["eu-1"].Trace("room19")[0].Ways[0].Path; path[0] != "ap-1" {
				t.Fatalf("the largest room takes %v after the silence, want the detour", path)
			}
			for _, h := range rooms {
				h.reset()
			}
			time.Sleep(30 * time.Second)
			for i, h := range rooms {
				if got := len(h.now().count); got < 1500-3 { // the paths differ by two frames
					t.Errorf("the room with %d listeners got %d of 1500 frames", i, got)
				}
			}
			if ways := w.nodes["eu-1"].Trace("room19")[0].Ways; len(ways) != 1 || ways[0].Path[0] != "us-1" {
				t.Errorf("the largest room takes %v, want only the direct path", ways)
			}
		})
	})
}
