package probe

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

func TestDetector(t *testing.T) {
	scale, err := encodeScale()
	if err != nil {
		t.Fatal(err)
	}
	encoder, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		t.Fatal(err)
	}
	encode := func(samples []float32) []byte {
		packet := make([]byte, opus.PacketMax)
		n, err := encoder.Encode(samples, packet)
		if err != nil {
			t.Fatal(err)
		}
		return packet[:n]
	}
	const frames, delay = 100, 130 * time.Millisecond
	speech := pcm.Speech(1, frames*opus.FrameSamples)
	for _, c := range []struct {
		name   string
		first  int                   // the frame at which the listener joins
		packet func(i, n int) []byte // what arrives for frame i, the listener's nth; nil: nothing
		want   bool
	}{
		{"clean", 3, func(i, _ int) []byte { return scale[i] }, true},
		{"across the end of the scale", 228, func(i, _ int) []byte { return scale[i] }, true},
		{"one in seven lost", 0, func(i, n int) []byte { return map[bool][]byte{true: scale[i]}[n%7 != 3] }, true},
		{"two in three lost", 0, func(i, n int) []byte { return map[bool][]byte{true: scale[i]}[n%3 == 0] }, false},
		{"one packet repeated", 0, func(int, int) []byte { return scale[15] }, false},
		{"silence", 0, func(int, int) []byte { return encode(make([]float32, opus.FrameSamples)) }, false},
		{"speech", 0, func(_, n int) []byte { return encode(speech[n*opus.FrameSamples:][:opus.FrameSamples]) }, false},
	} {
		var sent sendTimes
		d, err := newDetector(&sent)
		if err != nil {
			t.Fatal(err)
		}
		got, heard := time.Duration(0), false
		for frame := 0; frame < c.first+frames && !heard; frame++ {
			i, now := frame%len(scale), time.Unix(1000, 0).Add(time.Duration(frame)*rotunda.FrameDuration)
			if i%framesPerStep == 0 {
				sent[i/framesPerStep].Store(&now)
			}
			if frame < c.first {
				continue
			}
			if packet := c.packet(i, frame-c.first); packet != nil {
				got, heard = d.receive(packet, now.Add(delay))
			}
		}
		if heard != c.want || heard && got != delay {
			t.Errorf("%s: heard %v after %v, want %v after %v", c.name, heard, got, c.want, delay)
		}
	}
}

// attemptAt returns an attempt with the speaker in a region. results has one character for each of the regions a, b,
// and so on: '+' heard, '-' inconclusive, 'x' unreachable. It is empty if the speaker could not connect.
func attemptAt(speaker, results string) Report {
	r := Report{Speaker: edge(speaker + "1")}
	if results == "" {
		r.Err = errors.New("cannot connect")
	}
	for i, c := range results {
		result := Result{Region: string(rune('a' + i))}
		if c != '+' {
			result.Err, result.fault = errors.New("failed"), map[rune]fault{'x': unreachable}[c]
		}
		r.Regions = append(r.Regions, result)
	}
	return r
}

// edge returns a node whose region is the first letter of its ID.
func edge(id string) api.Edge { return api.Edge{Node: id, Region: id[:1], URL: "http://" + id} }

