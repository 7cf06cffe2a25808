package node

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/webhook"
)

// The endpoint receives recording_ready once, and the download then works. The room is restricted to a region.
func TestRecordingReadyWebhook(t *testing.T) {
	virtual(t, func(t *testing.T) {
		endpoint := newTestEndpoint(t, 8001)
		m := startNodesWith(t, 2, func(c *config.Config, o *Options) {
			c.Recording.Allowed, c.Webhooks = true, []config.Webhook{endpoint.serve(o.Env)}
		}, recording.Feature(), webhook.Feature())
		m.eventually("the endpoint has a sender", func() bool { return m.webhooks(1)[0].Sender != "" })
		host := m.guest(1, "Ada")
		var created struct{ ID string }
		host.do("POST", "/rooms", map[string]any{"title": "Tides", "regions": []string{"eu-west"}}, &created, http.StatusCreated)
		path := "/rooms/" + created.ID
		host.do("POST", path+"/recording", nil, nil, http.StatusOK)
		stop := host.sayTone(created.ID, 440)
		host.do("DELETE", path+"/participants/"+host.User+"/mute", nil, nil, http.StatusOK)
		m.every(askAgain, "some audio is recorded", func() bool {
			status, body := host.ask("GET", path+"/rewind.opus?recorded=true", nil, "")
			return status == http.StatusOK && len(body) > 16000
		})
		stop()
		host.do("POST", path+"/end", nil, nil, http.StatusOK)
		delay := took(func() {
			m.eventually("the endpoint has the event", func() bool { return !endpoint.receivedAt("recording_ready " + created.ID).IsZero() })
		})
		t.Logf("recording_ready arrived %v after the end", delay)
		if status, file := host.ask("GET", path+"/recording.opus", nil, ""); status != http.StatusOK || len(file) < 1000 {
			t.Errorf("download: got status %d and %d bytes", status, len(file))
		}

		decisions, id := m.nodes[1].services.Load().control, rotunda.RoomID(created.ID)
		ended, err := decisions.Do(t.Context(), id, room.Actor{System: true}, room.MarkRecordingReady{}) // as a second node would
		must(t, err)
		awaitDuration := func() (seconds room.Seconds) {
			m.every(askAgain, "the list has the recording's length", func() bool {
				var list struct{ Rooms []room.Summary }
				host.do("GET", "/rooms?state=ended&mine=true", nil, &list, http.StatusOK)
				if len(list.Rooms) == 1 && list.Rooms[0].Seq >= ended.Seq {
					seconds = list.Rooms[0].Duration
				}
				return seconds > 0
			})
			return seconds
		}
		whole := awaitDuration()
		ended, err = decisions.Do(t.Context(), id, room.Actor{User: rotunda.UserID(host.User)}, room.EditRecording{Ends: new(ended.EndedAt.Add(-2 * time.Second))})
		must(t, err)
		if trimmed := awaitDuration(); whole-trimmed != 2 {
			t.Errorf("the length is %d s, and %d s without the last two seconds", whole, trimmed)
		}
		host.do("DELETE", path+"/recording.opus", nil, nil, http.StatusOK)
		m.eventually("the endpoint has the later event", func() bool { return !endpoint.receivedAt("recording_deleted " + created.ID).IsZero() })
		endpoint.mu.Lock()
		defer endpoint.mu.Unlock()
		ready := slices.Compact(slices.DeleteFunc(slices.Clone(endpoint.bodies), func(b string) bool { return !strings.Contains(b, `"recording_ready"`) }))
		if len(ready) != 1 || !strings.Contains(ready[0], `"ready":true`) {
			t.Errorf("got %q, want one event whose patch sets ready", ready)
		}
	})
}
