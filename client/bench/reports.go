package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"sync"
	"time"

	"rotunda/client/api"
)

// The page's schedule of playback reports (client/web/src/client/room/reporter.ts).
const (
	reportSample    = 100              // about this many listeners of a room report
	reportFirst     = 10 * time.Second // plus up to half as much again
	reportPause     = 15 * time.Second // the shortest time between two reports
	reportPeriodMin = 3 * time.Second
	reportPeriodMax = 2 * time.Minute
)

// playbackReport is the body of POST /v1/rooms/{room}/playback.
type playbackReport struct {
	Code         string         `json:"code"`
	Session      string         `json:"session"`
	Transport    string         `json:"transport"`
	PeriodMs     int64          `json:"periodMs"`
	ElapsedMs    int64          `json:"elapsedMs"`
	FirstAudioMs int64          `json:"firstAudioMs"`
	Reconnects   int            `json:"reconnects"`
	Spans        []playbackSpan `json:"spans,omitempty"`
}

type playbackSpan struct {
	Stall      bool  `json:"stall"`
	StartMs    int64 `json:"startMs"`
	LengthMs   int64 `json:"lengthMs"`
	ImpairedMs int64 `json:"impairedMs"`
	MissedMs   int64 `json:"missedMs"`
}

// spansOf describes the interruptions of a period. A listener decodes nothing, so the share of lost packets stands for the share
// of the period that was missed.
func spansOf(periodMs int64, n counts) []playbackSpan {
	missed := periodMs
	if n.received > 0 {
		missed = periodMs * (n.expected - n.received) / max(1, n.expected)
	}
	if missed <= 0 {
		return nil
	}
	return []playbackSpan{{Stall: n.received == 0, LengthMs: periodMs, ImpairedMs: missed, MissedMs: missed}}
}

// reportCounts are the outcomes of all reports.
type reportCounts struct {
	mu                sync.Mutex // guards the rest until all visits have ended
	accepted, refused int
	example           string
}

func (c *reportCounts) add(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.accepted++
		return
	}
	c.refused, c.example = c.refused+1, cmp.Or(c.example, err.Error())
}

// reporter sends the playback reports of one visit, and belongs to its goroutine.
type reporter struct {
	crowd *crowd
	page  *page
	draw  float64          // the listener reports while this is below the share that should
	due   <-chan time.Time // nil: the listener is not in the sample

	next        playbackReport
	began, from time.Time // the start of the visit and of the period
	before      counts    // the current session's counts at from, less those of earlier sessions since then
}

func newReporter(c *crowd, p *page, firstAudio time.Duration) *reporter {
	now := time.Now()
	r := &reporter{crowd: c, page: p, draw: rand.Float64(), began: now, from: now}
	r.next = playbackReport{Code: fmt.Sprintf("%08X", rand.Uint32()), Transport: "udp"}
	if !c.awaiting.Load() {
		r.next.FirstAudioMs = firstAudio.Milliseconds()
	}
	if r.draw*float64(c.cfg.Listeners) < reportSample {
		r.due = time.After(reportFirst + rand.N(reportFirst/2))
	}
	return r
}

// current returns the page's session and its counts.
func (r *reporter) current() (s session, n counts) {
	l := &r.crowd.listeners[r.page.slot.Load()]
	r.crowd.ask(func() { n = l.tally.counts() })
	return l.session, n
}

// reconnected must be called before the page replaces its session.
func (r *reporter) reconnected() {
	if r.due != nil {
		_, n := r.current()
		r.before = r.before.minus(n)
		r.next.Reconnects++
	}
}

// report reports the time since the previous report to the listener's node, and schedules the next one.
func (r *reporter) report(ctx context.Context) {
	now := time.Now()
	if r.due == nil || now.Sub(r.from) < reportPeriodMin {
		return
	}
	s, n := r.current()
	body := r.next
	body.PeriodMs, body.ElapsedMs = min(now.Sub(r.from), reportPeriodMax).Milliseconds(), now.Sub(r.began).Milliseconds()
	body.Spans = spansOf(body.PeriodMs, n.minus(r.before))
	if u, err := url.Parse(s.resource); err == nil {
		body.Session = path.Base(u.Path)
	}
	r.from, r.before, r.next.FirstAudioMs, r.next.Reconnects, r.due = now, n, 0, 0, time.After(reportPause)
	if r.crowd.awaiting.Load() {
		return
	}
	var verdict struct {
		Cause  string // empty: reports are turned off
		Share  float64
		NextMs int64
	}
	err := r.page.user.At(s.node).Call(ctx, http.MethodPost, api.RoomPath(r.page.room, "/playback"), body, &verdict)
	r.crowd.pages.reports.add(err)
	switch {
	case err != nil:
	case verdict.Cause == "" || r.draw >= verdict.Share:
		r.due = nil
	default:
		r.due = time.After(max(reportPause, time.Duration(verdict.NextMs)*time.Millisecond))
	}
}
