package preview

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
)

var replays = map[rotunda.RoomID]Preview{
	"over":       {Room: "over", Title: "Tides", Host: "Ada", State: room.Ended, Replay: Replay{true, time.Hour}},
	"spanish":    {Room: "spanish", Title: "Mareas", State: room.Ended, Language: "es", Replay: Replay{true, time.Hour}},
	"building":   {Room: "building", Title: "Tides", State: room.Ended, Replay: Replay{Playable: true}},
	"unrecorded": {Room: "unrecorded", Title: "Tides", State: room.Ended},
	"live":       {Room: "live", Title: "Tides", State: room.Live},
}

func TestPassageTags(t *testing.T) {
	s, _ := served(t, replays)
	s.cfg.Measure = func(id rotunda.RoomID, p Passage) (time.Duration, bool) {
		if id == "building" {
			return 0, true
		}
		return p.End.Sub(p.Start), p.Start.Unix() < 5000
	}
	tags := func(link string) string {
		u, _ := url.Parse(link)
		return s.Tags(rotunda.RoomID(u.Path), u.Query())
	}
	for link, wants := range map[string][]string{
		"over?t=1000&end=1090":                      {`"og:description" content="Passage · 1 min 30 s · Hosted by`, `&amp;passage=1"`},
		"over?token=x&end=01045&t=1000&utm_source=": {`"Passage · 45 s · `, `"og:url" content="https://fra-1.example.org/r/over?t=1000&amp;end=1045"`},
		"spanish?t=1000&end=1120":                   {`"Fragmento · 2 min"`},
		"building?t=1000&end=1120":                  {`"og:description" content="Passage"`},
	} {
		for _, want := range wants {
			if got := tags(link); !strings.Contains(got, want) {
				t.Errorf("%s: no %s in\n%s", link, want, got)
			}
		}
	}
	for _, link := range []string{
		"over?t=1000", "over?end=1090", "over?t=1090&end=1000", "over?t=1000&end=1000", "over?t=-5&end=10", "over?t=x&end=1090", "over?t=1000&end=1e4",
		"over?t=1000&end=9223372036854775807", "over?t=6000&end=6010", "unrecorded?t=1000&end=1090", "live?t=1000&end=1090", "hidden?t=1000&end=1090",
	} {
		id, _, _ := strings.Cut(link, "?")
		if got, want := tags(link), tags(id); got != want {
			t.Errorf("%s has the tags\n%s\nwant the ordinary ones\n%s", link, got, want)
		}
	}
}

func TestPassagesShareOneImage(t *testing.T) {
	s, h := served(t, replays)
	_, whole := get(h, "/r/over/card.png", nil)
	_, passage := get(h, "/r/over/card.png?passage=1", nil)
	if bytes.Equal(whole, passage) {
		t.Error("a passage has the image of the whole replay")
	}
	_, unrecorded := get(h, "/r/unrecorded/card.png", nil)
	s.drawn.SetBurst(0) // nothing more can be drawn
	for i := range 20 {
		for target, want := range map[string][]byte{"/r/over/card.png?": whole, "/r/over/card.png?passage=%d&": passage, "/r/unrecorded/card.png?passage=%d&": unrecorded} {
			target = strings.Replace(target, "%d", fmt.Sprint(i), 1) + fmt.Sprintf("t=%d&end=99", i)
			if _, got := get(h, target, nil); !bytes.Equal(got, want) {
				t.Fatalf("GET %s does not return the cached image", target)
			}
		}
	}
	if r, _ := get(h, "/r/hidden/card.png?passage=1", nil); r.StatusCode != 404 {
		t.Errorf("a room without a preview has status %d, want 404", r.StatusCode)
	}
}
