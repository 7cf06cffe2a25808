package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
)

// Regardless of log and network failures, audio is deleted only because of a recorded withdrawal or deletion, and each
// deletion is logged.
func TestOnlyRecordedReasonsDelete(t *testing.T) {
	for seed := range uint64(seeds(20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r, c := rand.New(rand.NewPCG(seed, 0)), newCluster(t, "a", "b", "c")
			if seed%2 == 1 {
				c.useBucket(fakeBucket(t, true))
			}
			want := map[rotunda.SSRC][]int{1: c.speak(1, "a", "b"), 2: c.speak(2, "a")}
			c.log.ended = true
			truth := c.log.clone()
			for range 12 {
				c.log, c.partitioned = truth.clone(), map[rotunda.NodeID]bool{"a": r.IntN(3) == 0, "b": r.IntN(3) == 0}
				c.bucketDown.Store(r.IntN(3) == 0)
				var reason Reason
				switch ssrc := rotunda.SSRC(1 + r.IntN(2)); r.IntN(14) {
				case 0, 1:
					c.log.unknown = true
				case 2, 3:
					c.log.down = true
				case 4, 5:
					delete(c.log.consented, ssrc)
				case 6, 7:
					c.log.holders = nil
				case 8, 9:
					c.start(sortedKeys(c.stores)[r.IntN(3)])
				case 10:
					if c.withdraw(ssrc); want[ssrc] != nil {
						reason = Withdrawn
					}
					truth, want[ssrc] = c.log.clone(), nil
				case 11:
					if truth.delete == "" {
						reason = []Reason{Erased, Dropped, Expired}[r.IntN(3)]
						c.log.delete, truth.delete, want = reason, reason, map[rotunda.SSRC][]int{}
					}
				}
				if reason != "" {
					c.bucketDown.Store(false)
				}
				c.output.Reset()
				c.maintain()
				c.expectHeld(want[1], want[2])
				if logged := c.output.String(); strings.Contains(logged, "deleted recorded audio") != (reason != "") || reason != "" && !strings.Contains(logged, "reason="+string(reason)) {
					t.Fatalf("the log output does not match the deletion reason %q:\n%s", reason, logged)
				}
			}
		})
	}
}

// seeds returns how many seeds a test tries.
func seeds(n int) int {
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		return 20 * n
	}
	return n
}

func TestUnknownAudioIsKeptAndReported(t *testing.T) {
	c := newCluster(t, "a")
	first, second := c.speak(1, "a"), c.speak(2, "a")
	c.log.ended = true
	backup := c.log.clone()
	for _, lose := range []func(){func() { c.log.unknown = true }, func() { delete(c.log.consented, 2) }} {
		lose()
		c.maintain()
		if got := c.fetch("a").frames; c.stores["a"].Stats().Unknown != 1 || slices.Contains(got, second[0]) {
			t.Errorf("stats %+v, frames %v; want one unknown recording, without the second speaker", c.stores["a"].Stats(), got)
		}
		c.log = backup.clone()
		c.maintain()
		if c.expect("a", true, first, second); c.stores["a"].Stats().Unknown != 0 {
			t.Error("the recording is still reported after the restore")
		}
	}
}

// The log's clock is a minute ahead of or behind the audio, and node b misses both the withdrawal and the new consent.
func TestWithdrawalThenConsent(t *testing.T) {
	for _, skew := range []time.Duration{-time.Minute, time.Minute} {
		c := newCluster(t, "a", "b", "c")
		c.clock = c.clock.Add(skew)
		c.speak(1, "a", "b")
		other := c.speak(2, "a", "b")
		c.withdraw(1)
		c.grantConsent(1)
		later := c.speak(1, "a")
		c.log.ended = true
		c.expect("c", true, other, later) // b still lists the withdrawn segment
		c.start("b")
		c.maintain("b")
		c.expectHeld(other, later)
	}
}

// The log snapshots of earlier Rotunda versions contain no withdrawals. A node that missed a withdrawal learns of it
// from the marker file on another holder.
func TestWithdrawalOfAnEarlierVersion(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.speak(1, "b")
	other := c.speak(2, "a", "b")
	c.log.ended = true
	delete(c.log.consented, 1)
	at, err := began.Add(time.Minute).MarshalText()
	must(t, err)
	must(t, os.WriteFile(filepath.Join(c.stores["a"].disk.dir(testRoom), cutoffPrefix+"1"), at, 0o600))
	for id, s := range c.stores {
		must(t, os.Remove(filepath.Join(s.disk.dir(testRoom), stateName)))
		c.start(id)
	}
	c.maintain("b")
	c.expectHeld(other)
}

// Only b has seen a withdrawal, which deleted all its audio. The restored log lists neither the withdrawal nor b, and holder c is permanently lost.
func TestUnlistedNodePropagatesWithdrawal(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	c.speak(1, "a", "c")
	other := c.speak(2, "a")
	backup := c.log.clone()
	c.speak(1, "b")
	c.withdraw(1)
	c.maintain("b")
	delete(c.stores, "c")
	c.log = backup
	c.log.ended = true
	c.maintain("b", "a")
	c.expectHeld(other)
}

// history drives a cluster through random failures and tracks which frames have consent.
type history struct {
	*cluster
	rand    *rand.Rand
	want    map[rotunda.SSRC][]int
	consent map[rotunda.SSRC]bool // the speakers' wishes, which a restored log may not know
	backup  roomLog
	// lost holds the speakers whose withdrawal was removed from the log by a restore. A recorder that learns of such
	// a withdrawal late also deletes the speaker's later audio. The test lists those frames in optional, and accepts
	// the loss of no others.
	lost     map[rotunda.SSRC]bool
	optional map[int]bool
	added    int
}

