package node

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
)

// rewind asks for what was missed; into is decoded.
func (p *person) rewind(room, query string) (status int, heard []float32, until string) {
	p.m.t.Helper()
	var a *http.Response
	var b []byte
	for { // as often as the limit on askers lets
		q, err := http.NewRequest("GET", p.url+"/v1/rooms/"+room+"/rewind.opus?"+query, nil)
		must(p.m.t, err)
		q.Header.Set("Authorization", "Bearer "+p.Token)
		a, err = p.m.client.Do(q)
		must(p.m.t, err)
		b, err = io.ReadAll(a.Body)
		must(p.m.t, err)
		a.Body.Close()
		if a.StatusCode != http.StatusTooManyRequests {
			break
		}
		wait, err := strconv.Atoi(a.Header.Get("Retry-After"))
		must(p.m.t, err)
		time.Sleep(time.Duration(wait) * time.Second)
	}
	if a.StatusCode == http.StatusOK {
		var err error
		heard, err = opus.DecodeFile(bytes.NewReader(b), 70*pcm.Rate)
		must(p.m.t, err)
	}
	return a.StatusCode, heard, a.Header.Get("Rotunda-Until")
}

// What was said is heard again by who may hear the room, at a node that has listeners of it, and what somebody said who was removed is
// not.
func testRewindARoom(t *testing.T, m *testMesh) {
	ada := m.guest(0, "Ada")
	room := ada.createRoom("Tunnel")
	ada.sayTone(room, 440)
	ada.do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
	bob, cyd, dan := m.guest(1, "Bob"), m.guest(1, "Cyd"), m.guest(1, "Dan")
	if status, _, _ := bob.rewind(room, ""); status != http.StatusNotFound {
		t.Errorf("where nobody listens: %d, want 404", status)
	}
	cyd.listenHere(room, 1)
	var heard []float32
	var until string
	m.eventually("three seconds of the tone are kept", func() bool {
		var status int
		status, heard, until = bob.rewind(room, "seconds=30")
		time.Sleep(300 * time.Millisecond)
		return status == http.StatusOK && len(heard) > 3*pcm.Rate && pcm.ToneAmplitude(heard[len(heard)-2*pcm.Rate:], 440) > 0.2
	})
	status, some, later := bob.rewind(room, "since="+url.QueryEscape(until))
	if status != http.StatusOK {
		t.Fatalf("since %s: %d", until, status)
	}
	from, err := time.Parse(time.RFC3339Nano, until)
	must(t, err)
	to, err := time.Parse(time.RFC3339Nano, later)
	must(t, err)
	if to.Before(from) {
		t.Errorf("the rewind since %s ends earlier, at %s", until, later)
	}
	if d := to.Sub(from) - time.Duration(len(some))*time.Second/pcm.Rate; d.Abs() > 100*time.Millisecond {
		t.Errorf("since %s until %s is %v, and its sound is %d samples long", until, later, to.Sub(from), len(some))
	}

	// Dan speaks, and is removed.
	dan.do("POST", "/rooms/"+room+"/requests", nil, nil, http.StatusOK)
	ada.at(0).do("POST", "/rooms/"+room+"/requests/"+dan.User+"/approve", nil, nil, http.StatusOK)
	m.eventually("Dan may speak at his node", func() bool {
		s, err := m.nodes[1].services.Load().control.Get(t.Context(), rotunda.RoomID(room))
		return err == nil && s.CanSpeak(rotunda.UserID(dan.User))
	})
	stop := dan.sayTone(room, 1000)
	dan.do("DELETE", "/rooms/"+room+"/participants/"+dan.User+"/mute", nil, nil, http.StatusOK)
	m.eventually("Dan is on the tape", func() bool {
		_, heard, _ := bob.rewind(room, "seconds=5")
		time.Sleep(200 * time.Millisecond)
		return len(heard) > pcm.Rate && pcm.ToneAmplitude(heard[len(heard)-pcm.Rate/2:], 1000) > 0.1
	})
	ada.do("DELETE", "/rooms/"+room+"/participants/"+dan.User, map[string]any{"ban": true}, nil, http.StatusOK)
	stop()
	m.eventually("what Dan said is nowhere on the tape", func() bool {
		status, heard, _ := bob.rewind(room, "seconds=60")
		time.Sleep(200 * time.Millisecond)
		if status != http.StatusOK || len(heard) < 3*pcm.Rate {
			return false
		}
		for at := 0; at+pcm.Rate/10 <= len(heard); at += pcm.Rate / 10 {
			if pcm.ToneAmplitude(heard[at:at+pcm.Rate/10], 1000) > 0.02 {
				return false
			}
		}
		return true
	})
	if status, _, _ := dan.rewind(room, ""); status != http.StatusForbidden {
		t.Errorf("Dan, who is banned: %d, want 403", status)
	}
	ada.do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
	m.eventually("nothing of a room that is over", func() bool {
		status, _, _ := bob.rewind(room, "")
		time.Sleep(200 * time.Millisecond)
		return status == http.StatusConflict
	})
}

// A page can ask for the start of the recording before its audio session has opened.
func TestRecordedRewindAtANodeWithoutListeners(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodesWith(t, 3, func(c *config.Config, _ *Options) { c.Recording.Allowed = true }, recording.Feature())
		ada := m.guest(0, "Ada")
		room := ada.createRoom("Tides")
		ada.do("POST", "/rooms/"+room+"/recording", nil, nil, http.StatusOK)
		ada.sayTone(room, 440)
		ada.do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
		m.every(askAgain, "two seconds are recorded", func() bool {
			_, heard, _ := ada.rewind(room, "recorded=true")
			return len(heard) > 2*pcm.Rate
		})
		for node := range m.nodes {
			status, heard, _ := m.guest(node, "Bob").rewind(room, "recorded=true")
			if status != http.StatusOK || len(heard) < 2*pcm.Rate {
				t.Errorf("node %d: got status %d and %d samples, want at least two seconds", node, status, len(heard))
			}
		}
	})
}
