package api

import (
	"bytes"
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/audit"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// endlessAudio is a fake Operations whose streams last until their requests are cancelled.
type endlessAudio struct{ Operations }

func (endlessAudio) Listen(context.Context, rotunda.RoomID) (func(http.ResponseWriter, *http.Request), error) {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "audio/ogg")
		select {
		case <-r.Context().Done():
		case <-time.After(time.Hour):
		}
	}, nil
}

func TestListeningEndsWithOperatorToken(t *testing.T) {
	for _, life := range []time.Duration{ticketLifetime / 2, 2 * ticketLifetime} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, "n1", new(eventlog.Memory), func(c *Config) { c.Operations = endlessAudio{} })
			path, start := n.room(bearer(t, "ada", nil)), time.Now()
			olga := bearer(t, "olga", func(c *token.Claims) { c.Operator, c.Expires = true, start.Add(life) })
			ticket := n.want(201, "POST", strings.Replace(path, "/v1/", "/v1/operator/", 1)+"/listen", olga, "").body
			if want := start.Add(min(life, ticketLifetime)).UTC().Format(time.RFC3339); ticket["expires"] != want {
				t.Errorf("the ticket expires at %v, want %s", ticket["expires"], want)
			}
			n.want(200, "GET", ticket["url"].(string), "", "")
			if lasted := time.Since(start); lasted < life || lasted > life+revocationCheckEvery {
				t.Errorf("the stream lasted %v, want %v", lasted, life)
			}
			n.want(403, "GET", ticket["url"].(string), "", "")
		})
	}
}

func TestDownloadTokenEndsWithOperatorToken(t *testing.T) {
	n, _, path := recordedRoom(t, func(*Config) {})
	n.want(200, "POST", path+"/end", bearer(t, "ada", nil), "")
	expires := time.Now().Add(5 * time.Minute).Truncate(time.Second)
	olga := bearer(t, "olga", func(c *token.Claims) { c.Operator, c.Expires = true, expires })
	c, err := n.api.checkDownload(n.want(201, "POST", path+"/recording/download-token", olga, "").body["token"].(string))
	if err != nil || !c.Expires.Equal(expires) {
		t.Errorf("the download token expires at %v, %v; want %v", c.Expires, err, expires)
	}
}

func TestAuditOfRestrictedRoomOmitsUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := audit.New(audit.Config{Log: new(eventlog.Memory), Node: "n1"})
		go func() { _ = log.Run(t.Context()) }()
		synctest.Wait()
		var line bytes.Buffer
		e := audit.Entry{Action: "warn", Room: rotunda.FencedID("k3v9q7m2x4ab"), User: "eve", UserName: "Eve", Detail: "Spam."}
		Record(t.Context(), log, slog.New(slog.NewTextHandler(&line, nil)), e)
		synctest.Wait()
		if got := log.Entries(); len(got) != 1 || got[0].User != "" || got[0].UserName != "" || got[0].Detail != "" {
			t.Errorf("entries = %+v, want one without the user and the reason", got)
		}
		if !strings.Contains(line.String(), "user=eve") {
			t.Errorf("the log line %q does not name the user", &line)
		}
	})
}