func (h *history) pick() rotunda.NodeID { return sortedKeys(h.stores)[h.rand.IntN(len(h.stores))] }

func (h *history) step() {
	ssrc, node, action := rotunda.SSRC(1+h.rand.IntN(2)), h.pick(), h.rand.IntN(13)
	h.Logf("action %d, speaker %d, node %s; %d frames, holders %v, cut %v, withdrawn %v", action, ssrc, node, h.frames, h.log.holders, h.partitioned, timesOf(h.log.withdrawn))
	switch action {
	case 0, 1, 2, 3:
		if h.log.ended {
			return
		}
		h.renew(ssrc)
		for _, frame := range h.speak(ssrc, slices.Compact([]rotunda.NodeID{node, h.pick()})...) {
			h.want[ssrc], h.optional[frame] = append(h.want[ssrc], frame), h.lost[ssrc]
		}
		h.maintain(node)
	case 4:
		if _, agreed := h.log.consented[ssrc]; agreed && len(h.log.holders) > 0 {
			h.withdraw(ssrc)
			h.want[ssrc], h.consent[ssrc] = nil, false
			h.maintain(slices.DeleteFunc(sortedKeys(h.stores), func(n rotunda.NodeID) bool { return h.partitioned[n] && h.stores[n] != h.anyHolder() })...)
		}
	case 5:
		h.start(node)
	case 6:
		h.partitioned[node] = !h.partitioned[node]
	case 7:
		h.bucketDown.Store(!h.bucketDown.Load())
	case 8:
		h.clock = h.clock.Add(time.Duration(h.rand.IntN(41)-20) * time.Second)
	case 9:
		h.backup = h.log.clone()
	case 10:
		h.log.unknown = true
		h.maintain()
		for ssrc, at := range h.log.withdrawn {
			h.lost[ssrc] = h.lost[ssrc] || !at.Equal(h.backup.withdrawn[ssrc])
		}
		ended := h.log.ended
		h.log, h.clock = h.backup.clone(), h.clock.Add(10*time.Minute)
		h.log.ended = ended
		// Reconnect the nodes that the log does not list as holders, because the other nodes would not know to wait for
		// them.
		for id := range h.partitioned {
			h.partitioned[id] = h.partitioned[id] && slices.Contains(h.log.holders, id)
		}
		h.maintain()
	case 11:
		// An isolated node without audio may stop, but it cannot inform the other nodes that it had no audio.
		if own, _ := h.stores[node].recorders.listSegments(testRoom); (len(own) > 0 || len(h.stores[node].cfg.Peers(testRoom, Room{})) > 0) && h.drain(node) {
			h.added++
			h.start(rotunda.NodeID(fmt.Sprint("new", h.added)))
		}
	case 12:
		for _, s := range h.stores {
			s.disk.evict(s.uploadedSegments(time.Now()), 1<<30)
		}
	}
}

// anyHolder returns the store of one holder. The test needs it because a withdrawal survives the loss of the log only
// if at least one holder has learned of it.
func (h *history) anyHolder() *Store {
	for _, id := range sortedKeys(h.stores) {
		if len(h.stores[id].disk.stored()) > 0 && slices.Contains(h.log.holders, id) {
			return h.stores[id]
		}
	}
	return nil
}

// renew lets a speaker consent, unless the log already has their current consent.
func (h *history) renew(ssrc rotunda.SSRC) {
	_, logged := h.log.consented[ssrc]
	if logged && !h.consent[ssrc] { // a restore has brought an old consent back, so the speaker must withdraw it first
		h.withdraw(ssrc)
	}
	if !logged || !h.consent[ssrc] {
		h.grantConsent(ssrc)
	}
	h.consent[ssrc] = true
}

func runHistory(t *testing.T, seed uint64, bucket http.Handler, path string) {
	h := &history{cluster: newCluster(t, "a", "b", "c"), rand: rand.New(rand.NewPCG(seed, 1)), consent: map[rotunda.SSRC]bool{1: true, 2: true}}
	h.lost, h.optional = map[rotunda.SSRC]bool{}, map[int]bool{}
	if bucket != nil {
		h.useBucket(bucket, path)
	}
	h.want = map[rotunda.SSRC][]int{1: h.speak(1, "a", "b")}
	h.backup = h.log.clone()
	for i := range 30 {
		h.log.ended = i >= 22
		h.step()
	}
	clear(h.partitioned)
	h.bucketDown.Store(false)
	for ssrc, consents := range h.consent {
		if consents {
			h.renew(ssrc)
		}
	}
	h.maintain()
	h.maintain()
	want := slices.Sorted(slices.Values(slices.Concat(h.want[1], h.want[2])))
	held := h.held()
	want = slices.DeleteFunc(want, func(frame int) bool { return h.optional[frame] && !slices.Contains(held, frame) })
	h.expectHeld(want)
	first := h.fetch(h.pick())
	for id := range h.stores {
		if r := h.expect(id, true, want); !bytes.Equal(r.content, first.content) || r.etag != first.etag {
			t.Errorf("%s serves %d bytes with the ETag %s, another node %d with %s", id, len(r.content), r.etag, len(first.content), first.etag)
		}
	}
}

// After restarts, drains, partitions, clock steps, log restores, withdrawals, evictions and bucket outages, every
// consented frame is in the file once, no withdrawn frame is stored anywhere, and all nodes serve the same bytes. See
// history.lost for the one exception.
func TestRandomFailures(t *testing.T) {
	for seed := range uint64(seeds(20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runHistory(t, seed, nil, "") })
	}
}

func TestBucketRandomFailures(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		for seed := range uint64(seeds(6)) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { runHistory(t, 1000+seed, h, path) })
		}
	})
}
