package main

import (
	"net/http"
	"strings"
	"testing"

	"rotunda"
	"rotunda/client/api"
)

// A speaker with a token in the link, or with the speaker link, needs no approval from a host.
func TestSpeakByLink(t *testing.T) {
	t.Parallel()
	_, rows := startUp(t, "--regions", "us-east")
	host, id := openRoom(t, rows[0].url)
	const key = "abcdefghijklmnopqrstuvwx"
	if err := host.Call(t.Context(), http.MethodPut, api.RoomPath(id, "/speaker-link"), map[string]string{"key": key}, nil); err != nil {
		t.Fatal(err)
	}
	link := rows[0].url + "/r/" + string(id)
	for _, more := range []string{"#speak=" + key, "?token=" + host.Token(), "#token=" + host.Token()} {
		if status, _, stderr := call(t, "speak", link+more, "--tone", "440", "--duration", "200ms"); status != exitDone || strings.Contains(stderr, "asked to speak") {
			t.Errorf("%s: status %d, %s", more[:7], status, stderr)
		}
	}
	if status, _, stderr := call(t, "speak", link+"#speak="+key+"y", "--tone", "440"); status != exitFailed || !strings.Contains(stderr, "wrong or was revoked") {
		t.Errorf("invalid speaker link: status %d, %s", status, stderr)
	}
	if v, err := host.Room(t.Context(), id); err != nil || v.Participants[host.User].Role != rotunda.Host || len(v.Participants) < 2 {
		t.Errorf("the stage %+v, %v: want the host and the speaker who used the link", v.Participants, err)
	}
}

// When one user speaks from two terminals, the second takes over. The first exits without reconnecting or muting the user.
func TestSpeakFromAnotherDevice(t *testing.T) {
	t.Parallel()
	_, rows := startUp(t, "--regions", "us-east")
	host, id := openRoom(t, rows[0].url)
	link := rows[0].url + "/r/" + string(id) + "?token=" + host.Token()
	first := start(t, "speak", link, "--tone", "440")
	first.stderr.waitFor(t, "speaking")
	second := start(t, "speak", link, "--tone", "880")
	second.stderr.waitFor(t, "speaking")
	if status := first.ended(t); status != exitFailed || !strings.Contains(first.stderr.String(), "you speak from another device now") {
		t.Errorf("the first terminal: status %d, %s", status, first.stderr)
	}
	v, err := host.Room(t.Context(), id)
	if p := v.Participants[host.User]; err != nil || !p.Live || p.Muted {
		t.Errorf("the speaker is %+v (%v), want live and unmuted", p, err)
	}
	second.cancel()
	if status := second.ended(t); status != exitDone {
		t.Errorf("the second terminal: status %d, %s", status, second.stderr)
	}
}
