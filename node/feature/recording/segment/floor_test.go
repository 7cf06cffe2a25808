package segment

import (
	"strings"
	"testing"
	"time"

	"rotunda"
)

// testFloor is a floor on which the speakers 1 and 2 and the interpreter 9 consent.
type testFloor struct {
	Floor
	t    *testing.T
	time time.Time
	seq  map[rotunda.SSRC]rotunda.Seq
}

// send sends packets for d, and repeats the levels.
func (f *testFloor) send(ssrc rotunda.SSRC, d time.Duration, levels ...uint8) {
	for i := range int(d / rotunda.FrameDuration) {
		f.time = f.time.Add(rotunda.FrameDuration)
		f.seq[ssrc]++
		f.Observe(f.time, Track{ssrc, 1}, f.seq[ssrc], levels[i%len(levels)])
	}
}

func (f *testFloor) talk(ssrc rotunda.SSRC, d time.Duration) { f.send(ssrc, d, 20, 25, 35, 60) }

func (f *testFloor) want(want Label) {
	f.t.Helper()
	if got, ok := f.Attribute(9, "es"); got != want || ok != (want != "") {
		f.t.Errorf("Attribute = %q, %v, want %q", got, ok, want)
	}
}

// wantChange checks the label shortly before and after speaker 1 has talked for AttributionWindow.
func (f *testFloor) wantChange(before Label) {
	f.t.Helper()
	f.talk(1, AttributionWindow-time.Second)
	f.want(before)
	f.talk(1, 2*time.Second)
	f.want("es_1")
}

var floorTests = map[string]func(*testFloor){
	"nobody has spoken": func(f *testFloor) { f.want("es") },
	"consecutive interpretation": func(f *testFloor) {
		f.talk(2, time.Second)
		f.send(1, 5*time.Minute, 127)
		f.want("es_2")
		f.wantChange("es_1_2")
	},
	"a fan, silence and clicks": func(f *testFloor) {
		f.talk(2, time.Second)
		f.send(3, time.Minute, 47, 49, 46)
		for range 10 {
			f.send(3, time.Second, 70)
			f.send(3, 40*time.Millisecond, 20)
		}
		f.want("es_2")
	},
	"soft speech": func(f *testFloor) {
		f.send(2, time.Second, 50, 52, 48, 65)
		f.want("es_2")
	},
	"lost packets": func(f *testFloor) {
		f.send(2, time.Second, 127)
		f.seq[2] += 100
		f.send(2, time.Second, 127)
		f.want("es_2")
	},
	"consent after speaking": func(f *testFloor) {
		f.talk(3, time.Second)
		f.want("")
		f.SetConsent(map[rotunda.SSRC]bool{1: true, 3: true, 9: true}, nil)
		f.wantChange("")
	},
	"withdrawal and new consent": func(f *testFloor) {
		f.talk(2, time.Second)
		f.SetConsent(f.consenting, map[rotunda.SSRC]time.Time{2: f.time})
		f.wantChange("")
		f.talk(2, time.Second)
		f.SetConsent(f.consenting, f.withdrawn)
		f.want("es_1_2")
	},
	"interpreter without consent":     func(f *testFloor) { f.SetConsent(nil, nil); f.want("") },
	"assumed speaker":                 func(f *testFloor) { f.Assume(2); f.wantChange("es_1_2") },
	"assumed speaker without consent": func(f *testFloor) { f.Assume(3); f.wantChange("") },
	"new standby":                     func(f *testFloor) { f.AssumeUnknown(); f.wantChange("") },
}

func TestFloor(t *testing.T) {
	for name, test := range floorTests {
		t.Run(name, func(t *testing.T) {
			f := &testFloor{t: t, time: time.Unix(1e9, 0), seq: map[rotunda.SSRC]rotunda.Seq{}}
			f.SetConsent(map[rotunda.SSRC]bool{1: true, 2: true, 9: true}, nil)
			test(f)
		})
	}
}

func TestLabel(t *testing.T) {
	for text, valid := range map[string]bool{
		"": true, "es": true, "pt-BR_7_4294967295": true,
		"_1": false, "es_": false, "es_2_1": false, "es_01": false, "es_4294967296": false, "../es": false, "es_1/2": false,
		"es" + strings.Repeat("_1", labelSpeakersMax+1): false,
	} {
		var l Label
		if err := l.UnmarshalText([]byte(text)); (err == nil) != valid || valid && string(l) != text {
			t.Errorf("UnmarshalText(%q) = %q, %v, want valid: %v", text, l, err, valid)
		}
	}
}
