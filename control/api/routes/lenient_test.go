package routes

import (
	"strings"
	"testing"
	"time"

	"rotunda/control/api"
	"rotunda/control/eventlog"
)

const (
	wantTime    = "expected a time with its time zone, such as 2026-12-24T18:00:00Z or 2026-12-24T20:00:00+02:00"
	wantInteger = "expected an integer, such as 60"
	wantBoolean = "expected true or false"
)

func TestTimesAndIntegersInBodies(t *testing.T) {
	n, ada := newNode(t, "us-east-1", new(eventlog.Memory), nil), bearer(t, "ada", nil)
	want := time.Now().UTC().Add(48 * time.Hour).Truncate(time.Minute)
	east := want.In(time.FixedZone("CEST", 2*60*60))
	for _, written := range []string{
		want.Format("2006-01-02 15:04:05Z"), want.Format("2006-01-02t15:04z"), want.Format("2006-01-02 15:04:05 UTC"), east.Format("2006-01-02T15:04:05-0700"),
		east.Format("2006-01-02 15:04:05.000-07"), east.String(),
	} {
		a := n.want(201, "POST", "/v1/rooms", ada, "\ufeff"+`{"title":"2030-01-01 10:00Z","startsAt":"`+written+`","policy":{"arriveMaxSeconds":3600.0,"holdMaxSeconds":1.2e2}}`)
		got, err := time.Parse(time.RFC3339, a.body["startsAt"].(string))
		if err != nil || !got.Equal(want) || a.body["title"] != "2030-01-01 10:00Z" || at(a.body, "policy", "holdMaxSeconds") != 120.0 {
			t.Errorf("startsAt %q: %s", written, a.raw)
		}
		n.want(200, "PATCH", a.header.Get("Location"), ada, `{"startsAt":"`+written+`"}`)
	}
	for member, want := range map[string]string{
		`"startsAt":"2099-12-24 18:00:00"`:            "body.startsAt: " + wantTime,
		`"startsAt":"24.12.2099"`:                     "body.startsAt: " + wantTime,
		`"startsAt":"2099-02-30 18:00Z"`:              "body.startsAt: " + wantTime,
		`"policy":{"holdMaxSeconds":1.5}`:             "body.policy.holdMaxSeconds: " + wantInteger,
		`"policy":{"holdMaxSeconds":"60"}`:            "body.policy.holdMaxSeconds: " + wantInteger,
		`"policy":{"holdMaxSeconds":1e30}`:            "policy.holdMaxSeconds is out of range",
		`"policy":{"holdMaxSeconds":1e999}`:           "out of range",
		`"policy":{"holdMaxSeconds":6.0},"Title":"b"`: "duplicate member",
		`"policy":{"holdMaxSeconds":6.0}} {`:          "not JSON",
	} {
		a := n.ask("POST", "/v1/rooms", ada, `{"title":"a",`+member+`}`)
		if detail, _ := a.body["detail"].(string); a.status/100 != 4 || !strings.Contains(detail, want) {
			t.Errorf("%s: %d %q, want %q", member, a.status, detail, want)
		}
	}
}

func TestTimesAndIntegersInQueries(t *testing.T) {
	tape := &taped{file: []byte("OggS")}
	n, ada := newNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) {
		c.Replay = tape
		c.Limits.Rewinds = api.Rate{PerSecond: 100,
			Burst: 100}
	}), bearer(t, "ada", nil)
	path := n.room(ada) + "/rewind.opus?"
	want := time.Date(2026, 11, 26, 18, 18, 37, 0, time.UTC)
	for _, since := range []string{"2026-11-26T20:18:37+02:00", "2026-11-26T20:18:37%2B0200", "2026-11-26%2020:18:37%20+0200", "2026-11-26+18:18:37Z", "2026-11-26T17:18:37-01"} {
		n.want(200, "GET", path+"since="+since, ada, "")
		if got := tape.asked[len(tape.asked)-1].Since; !got.Equal(want) {
			t.Errorf("since=%s is %v, want %v", since, got, want)
		}
	}
	n.want(200, "GET", "/v1/rooms?limit=10.0", "", "")
	for query, want := range map[string]string{"since=2026-11-26+18:18": wantTime, "seconds=1.5": wantInteger, "recorded=maybe": wantBoolean} {
		if a := n.want(422, "GET", path+query, ada, ""); !strings.Contains(a.body["detail"].(string), want) {
			t.Errorf("%s: %s, want %q", query, a.raw, want)
		}
	}
}
