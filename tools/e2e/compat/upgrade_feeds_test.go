package compat

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// follow collects an event stream, until stop is called.
func follow(t *testing.T, c *e2e.Caller, path string) (events *e2e.Lines, stop func()) {
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "GET", c.URL+path, http.NoBody)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+c.Token)
	res, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	if res.StatusCode != http.StatusOK {
		t.Fatalf("GET %s%s: %s", c.URL, path, res.Status)
	}
	events = new(e2e.Lines)
	go func() { _, _ = io.Copy(events, res.Body) }()
	return events, func() { _ = res.Body.Close() }
}

// watchedRoom checks that a room's presence and captions pass between nodes of any version.
type watchedRoom struct {
	host             *e2e.Caller
	id               string
	lines, questions int
}

func newWatchedRoom(host *e2e.Caller, title string) *watchedRoom {
	var room struct{ ID string }
	host.Call("POST", "/v1/rooms", fmt.Sprintf(`{"title":%q,"language":"en","policy":{"questions":"automatic"}}`, title), http.StatusCreated, &room)
	return &watchedRoom{host: host, id: room.ID}
}

// check posts a caption and a reaction at each node, and a question at one. Every node must show them, count one listener, and have a roster.
func (r *watchedRoom) check(t *testing.T, urls []string) {
	t.Helper()
	path := "/v1/rooms/" + r.id
	feeds := map[string]*e2e.Lines{}
	var guests []*e2e.Caller
	for _, url := range urls {
		guest := e2e.NewCaller(t, url, "Guest")
		guests = append(guests, guest)
		for _, feed := range []string{"/events", "/captions"} {
			events, stop := follow(t, guest, path+feed)
			defer stop()
			feeds[url+feed] = events
		}
	}
	await := func(feed, text string) {
		t.Helper()
		for _, url := range urls {
			e2e.Until(t, url+feed+" shows "+text, func() bool { return strings.Contains(feeds[url+feed].String(), text) })
		}
	}
	await("/events", `"listeners":1`)
	await("/events", `"roster":[{"user":`)
	r.questions++
	guests[len(guests)-1].Call("POST", path+"/questions", fmt.Sprintf(`{"text":"Why %d?"}`, r.questions), http.StatusCreated, nil)
	for i, guest := range guests {
		emoji := []string{"👏", "🎉", "💯"}[i]
		guest.Call("POST", path+"/reactions", fmt.Sprintf(`{"emoji":%q}`, emoji), http.StatusAccepted, nil)
		await("/events", fmt.Sprintf(`%q:[%q]`, emoji, guest.User))
		r.lines++
		r.host.At(guest.URL).Call("POST", path+"/captions", fmt.Sprintf(`{"lines":[{"id":"%d","text":"Line %[1]d."}]}`, r.lines), http.StatusNoContent, nil)
		await("/captions", fmt.Sprintf("Line %d.", r.lines))
	}
	await("/events", fmt.Sprintf(`"questions":%d`, r.questions))
	for line := range r.lines {
		await("/captions", fmt.Sprintf("Line %d.", line+1))
	}
}
