package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rotunda/client/api"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node/audio/pcm"
)

func TestCaptionUsage(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("request for %s", r.URL) }))
	defer node.Close()
	link := node.URL + "/r/k3v9"
	for want, args := range map[string][]string{
		"got 0 arguments":      {"--", "cat"},
		"got 2 arguments":      {link, "cat"},
		"does not name a room": {node.URL, "--", "cat"},
		"no recognizer":        {link, "--token", "t"},
		"requires --token":     {link, "--", "cat"},
		"not both":             {link, "--token", "t", "--server", node.URL, "--", "cat"},
		"must start with http": {link, "--token", "t", "--server", "whisper"},
		"require --server":     {link, "--token", "t", "--model", "m", "--", "cat"},
		"--lang":               {link, "--token", "t", "--lang", "en us!", "--", "cat"},
		"--speakers 0":         {link, "--token", "t", "--speakers", "0", "--", "cat"},
		"--api-key-file":       {link, "--token", "t", "--server", node.URL, "--api-key-file", filepath.Join(t.TempDir(), "missing")},
	} {
		if status, _, stderr := call(t, append([]string{"caption"}, args...)...); status != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%v: status %d, %s; want %q", args, status, stderr, want)
		}
	}
}

// The command posts machine captions with the speaker's name, continues after its node is killed, and ends with the room.
func TestCaption(t *testing.T) {
	dir := t.TempDir()
	_, rows := startUp(t, "--data", dir)
	host, id := openRoom(t, rows[0].url)
	wav, keyFile := filepath.Join(t.TempDir(), "talk.wav"), filepath.Join(t.TempDir(), "key")
	sentence := append(pcm.Resample(pcm.Speech(1, pcm.Rate), pcm.Rate, 16000), make([]float32, 16000)...)
	writeWAV(t, wav, 16000, slices.Repeat(sentence, 150))
	if err := os.WriteFile(keyFile, []byte("secret\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var text atomic.Value
	text.Store("before")
	recognizer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintf(w, `{"text": %q}`, text.Load())
	}))
	t.Cleanup(recognizer.Close)
	_, token, _ := call(t, "token", "--key", filepath.Join(dir, "token.key"), "--sub", "captions", "--room", string(id), "--caption")
	args := []string{"caption", rows[1].url + "/r/" + string(id), "--token", token, "--server", recognizer.URL, "--lang", "EN_us"}
	if status, _, stderr := call(t, args...); status != exitFailed || !strings.Contains(stderr, "status 401") {
		t.Errorf("without the API key: status %d, %s", status, stderr)
	}

	captioner := start(t, append(args, "--api-key-file", keyFile)...)
	start(t, "speak", rows[0].url+"/r/"+string(id), "--file", wav, "--token", host.Token(), "--pin")
	captioner.stdout.waitFor(t, `(?m)^\d\d:\d\d:\d\d Ada: before$`)
	if l := firstCaption(t, host.At(rows[2].url), api.RoomPath(id, "/captions")); l.Text != "before" || l.Speaker != host.User || l.Language != "en-US" || !l.Machine || !l.Final {
		t.Errorf("a reader received %+v", l)
	}

	if err := syscall.Kill(rows[1].pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	captioner.stderr.waitFor(t, `(?s)reconnecting.*"captioning"`)
	text.Store("after")
	captioner.stdout.waitFor(t, `Ada: after`)
	pollUntil(t, "the room ends", func() bool {
		_ = host.Call(t.Context(), http.MethodPost, api.RoomPath(id, "/end"), nil, nil) // fails until the log has a leader
		v, _ := host.Room(t.Context(), id)
		return v.State == room.Ended
	})
	if status := captioner.ended(t); status != exitDone || strings.Contains(captioner.stderr.String(), "secret") {
		t.Errorf("status %d after the end of the room", status)
	}
}

// pollUntil polls a condition until it holds.
func pollUntil(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// firstCaption returns the first line of a caption stream.
func firstCaption(t *testing.T, c *api.Client, path string) (l caption.Line) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	res, err := c.Send(ctx, http.MethodGet, path, nil, "text/event-stream")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	for lines := bufio.NewScanner(res.Body); l.Text == "" && lines.Scan(); {
		if data, ok := strings.CutPrefix(lines.Text(), "data:"); ok {
			_ = json.Unmarshal([]byte(data), &l) // other events have no text
		}
	}
	return l
}
