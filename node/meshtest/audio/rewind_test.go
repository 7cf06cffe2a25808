package audio_test

import (
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// What was said is heard again by who may hear the room, at a node that has listeners of it, and what somebody said who was removed is
// not.
func testRewindARoom(t *testing.T, m *meshtest.Mesh) {
	ada := m.Nth(0).Guest("Ada")
	room := ada.CreateTitledRoom("Tunnel")
	ada.SayTone(room, 440)
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
	bob, cyd, dan := m.Nth(1).Guest("Bob"), m.Nth(1).Guest("Cyd"), m.Nth(1).Guest("Dan")
	if status, _, _ := bob.Rewind(room, ""); status != http.StatusNotFound {
		t.Errorf("where nobody listens: %d, want 404", status)
	}
	cyd.ReceiveHere(room, 1)
	var heard []float32
	var until string
	m.Await("three seconds of the tone are kept", func() bool {
		var status int
		status, heard, until = bob.Rewind(room, "seconds=30")
		time.Sleep(300 * time.Millisecond)
		return status == http.StatusOK && len(heard) > 3*pcm.Rate && pcm.ToneAmplitude(heard[len(heard)-2*pcm.Rate:], 440) > 0.08
	})
	status, some, later := bob.Rewind(room, "since="+url.QueryEscape(until))
	if status != http.StatusOK {
		t.Fatalf("since %s: %d", until, status)
	}
	from, err := time.Parse(time.RFC3339Nano, until)
	noError(t, err)
	to, err := time.Parse(time.RFC3339Nano, later)
	noError(t, err)
	if to.Before(from) {
		t.Errorf("the rewind since %s ends earlier, at %s", until, later)
	}
	if d := to.Sub(from) - time.Duration(len(some))*time.Second/pcm.Rate; d.Abs() > 100*time.Millisecond {
		t.Errorf("since %s until %s is %v, and its sound is %d samples long", until, later, to.Sub(from), len(some))
	}

	// Dan speaks, and is removed.
	dan.Do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
	ada.AtNth(0).Do("POST", "/rooms/"+room+"/requests/"+dan.ID()+"/approve", nil, nil, http.StatusOK)
	m.Await("Dan may speak at his node", func() bool {
		s, err := m.Nth(1).Parts().Control.Get(t.Context(), rotunda.RoomID(room))
		return err == nil && s.CanSpeak(dan.User)
	})
	stop := dan.SayTone(room, 1000)
	dan.Do("DELETE", "/rooms/"+room+"/participants/"+dan.ID()+"/mute", nil, nil, http.StatusOK)
	m.Await("Dan is on the tape", func() bool {
		_, heard, _ := bob.Rewind(room, "seconds=5")
		time.Sleep(200 * time.Millisecond)
		return len(heard) > pcm.Rate && pcm.ToneAmplitude(heard[len(heard)-pcm.Rate/2:], 1000) > 0.04
	})
	ada.Do("DELETE", "/rooms/"+room+"/participants/"+dan.ID(), map[string]any{"ban": true}, nil, http.StatusOK)
	stop()
	m.Await("what Dan said is nowhere on the tape", func() bool {
		status, heard, _ := bob.Rewind(room, "seconds=60")
		time.Sleep(200 * time.Millisecond)
		if status != http.StatusOK || len(heard) < 3*pcm.Rate {
			return false
		}
		for at := 0; at+pcm.Rate/10 <= len(heard); at += pcm.Rate / 10 {
			if pcm.ToneAmplitude(heard[at:at+pcm.Rate/10], 1000) > 0.008 {
				return false
			}
		}
		return true
	})
	if status, _, _ := dan.Rewind(room, ""); status != http.StatusForbidden {
		t.Errorf("Dan, who is banned: %d, want 403", status)
	}
	ada.Do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	m.Await("nothing of a room that is over", func() bool {
		status, _, _ := bob.Rewind(room, "")
		time.Sleep(200 * time.Millisecond)
		return status == http.StatusConflict
	})
}

// A page can ask for the start of the recording before its audio session has opened.
func TestRecordedRewindAtANodeWithoutListeners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 3, func(c *config.Config, _ *node.Options) { c.Recording.Allowed = true }, recording.Feature())
		ada := m.Nth(0).Guest("Ada")
		room := ada.CreateTitledRoom("Tides")
		ada.Do("POST", "/rooms/"+room+"/recording", nil, nil, http.StatusOK)
		ada.SayTone(room, 440)
		ada.Do("DELETE", "/rooms/"+room+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		m.Await("two seconds are recorded", func() bool {
			_, heard, _ := ada.Rewind(room, "recorded=true")
			return len(heard) > 2*pcm.Rate
		})
		for node := range m.Nodes() {
			status, heard, _ := m.Nth(node).Guest("Bob").Rewind(room, "recorded=true")
			if status != http.StatusOK || len(heard) < 2*pcm.Rate {
				t.Errorf("node %d: got status %d and %d samples, want at least two seconds", node, status, len(heard))
			}
		}
	})
}
