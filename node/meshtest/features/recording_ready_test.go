package features_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/webhook"
	"rotunda/node/meshtest"
)

// The endpoint receives recording_ready once, and the download then works. The room is restricted to a region.
func TestRecordingReadyWebhook(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		endpoint := newTestEndpoint(t, 8001)
		m := meshtest.StartNodesWith(t, 2, func(c *config.Config, o *node.Options) {
			c.Recording.Allowed, c.Webhooks = true, []config.Webhook{endpoint.serve(o.Env)}
		}, recording.Feature(), webhook.Feature())
		m.Await("the endpoint has a sender", func() bool { return webhooks(m, 1)[0].Sender != "" })
		host := m.Nth(1).Guest("Ada")
		var created struct{ ID string }
		host.Do("POST", "/rooms", map[string]any{"title": "Tides", "regions": []string{"eu-west"}}, &created, http.StatusCreated)
		path := "/rooms/" + created.ID
		host.Do("POST", path+"/recording", nil, nil, http.StatusOK)
		stop := host.SayTone(created.ID, 440)
		host.Do("DELETE", path+"/participants/"+host.ID()+"/mute", nil, nil, http.StatusOK)
		m.Await("some audio is recorded", func() bool {
			status, body := host.Try("GET", path+"/rewind.opus?recorded=true", nil, "")
			return status == http.StatusOK && len(body) > 16000
		})
		stop()
		host.Do("POST", path+"/end", nil, nil, http.StatusOK)
		delay := meshtest.Took(func() {
			m.Await("the endpoint has the event", func() bool { return !endpoint.receivedAt("recording_ready " + created.ID).IsZero() })
		})
		t.Logf("recording_ready arrived %v after the end", delay)
		if status, file := host.Try("GET", path+"/recording.opus", nil, ""); status != http.StatusOK || len(file) < 1000 {
			t.Errorf("download: got status %d and %d bytes", status, len(file))
		}

		decisions, id := m.Nth(1).Parts().Control, rotunda.RoomID(created.ID)
		ended, err := decisions.Do(t.Context(), id, room.Actor{System: true}, room.MarkRecordingReady{}) // as a second node would
		noError(t, err)
		awaitDuration := func() (seconds room.Seconds) {
			m.Await("the list has the recording's length", func() bool {
				var list struct{ Rooms []room.Summary }
				host.Do("GET", "/rooms?state=ended&mine=true", nil, &list, http.StatusOK)
				if len(list.Rooms) == 1 && list.Rooms[0].Seq >= ended.Seq {
					seconds = list.Rooms[0].Duration
				}
				return seconds > 0
			})
			return seconds
		}
		whole := awaitDuration()
		ended, err = decisions.Do(t.Context(), id, room.Actor{User: host.User}, room.EditRecording{Ends: new(ended.EndedAt.Add(-2 * time.Second))})
		noError(t, err)
		if trimmed := awaitDuration(); whole-trimmed != 2 {
			t.Errorf("the length is %d s, and %d s without the last two seconds", whole, trimmed)
		}
		host.Do("DELETE", path+"/recording.opus", nil, nil, http.StatusOK)
		m.Await("the endpoint has the later event", func() bool { return !endpoint.receivedAt("recording_deleted " + created.ID).IsZero() })
		endpoint.mu.Lock()
		defer endpoint.mu.Unlock()
		ready := slices.Compact(slices.DeleteFunc(slices.Clone(endpoint.bodies), func(b string) bool { return !strings.Contains(b, `"recording_ready"`) }))
		if len(ready) != 1 || !strings.Contains(ready[0], `"ready":true`) {
			t.Errorf("got %q, want one event whose patch sets ready", ready)
		}
	})
}
