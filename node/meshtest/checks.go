package meshtest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/client/sink"
)

// MutePath returns the path of u's mute in a room.
func MutePath(id rotunda.RoomID, u *User) string {
	return api.RoomPath(id, "/participants/"+string(u.User)+"/mute")
}

// WantMuted checks that no audio of a speaker reaches a listener from now on.
func WantMuted(t *testing.T, heard *Meter, speaker rotunda.SSRC) {
	t.Helper()
	if heard.Packets(speaker) == 0 {
		t.Error("the speaker was not heard before the mute")
	}
	time.Sleep(500 * time.Millisecond)
	heard.Reset()
	if time.Sleep(2 * time.Second); heard.Packets(speaker) > 0 {
		t.Errorf("%d packets of the muted speaker were heard", heard.Packets(speaker))
	}
}

// WantText checks that got contains all of the texts if present is set, and otherwise none.
func WantText(t *testing.T, what, got string, present bool, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(got, text) != present {
			t.Errorf("%s contains %q: %v, want %v\n%s", what, text, !present, present, got)
		}
	}
}

const (
	IngestedSeries = "rotunda_ingest_packets_total"
	MutedSeries    = `rotunda_ingest_dropped_total{reason="muted"}`
)

// AwaitRegionKeys waits until u's node can restrict rooms to the regions. A node is ready before it knows their keys.
func AwaitRegionKeys(m *Mesh, u *User, regions ...string) {
	for _, region := range regions {
		m.Await("the key of "+region+" is known", func() bool { return strings.Contains(u.Expect(http.StatusOK, "GET", "/v1/regions", ""), region) })
	}
}

// WantAtMost checks and logs a duration.
func WantAtMost(t *testing.T, what string, got, limit time.Duration) {
	t.Helper()
	if got > limit {
		t.Errorf("%s: %v, want at most %v", what, got, limit)
	} else {
		t.Logf("%s: %v", what, got)
	}
}

// WantEndWithin checks that done is closed within the limit.
func WantEndWithin(t *testing.T, what string, done <-chan struct{}, limit time.Duration) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(limit):
		t.Errorf("%s has not ended after %v", what, limit)
	}
}

// LongestGapOf returns the longest gap in a listener's summary.
func LongestGapOf(s sink.Summary) time.Duration {
	return time.Duration(s.LongestGap * float64(time.Millisecond))
}

// SessionAt returns the configuration of a WHIP or WHEP session at u's node.
func SessionAt(u *User, id rotunda.RoomID, endpoint string) rtc.ClientConfig {
	return rtc.ClientConfig{URL: u.URL(api.RoomPath(id, endpoint+"?pin")), Token: u.Token(), Network: u.Network}
}

// ReadEndless requests a response that has no end, and discards its body.
func ReadEndless(ctx context.Context, c *api.Client, path, accept string) (ended <-chan struct{}, err error) {
	res, err := c.Send(ctx, http.MethodGet, path, nil, accept)
	if err != nil {
		return nil, err
	}
	return WhenDone(func() {
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
	}), nil
}

// WhenDone runs f in the background, and returns a channel that is closed when f has returned.
func WhenDone(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return done
}

// StatusOf returns the HTTP status of a refusal, or 0 if err is not one.
func StatusOf(err error) int {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Status
	}
	if e, ok := errors.AsType[*rtc.HTTPError](err); ok {
		return e.Status
	}
	return 0
}

// Took returns the duration of a call.
func Took(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
