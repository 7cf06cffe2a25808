package node

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/internal/timing"
	"rotunda/node/feature/captions"
)

var captionReaders = flag.Int("caption-readers", 50, "the number of readers in TestCaptionDelay")

// captionStream is an open caption stream.
type captionStream struct {
	m *testMesh

	mu       sync.Mutex
	data     []string    // of each caption event
	received []time.Time // for each element of data
	end      string      // the data of the end event
}

func (p *person) openCaptionStream(room, query string) *captionStream {
	t := p.m.t
	t.Helper()
	q, err := http.NewRequestWithContext(t.Context(), "GET", p.url+"/v1/rooms/"+room+"/captions?token="+p.Token+"&"+query, nil)
	must(t, err)
	res, err := p.m.client.Do(q)
	must(t, err)
	if res.StatusCode != http.StatusOK {
		t.Fatalf("opening the caption stream: status %d", res.StatusCode)
	}
	s := &captionStream{m: p.m}
	go func() {
		defer res.Body.Close()
		for lines := bufio.NewScanner(res.Body); lines.Scan(); {
			if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
				s.mu.Lock()
				if strings.HasPrefix(data, `{"reason"`) {
					s.end = data
				} else {
					s.data, s.received = append(s.data, data), append(s.received, time.Now())
				}
				s.mu.Unlock()
			}
		}
	}()
	return s
}

func (s *captionStream) lines() []caption.Line {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := make([]caption.Line, len(s.data))
	for i, data := range s.data {
		must(s.m.t, json.Unmarshal([]byte(data), &lines[i]))
	}
	return lines
}

// await waits for a line with this text.
func (s *captionStream) await(text string) (line caption.Line) {
	s.m.t.Helper()
	s.m.eventually(fmt.Sprintf("the line %.30q arrives", text), func() bool {
		return slices.ContainsFunc(s.lines(), func(l caption.Line) bool { line = l; return l.Text == text })
	})
	return line
}

// expect waits for the last text, and checks that the stream has had exactly these lines.
func (s *captionStream) expect(texts ...string) {
	s.m.t.Helper()
	s.await(texts[len(texts)-1])
	if got := s.lines(); !slices.EqualFunc(got, texts, func(l caption.Line, text string) bool { return l.Text == text }) {
		s.m.t.Errorf("the stream had %+v, want %q", got, texts)
	}
}

func (s *captionStream) awaitEnd(reason string) {
	s.m.t.Helper()
	s.m.eventually("the stream ends with the reason "+reason, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return strings.Contains(s.end, reason)
	})
}

func (p *person) postLines(room string, status int, lines ...caption.Post) {
	p.m.t.Helper()
	p.do("POST", "/rooms/"+room+"/captions", map[string]any{"lines": lines}, nil, status)
}

