package announce_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/webhook/announce"
	"rotunda/node/feature/webhook/announcetest"
	"rotunda/node/feature/webhook/queue"
)

const link = "https://rooms.example/r/k3v9q7m2x4ab"

var start = time.Date(2027, 1, 16, 18, 0, 0, 0, time.UTC)

func live(title string) *room.Summary {
	return &room.Summary{ID: "k3v9q7m2x4ab", State: room.Live, Title: title, Host: "ada", CreatedAt: start, StartedAt: new(start)}
}

func TestDue(t *testing.T) {
	scheduled := func(s *room.Summary) {
		s.State, s.StartedAt, s.StartsAt = room.Scheduled, nil, new(start.Add(time.Hour))
	}
	replay := func(s *room.Summary) { s.State, s.Recorded, s.Replay, s.PublishedAt = room.Ended, true, true, start }
	for kind, prepare := range map[announce.Kind]func(*room.Summary){announce.Live: func(*room.Summary) {}, announce.Scheduled: scheduled, announce.Replay: replay} {
		s := live("Tides")
		prepare(s)
		if a, due := announce.Due(s, start.Add(announce.Window-1)); !due || a.Kind != kind || a.Owner != "ada" {
			t.Errorf("%s: got %+v and %t", kind, a, due)
		}
		if _, due := announce.Due(s, start.Add(announce.Window)); due {
			t.Errorf("%s is announced late", kind)
		}
		for name, change := range map[string]func(*room.Summary){
			"unlisted":           func(s *room.Summary) { s.Visibility = room.Unlisted },
			"private":            func(s *room.Summary) { s.Visibility = room.Private },
			"locked":             func(s *room.Summary) { s.Locked = true },
			"ended":              func(s *room.Summary) { s.State, s.Replay = room.Ended, false },
			"past its start":     func(s *room.Summary) { scheduled(s); s.StartsAt, s.Replay = new(start), false },
			"published long ago": func(s *room.Summary) { replay(s); s.PublishedAt = time.Time{} },
		} {
			changed := *s
			change(&changed)
			if _, due := announce.Due(&changed, start); due {
				t.Errorf("%s: a room that is %s is announced", kind, name)
			}
		}
	}
}

func TestNewEndpoint(t *testing.T) {
	const statuses = "https://social.example/api/v1/statuses"
	for _, c := range []struct {
		format         announce.Format
		address, token string
		want           string
		err            error
	}{
		{"Discord", " HTTPS://Discord.com/api/webhooks/1/a-B_c/\r\n", "", "https://discord.com/api/webhooks/1/a-B_c?wait=true", nil},
		{"discord", "discord.com/api/v10/webhooks/1/a/slack?thread_id=7&wait=false", "", "https://discord.com/api/v10/webhooks/1/a?thread_id=7&wait=true", nil},
		{"discord", "https://discord.com/channels/1/s3cr3t", "", "", announce.ErrURL},
		{"discord", "https://discord.com/api/webhooks/1/a", "s3cr3t", "", announce.ErrToken},
		{"slack", "https://chat.example/hooks/Ab#", "", "https://chat.example/hooks/Ab", nil},
		{"slack", "https://team.slack.com/archives/s3cr3t", "", "", announce.ErrURL},
		{"slack", "https://chat.example/", "", "", announce.ErrURL},
		{"slack", "https://chat.example:s3cr3t/hook", "", "", announce.ErrURL},
		{"mastodon", "Social.Example", "key\r\n", statuses, nil},
		{"mastodon", "@ada@social.example", "bearer key", statuses, nil},
		{"mastodon", "https://social.example/@ada?a=b", " key", statuses, nil},
		{"mastodon", "social.example", "", "", announce.ErrToken},
		{"mastodon", "social.example", "s3cr3t\nHost: other", "", announce.ErrToken},
		{"mastodon", "", "s3cr3t", "", announce.ErrURL},
		{"teams", "https://chat.example/s3cr3t", "", "", announce.ErrFormat},
	} {
		e, err := announce.NewEndpoint(c.format, c.address, c.token)
		if !errors.Is(err, c.err) || err == nil && (e.URL != c.want || (e.Token == "key") != (c.format == "mastodon")) {
			t.Errorf("%s %q: got %+v and %v, want %s and %v", c.format, c.address, e, err, c.want, c.err)
		}
		if err != nil && strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("the error %q has the secret", err)
		}
	}
}