func TestVerdictBlamesOnlyBrokenRegions(t *testing.T) {
	for name, c := range map[string]struct {
		heard          map[string]string // results, by the speaker's region
		speakers, want string            // the regions tried, and those blamed; "speaker" for a failure of the speaker
	}{
		"healthy":                      {map[string]string{"a": "+++"}, "a", ""},
		"one region is silent":         {map[string]string{"a": "++-"}, "a", "c"},
		"most regions are down":        {map[string]string{"a": "+xx"}, "a", "bc"},
		"the speaker's node is down":   {map[string]string{"b": "x++"}, "ab", "a"},
		"the speaker is cut off":       {map[string]string{"a": "+--", "b": "-++"}, "ab", "a"},
		"the speaker is in a minority": {map[string]string{"a": "++---", "c": "--+++"}, "ac", "ab"},
		"an even split":                {map[string]string{"a": "++--", "b": "++--", "c": "--++", "d": "--++"}, "acb", "cd"},
		"cut off, and no other works":  {map[string]string{"a": "+--"}, "abc", "speaker"},
		"no one hears":                 {map[string]string{"a": "---", "b": "---", "c": "---"}, "abc", "speaker"},
		"no speaker connects":          {nil, "abc", "speaker"},
	} {
		var attempts []Report
		speakers := ""
		for len(attempts) < attemptsMax && (attempts == nil || !attempts[len(attempts)-1].convincing()) {
			at, _ := nextSpeaker([]api.Edge{edge("a1"), edge("a2"), edge("b1"), edge("c1"), edge("d1")}, attempts)
			attempts, speakers = append(attempts, attemptAt(at.Region, c.heard[at.Region])), speakers+at.Region
		}
		report, got := verdict(attempts), ""
		if report.Err != nil {
			got = "speaker"
		}
		for _, r := range report.Regions {
			if r.Err != nil {
				got += r.Region
			}
		}
		if got != c.want || speakers != c.speakers {
			t.Errorf("%s: spoke in %q and blamed %q, want %q and %q", name, speakers, got, c.speakers, c.want)
		}
	}
	if now := attemptAt("a", "++-"); !now.newlyDoubtful(attemptAt("a", "+++")) || now.newlyDoubtful(now) {
		t.Error("a failure must be confirmed in its first round, and only then")
	}
}

func TestDirectoryRotatesAndRemembers(t *testing.T) {
	d := newDirectory(nil)
	d.update([]api.Edge{edge("a1"), edge("b1")})
	var got []string
	for round, failure := range []error{nil, nil, nil, errors.New("silent"), errors.New("silent"), nil, nil} {
		d.update([]api.Edge{edge("a3"), edge("a1"), edge("a2"), edge("a1")})
		n := d.next("a")[0]
		got = append(got, n.Node)
		d.record(round+1, []Result{{Region: "a", Node: n.Node, Err: failure}})
	}
	if want := []string{"a1", "a2", "a3", "a1", "a1", "a1", "a2"}; !slices.Equal(got, want) {
		t.Errorf("listened at %v, want %v", got, want)
	}
	if nodes := d.next("b"); len(nodes) != 1 || !slices.Equal(d.names(), []string{"a", "b"}) {
		t.Errorf("regions = %v with %d nodes in b, want the unlisted region to stay", d.names(), len(nodes))
	}
	d = newDirectory([]string{"c"})
	if d.update([]api.Edge{edge("a1")}); !slices.Equal(d.names(), []string{"c"}) {
		t.Errorf("regions = %v, want only the configured one", d.names())
	}
}

func TestAnotherRegionDoesNotCount(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(map[string]api.Edge{"self": edge("b1")})
	}))
	defer proxy.Close()
	if err := (&Probe{cfg: Config{Timeout: time.Minute}}).checkRegion(t.Context(), api.Edge{Node: "a1", Region: "a", URL: proxy.URL}); err == nil || !strings.Contains(err.Error(), "answered by b1") {
		t.Errorf("checkRegion = %v, want an error that names b1", err)
	}
	if checkPin(edge("a1"), "http://a1/v1/rooms/r/whep?pin") != nil || checkPin(edge("a1"), "http://a10/v1/rooms/r/whep") == nil {
		t.Error("checkPin must accept the node's own endpoint, and only that")
	}
}

func TestRoomsAreReplacedRarely(t *testing.T) {
	opened := time.Unix(1000, 0)
	for _, c := range []struct {
		age           time.Duration
		suspect, want bool
	}{{5 * time.Hour, false, false}, {7 * time.Hour, false, true}, {time.Minute, true, false}, {11 * time.Minute, true, true}} {
		if got := (hostedRoom{opened: opened, suspect: c.suspect}).due(opened.Add(c.age)); got != c.want {
			t.Errorf("due after %v (suspect: %v) = %v, want %v", c.age, c.suspect, got, c.want)
		}
	}
}