// callCaptionURL makes a request to a caption URL's path and query at one node.
func (m *testMesh) callCaptionURL(node int, method, url, text string) (status int, body string) {
	m.t.Helper()
	q, err := http.NewRequest(method, m.urls[node]+url[strings.Index(url, "/v1/"):], strings.NewReader(text))
	must(m.t, err)
	res, err := m.client.Do(q)
	must(m.t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	must(m.t, err)
	return res.StatusCode, string(b)
}

func TestLiveCaptions(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, captions.Feature())
		ada, bob, eve := m.guest(1, "Ada"), m.guest(2, "Bob"), m.guest(0, "Eve")
		room := ada.createRoom("Captions")
		ada.follow(room) // an absent host would lose the role
		all, spanish := bob.openCaptionStream(room, ""), eve.openCaptionStream(room, "lang=ES_mx")
		steno := m.withToken(0, token.Claims{User: "steno", Room: rotunda.RoomID(room), Caption: true})

		long := "<b>" + strings.Repeat("م", caption.TextMax-3)
		steno.postLines(room, http.StatusNoContent, caption.Post{ID: "1", Language: "en", Text: "Good", Partial: true, Speaker: rotunda.UserID(ada.User)})
		if l := all.await("Good"); l.Final || l.Name != "Ada" {
			t.Errorf("the partial line is %+v", l)
		}
		steno.postLines(room, http.StatusNoContent, caption.Post{ID: "1", Language: "en", Text: "Good evening"}, caption.Post{ID: "1", Language: "es", Text: "Buenas noches", Machine: true})
		ada.at(2).postLines(room, http.StatusNoContent, caption.Post{ID: "2", Language: "ar", Text: long})
		all.await(long)
		spanish.expect("Buenas noches")
		bob.at(1).openCaptionStream(room, "").expect("Good evening", "Buenas noches", long)
		bob.at(0).openCaptionStream(room, fmt.Sprint("after=", all.await("Good evening").Seq)).expect("Buenas noches", long)

		bob.postLines(room, http.StatusForbidden, caption.Post{Text: "Not mine"})
		steno.postLines(room, http.StatusUnprocessableEntity, caption.Post{Text: long + "x"})
		steno.postLines(room, http.StatusUnprocessableEntity, caption.Post{Text: "Who?", Speaker: "nobody"})
		steno.do("POST", "/rooms/"+room+"/captions/url", nil, nil, http.StatusForbidden)
		ada.do("PATCH", "/rooms/"+room+"/captions/settings", map[string]any{"recognizer": true}, nil, http.StatusConflict)

		// A line without a speaker is attributed to the user who has just spoken, even if they are muted by now.
		ada.do("POST", "/rooms/"+room+"/invitations", map[string]any{"user": bob.User}, nil, http.StatusOK)
		bob.do("POST", "/rooms/"+room+"/invitations/"+bob.User+"/accept", map[string]any{}, nil, http.StatusOK)
		ear := m.guest(0, "Cyd").listen(room, 1)
		bob.sayTone(room, 440)
		mute := "/rooms/" + room + "/participants/" + bob.User + "/mute"
		bob.do("DELETE", mute, nil, nil, http.StatusOK)
		m.eventually("Bob is audible", func() bool { return ear.hasTone(440) })
		bob.at(1).do("POST", mute, nil, nil, http.StatusOK)
		steno.postLines(room, http.StatusNoContent, caption.Post{Language: "en", Text: "Hum"})
		if l := all.await("Hum"); l.Name != "Bob" {
			t.Errorf("got %+v, want a line of Bob", l)
		}

		burst := slices.Repeat([]caption.Post{{ID: "4", Language: "en", Text: "Again", Partial: true}}, caption.BatchMax)
		var status int
		var body []byte
		for i := 0; i < 200 && status != http.StatusTooManyRequests; i++ {
			status, body = ada.ask("POST", "/rooms/"+room+"/captions", map[string]any{"lines": burst}, fmt.Sprint("burst", i))
		}
		if !strings.Contains(string(body), "50 lines per second") {
			t.Errorf("the response to a flood of lines is %d %s", status, body)
		}

		host := ada.at(0)
		m.eventually("the view lists the languages", func() bool {
			var view struct{ Captions struct{ Languages []string } }
			host.do("GET", "/rooms/"+room, nil, &view, http.StatusOK)
			return slices.Equal(view.Captions.Languages, []string{"en", "es", "ar"})
		})
		host.do("DELETE", "/rooms/"+room+"/participants/"+eve.User, map[string]any{"ban": true}, nil, http.StatusOK)
		spanish.awaitEnd("forbidden")
		host.do("POST", "/rooms/"+room+"/end", nil, nil, http.StatusOK)
		all.awaitEnd("ended")
		steno.postLines(room, http.StatusConflict, caption.Post{Text: "Too late"})
	})
}