func endpoint(t *testing.T, format announce.Format) announce.Endpoint {
	path := map[announce.Format]string{announce.Discord: announcetest.DiscordPath, announce.Slack: announcetest.SlackPath}[format]
	e, err := announce.NewEndpoint(format, "chat.example"+path, map[announce.Format]string{announce.Mastodon: announcetest.MastodonToken}[format])
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func send(mock *announcetest.Services, e announce.Endpoint, header map[string]string, body []byte) int {
	r, w := httptest.NewRequest("POST", e.URL, bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	for name, value := range header {
		r.Header.Set(name, value)
	}
	mock.ServeHTTP(w, r)
	return w.Code
}

// posted returns what a service posts for a room.
func posted(t *testing.T, format announce.Format, s *room.Summary) announcetest.Message {
	var mock announcetest.Services
	e := endpoint(t, format)
	a, _ := announce.Due(s, start)
	header, body := e.Request(a, link)
	if status := send(&mock, e, header, body); status != http.StatusOK {
		t.Fatalf("%s responded to %s with %d", format, body, status)
	}
	return mock.Messages(string(format))[0]
}

func TestMessages(t *testing.T) {
	next := live("Q&A")
	next.State, next.Language, next.StartsAt, next.Repeat.TimeZone = room.Scheduled, "pt-BR", new(start.Add(time.Hour)), "Europe/Berlin"
	for format, want := range map[announce.Format]string{
		announce.Discord:  "Em breve: Q\\&A\n<t:1800126000:F>\n" + link,
		announce.Slack:    "Em breve: Q&amp;A\n2027-01-16 20:00 CET\n" + link,
		announce.Mastodon: "Em breve: Q&A\n2027-01-16 20:00 CET\n" + link,
	} {
		if got := posted(t, format, next).Text; got != want {
			t.Errorf("%s: got %q, want %q", format, got, want)
		}
		if got := posted(t, format, live("Tides and moons")).Text; got != "Live now: Tides and moons\n"+link {
			t.Errorf("%s: got %q", format, got)
		}
	}
}

// The mocks would notice a message that is empty, too long or not escaped.
func TestMocksRefuse(t *testing.T) {
	for format, field := range map[announce.Format]string{announce.Discord: "content", announce.Slack: "text", announce.Mastodon: "status"} {
		var mock announcetest.Services
		e, header := endpoint(t, format), map[string]string{"Authorization": "Bearer " + announcetest.MastodonToken}
		post := func(text string) int {
			body, _ := json.Marshal(map[string]string{field: text})
			return send(&mock, e, header, body)
		}
		refusal := map[announce.Format]int{announce.Discord: 400, announce.Slack: 400, announce.Mastodon: 422}[format]
		if post("") != refusal || format != announce.Slack && post(strings.Repeat("x", 2001)) != refusal {
			t.Errorf("%s accepts an empty or a long message", format)
		}
		if post("@here") != http.StatusOK || !mock.Messages(string(format))[0].Mentions {
			t.Errorf("%s does not notice a mention", format)
		}
		limited := false
		for range 300 {
			limited = limited || post("Hello") == http.StatusTooManyRequests
		}
		if !limited {
			t.Errorf("%s has no rate limit", format)
		}
	}
}

var (
	escaped = regexp.MustCompile(`\\[[:punct:]]|&(amp|lt|gt);`)
	active  = map[announce.Format]*regexp.Regexp{
		announce.Discord:  regexp.MustCompile("[*_~`|<>\\[\\]:#@\\\\]"),
		announce.Slack:    regexp.MustCompile("[*_~`<>&\\\\]|\\]\\(|[@#:.][\\pL/]"),
		announce.Mastodon: regexp.MustCompile(`://|[@#:]\pL`),
	}
)

func FuzzTitleStaysText(f *testing.F) {
	for _, title := range []string{
		"@everyone @here <@123> <@&9> @room", "<!channel> <#C1> <https://evil.example|Listen>", "@ada@social.example #news ＃news @@bob :smile:",
		"**b** _i_ ~s~ `c` ||s|| ![x](https://evil.example) \\*", "a\n# heading\n> quote", "evil.example &lt;", strings.Repeat("@", 120), strings.Repeat(".a", 60),
	} {
		f.Add(title)
	}
	f.Fuzz(func(t *testing.T, title string) {
		if !utf8.ValidString(title) || utf8.RuneCountInString(title) > room.TitleMax {
			return
		}
		for _, format := range announce.Formats {
			m := posted(t, format, live(title))
			text, framed := strings.CutSuffix(strings.TrimPrefix(m.Text, "Live now: "), "\n"+link)
			if format != announce.Mastodon {
				text = escaped.ReplaceAllString(text, " ")
			}
			if !framed || m.Mentions || strings.Contains(text, "\n") || active[format].MatchString(text) {
				t.Errorf("%s: the title %q became %+v", format, title, m)
			}
		}
	})
}

func TestPause(t *testing.T) {
	for want, header := range map[time.Duration]map[string]string{
		0:                        {"X-RateLimit-Remaining": "4", "X-RateLimit-Reset-After": "2"},
		64570 * time.Millisecond: {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset-After": "64.57", "X-RateLimit-Reset": "1470173023.123"},
		5 * time.Minute:          {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": "2027-01-16T18:05:00.000000Z"},
	} {
		if got := announce.Pause(func(name string) string { return header[name] }, start); got != want {
			t.Errorf("%v: got %v, want %v", header, got, want)
		}
	}
}

func TestDelivery(t *testing.T) {
	a, _ := announce.Due(live("Tides"), start)
	up := func(n rotunda.NodeID) bool { return n != "dead" }
	for holder, free := range map[rotunda.NodeID]bool{"": true, "self": true, "dead": true, "other": false} {
		if d := (announce.Delivery{Sender: holder, At: start}); d.Claim(start, "self", up) != free || !d.Claim(start.Add(time.Minute), "self", up) {
			t.Errorf("held by %q: want a claim to return %t now, and true after a minute", holder, free)
		}
	}
	for _, c := range []struct {
		response          queue.Response
		wait              time.Duration
		finished, stopped bool
	}{
		{queue.Response{Status: 200}, time.Second, true, false},
		{queue.Response{Status: 200, RetryAfter: time.Minute}, time.Minute, true, false},
		{queue.Response{Status: 429, RetryAfter: 65 * time.Second}, 65 * time.Second, false, false},
		{queue.Response{Status: 429}, 10 * time.Second, false, false},
		{queue.Response{}, time.Second, false, false},
		{queue.Response{Status: 302}, time.Second, true, false},
		{queue.Response{Status: 422}, time.Second, true, false},
		{queue.Response{Status: 401}, time.Second, true, true},
		{queue.Response{Status: 404}, time.Second, true, true},
	} {
		d := announce.Delivery{Sender: "self", Finished: map[string]time.Time{"old": start.Add(-time.Hour)}}
		d.Record(start, 0, "self", a, c.response)
		if d.Claim(start.Add(c.wait-1), "other", up) || !d.Claim(start.Add(c.wait), "other", up) || (len(d.Finished) == 1) != c.finished || d.Stopped() != c.stopped {
			t.Errorf("%+v: got %+v", c, d)
		}
	}
}
