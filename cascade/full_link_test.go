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

// A room sends its program and its speaker's stream to the standby's region. If the path shrinks, the speakers' streams make room for the programs.
func TestNearlyLargeEnoughLinkDropsNoRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		defer w.close()
		w.far, w.payload = 100*time.Millisecond, opusFrame
		w.add("us", 1)
		w.add("eu", 1)
		w.settle(time.Minute)
		var programs, speakers []*heard
		for i := range 60 {
			s := rotunda.StreamID{Room: rotunda.RoomID(fmt.Sprint("room", i)), Track: rotunda.Program, Epoch: 1}
			speaker := rotunda.StreamID{Room: s.Room, Track: rotunda.Mic("ann"), Epoch: 1}
			defer w.speak("us-1", s).end()
			defer w.speak("us-1", speaker).end()
			programs, speakers = append(programs, w.listen("eu-1", s, "us-1")), append(speakers, w.listen("eu-1", speaker, "us-1"))
			speakers[i].sub.SetSpare(true)
			time.Sleep(rotunda.FrameDuration / 60)
		}
		missing := func(streams []*heard, d time.Duration) float64 {
			for _, h := range streams {
				h.reset()
			}
			time.Sleep(d)
			got := 0
			for _, h := range streams {
				got += len(h.now().count)
			}
			return 1 - float64(got)/float64(len(streams)*int(d/rotunda.FrameDuration))
		}
		time.Sleep(3 * time.Second)
		const rate = 5_100_000 * 9 / 10
		w.hosts[w.nodes["us-1"].ip].LinkTo(w.hosts[w.nodes["eu-1"].ip]).SetLimits(memnet.Limits{Rate: rate, Queue: rate / 8 / 20})
		if share := missing(programs, 12*time.Second); share > .005 {
			t.Errorf("%.2f %% of the programs' frames are missing, want at most 0.5", 100*share)
		}
		if share := missing(speakers, time.Second); share < .1 || share > .4 {
			t.Errorf("%.0f %% of the spare frames are missing, want about 20", 100*share)
		}

		// The standby takes over a room whose speaker the link drops.
		i := slices.IndexFunc(speakers, func(h *heard) bool { return len(h.now().count) == 0 })
		if i < 0 {
			t.Fatal("the link drops no speaker completely")
		}
		speakers[i].sub.SetSpare(false)
		time.Sleep(2*w.far + 100*time.Millisecond)
		if share := missing(speakers[i:i+1], time.Second); share > .05 {
			t.Errorf("%.0f %% of a stream that is no longer spare are missing", 100*share)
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