// The caption URL of a private room works at every node, and after the room's home has stopped.
func TestCaptionURLAcrossHomes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		m := startNodes(t, 3, captions.Feature())
		ada := m.guest(1, "Ada")
		var created struct{ ID, URL string }
		ada.do("POST", "/rooms", map[string]any{"title": "Private", "visibility": "private"}, &created, http.StatusCreated)
		room := created.ID
		ada.do("POST", "/rooms/"+room+"/captions/url", nil, &created, http.StatusOK)
		url := created.URL
		post := func(node, seq int, text string) {
			t.Helper()
			if status, body := m.callCaptionURL(node, "POST", fmt.Sprintf("%s&seq=%d&lang=en-US", url, seq), text); status != http.StatusOK {
				t.Fatalf("posting %q: %d %s", text, status, body)
			}
		}
		streams := []*captionStream{ada.at(0).openCaptionStream(room, "lang=en"), ada.at(2).openCaptionStream(room, "")}
		post(0, 1, "caf\xe9\r\n")
		post(2, 1, "caf\xe9\r\n")
		post(2, 2, "\r\n")
		post(1, 3, "two")
		for _, s := range streams {
			s.expect("café", "two")
		}
		if status, _ := m.callCaptionURL(0, "POST", url+"x", "wrong key"); status != http.StatusForbidden {
			t.Errorf("a wrong key: status %d", status)
		}

		ada.at(0).listen(room, 1) // a room has a standby while it has listeners
		m.eventually("the room has a standby", func() bool {
			s, err := m.nodes[0].services.Load().control.Get(t.Context(), rotunda.RoomID(room))
			return err == nil && s.Standby.Node != ""
		})
		m.stops[1]()
		if status, seq := m.callCaptionURL(2, "GET", strings.Replace(url, "?", "/seq?", 1), ""); seq != "3" {
			t.Errorf("the last number is %d %q, want 3", status, seq)
		}
		post(0, 3, "two")
		post(2, 4, "three")
		post(0, 1, "restarted")
		for _, s := range streams {
			s.expect("café", "two", "three", "restarted")
		}

		ada.at(0).do("DELETE", "/rooms/"+room+"/captions/url", nil, nil, http.StatusOK)
		m.eventually("the URL is revoked", func() bool {
			status, _ := m.callCaptionURL(2, "POST", url, "")
			return status == http.StatusForbidden
		})
	})
}

// TestCaptionDelay runs in virtual time. The timing suite runs it in real time, which includes the processing.
func TestCaptionDelay(t *testing.T) {
	if timing.Enforced() {
		measureCaptionDelay(t, startRealNodes(t, 3, noEdit, captions.Feature()))
		return
	}
	virtual(t, func(t *testing.T) { measureCaptionDelay(t, startNodes(t, 3, captions.Feature())) })
}

// measureCaptionDelay posts at one node, to a home at a second, and measures the delay to the readers at a third while a
// listener there receives audio.
func measureCaptionDelay(t *testing.T, m *testMesh) {
	ada := m.guest(1, "Ada")
	room := ada.createRoom("Many readers")
	ear := m.guest(2, "Bob").listenHere(room, 1)
	ada.sayTone(room, 440)
	ada.do("DELETE", "/rooms/"+room+"/participants/"+ada.User+"/mute", nil, nil, http.StatusOK)
	m.eventually("Ada is audible", func() bool { return ear.hasTone(440) })
	ada.postLines(room, http.StatusNoContent, caption.Post{ID: "ready", Text: "Ready"})
	streams := make([]*captionStream, *captionReaders)
	for i := range streams {
		streams[i] = (&person{m: m, url: m.urls[2]}).openCaptionStream(room, "")
	}
	for _, s := range streams {
		s.await("Ready")
	}
	posted := make([]time.Time, 10+*captionReaders/100)
	pace := time.NewTicker(250 * time.Millisecond)
	defer pace.Stop()
	text := func(i int) string { return fmt.Sprint("This is a caption of ordinary length, with the number ", i) }
	for i := range posted {
		<-pace.C
		posted[i] = time.Now()
		ada.at(0).postLines(room, http.StatusNoContent, caption.Post{ID: fmt.Sprint(i), Text: text(i)})
	}
	for _, s := range streams {
		m.eventually("every line arrives once", func() bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return len(s.received) == 1+len(posted)
		})
	}
	m.checkNoLoss(ear)
	var delays []time.Duration
	for _, s := range streams {
		for i, at := range s.received[1:] {
			delays = append(delays, at.Sub(posted[i]))
		}
	}
	slices.Sort(delays)
	p95 := delays[len(delays)*95/100]
	t.Logf("%d readers, %d lines: median %v, p95 %v; %d audio packets, %d lost", len(streams), len(posted), delays[len(delays)/2], p95, ear.count(), ear.gaps())
	if p95 > 300*time.Millisecond {
		t.Errorf("p95 is %v, want at most 300 ms", p95)
	}
}
