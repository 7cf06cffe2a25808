package store

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/segment"
)

// utterance is a tone that a speaker sends between two times, in seconds since the start of the room.
type utterance struct {
	ssrc        rotunda.SSRC
	language    string
	hertz       float64
	from, until int
}

// perform records utterances on a node as a room does, and leaves the recorder running.
func (c *cluster) perform(id rotunda.NodeID, script ...utterance) {
	c.list(id)
	s := c.stores[id]
	r, err := c.room(id)
	must(c.T, err)
	recorder := s.Recorder(testRoom)
	recorder.SetStage(Stage{Consenting: r.Speakers, Withdrawn: r.Withdrawn})
	s.Observe(testRoom, r.Withdrawn)
	s.eraser.applyObserved()
	tones, end := map[float64][]byte{}, 0
	for _, u := range script {
		tones[u.hertz], end = tone(c.T, u.hertz), max(end, u.until)
	}
	for n := script[0].from * perSecond; n < end*perSecond; n++ {
		at := began.Add(time.Duration(n) * rotunda.FrameDuration)
		for _, u := range script {
			track := segment.Track{SSRC: u.ssrc, Epoch: 1}
			p := &segment.Packet{Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: at.UnixMicro(), Level: 20, Payload: tones[u.hertz]}
			switch {
			case n < u.from*perSecond || n >= u.until*perSecond:
			case u.language != "":
				recorder.AddInterpretation(at, track, u.language, p)
			default:
				recorder.ObserveFloor(at, track, p)
				recorder.Add(at, track, p)
			}
		}
		if n%perSecond == 0 {
			s.recorders.write(at, false)
		}
	}
}

func (c *cluster) end() {
	c.log.ended = true
	for _, s := range c.stores {
		s.Stop(testRoom)
		s.recorders.write(time.Now(), true)
	}
}

// expectTones checks which tones a node's file has at full volume, and returns the file's index and ETag.
func (c *cluster) expectTones(id rotunda.NodeID, language string, want ...float64) (Index, string) {
	c.Helper()
	f, err := c.stores[id].File(c.Context(), testRoom, language)
	must(c.T, err)
	defer f.Close()
	audio, err := opus.DecodeFile(f, 200*pcm.Rate)
	must(c.T, err)
	found := map[float64]bool{}
	for ; len(audio) >= pcm.Rate/4; audio = audio[pcm.Rate/4:] {
		for _, hertz := range []float64{450, 700, 1000, 1300, 1600} {
			if pcm.ToneAmplitude(audio[:pcm.Rate/4], hertz) > .15 {
				found[hertz] = true
			}
		}
	}
	if got := sortedKeys(found); !slices.Equal(got, want) {
		c.Errorf("%s: channel %q has the tones %v, want %v", id, language, got, want)
	}
	index, _, err := IndexOf(f)
	must(c.T, err)
	etag, _ := Describe(f)
	return index, etag
}

// expectLabels checks the labels of the segments on all disks and in the bucket.
func (c *cluster) expectLabels(want ...segment.Label) {
	c.Helper()
	found := map[segment.Label]bool{}
	for _, s := range c.stores {
		segments, err := s.disk.scan(testRoom)
		must(c.T, err)
		for _, g := range segments {
			found[g.Label] = true
		}
	}
	if c.bucket != nil {
		_, err := c.bucket.Delete(c.Context(), "", func(key string) bool { // lists all versions and deletes none
			o, _ := parseObject(key)
			found[o.Label] = true
			return false
		})
		must(c.T, err)
	}
	delete(found, "")
	if got := sortedKeys(found); !slices.Equal(got, want) {
		c.Errorf("stored labels = %v, want %v", got, want)
	}
}

// In twoTurns, the interpreter 9 uses another tone for each floor speaker. The second turn starts after the
// ducking of the first has ended.
var twoTurns = []utterance{{1, "", 450, 0, 1}, {9, "es", 1000, 1, 2}, {2, "", 700, 9, 10}, {9, "es", 1300, 10, 11}}

func TestOneUserOnTheFloorAndInTwoChannels(t *testing.T) {
	c := newCluster(t, "a", "b")
	floor := []utterance{{2, "", 700, 0, 2}, {1, "", 450, 2, 6}}
	c.perform("a", append(floor, utterance{2, "es", 1000, 2, 5}, utterance{2, "fr", 1300, 5, 6})...)
	c.end()
	index, _ := c.expectTones("b", "es", 700, 1000) // 450 Hz is ducked throughout
	if turns := index.Turns; len(turns) != 2 || turns[0].Until > 3*time.Second || !slices.Equal(index.Languages, []string{"es", "fr"}) {
		t.Errorf("index = %+v, want the floor's two turns, es and fr", index)
	}
	c.expectTones("b", "fr", 450, 700, 1300)

	plain := newCluster(t, "a")
	plain.perform("a", floor...)
	plain.end()
	if c.fetch("b").etag != plain.fetch("a").etag {
		t.Error("the channels changed the floor's file")
	}
	old, err := c.stores["b"].surveyor.call[struct{ Pieces []segmentInfo }](t.Context(), "a", request{Room: testRoom, After: &segmentInfo{}})
	must(t, err)
	if len(old.Pieces) != 2 {
		t.Errorf("the field \"pieces\" has %v, want only the floor's two segments", old.Pieces)
	}
}

func TestFloorSegmentsKeepTheirEncoding(t *testing.T) {
	p := segmentInfo{SSRC: 1, Epoch: 2, Begun: 3, Size: 4}
	b, err := json.Marshal(p)
	must(t, err)
	got := fmt.Sprintf("%v %s %s", p, b, object{"r", "n", state{Withdrawn: times{1: 5}}.generation(p), p}.key())
	if want := `{{1 2} 3 4} {"ssrc":1,"epoch":2,"begun":3,"size":4} r/n/1/5/2-3.voice`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Node b has a copy and misses the withdrawal, which the log then loses too.
func TestWithdrawalDeletesInterpretationOnAllHolders(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.grantConsent(9)
	c.perform("a", twoTurns...)
	c.list("b")
	c.end()
	c.maintain()
	if c.maintain(); c.stores["a"].Stats().UnderReplicated != 0 {
		t.Error("the copy is not confirmed")
	}
	c.partitioned["b"] = true
	c.expectTones("b", "es", 450, 700, 1000, 1300)
	backup := c.log.clone()
	c.withdraw(2)
	c.maintain("a")
	c.log, c.partitioned["b"] = backup, false
	c.expectTones("a", "es", 450, 1000)
	c.maintain()
	c.expectTones("b", "es", 450, 1000)
	c.expectLabels("es_1")

	c.withdraw(9)
	c.maintain()
	c.expectLabels()
	if index, _ := c.expectTones("b", "", 450); len(index.Languages) > 0 {
		t.Errorf("languages = %v after the interpreter withdrew", index.Languages)
	}
}

// Speaker 2 withdraws and consents again while the room is live, and withdraws once more when only the bucket is left.
func TestInterpretationInTheBucket(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		c := newCluster(t, "a", "b")
		c.useBucket(h, path)
		c.grantConsent(9)
		c.perform("a", twoTurns...)
		must(t, c.stores["a"].uploader.upload(t.Context(), time.Now().Add(uploadAfter)))
		c.withdraw(2)
		c.grantConsent(2)
		c.perform("a", utterance{9, "es", 1300, 11, 13}, utterance{2, "", 700, 12, 28}, utterance{9, "es", 1600, 28, 29})
		c.end()
		c.maintain()
		c.expectLabels("es_1", "es_2")
		delete(c.stores, "a")
		c.expectTones("b", "es", 450, 700, 1000, 1600)
		c.withdraw(2)
		c.expectTones("b", "es", 450, 1000)
		c.maintain()
		c.expectLabels("es_1")
	})
}

func TestNodesThatAttributeDifferentlyBuildTheSameFile(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.grantConsent(9)
	c.stores["b"].Recorder(testRoom).SetStage(Stage{Speakers: []rotunda.SSRC{2}})
	c.perform("a", twoTurns...)
	c.perform("b", twoTurns...)
	c.end()
	same := func(tones ...float64) {
		_, a := c.expectTones("a", "es", tones...)
		if _, b := c.expectTones("b", "es", tones...); a != b {
			t.Errorf("the ETags are %s and %s", a, b)
		}
	}
	same(450, 700, 1000, 1300)
	c.withdraw(2)
	same(450, 1000)
}

// A channel is premixed. A withdrawal keeps the premixes of other speakers, and the deleted ones are replaced.
func TestChannelPremix(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.grantConsent(9)
	c.perform("a", utterance{1, "", 450, 0, 1}, utterance{9, "es", 1000, 1, 2},
		utterance{9, "es", 1600, 40, 41}, utterance{2, "", 700, 48, 49}, utterance{9, "es", 1300, 49, 50})
	c.end()
	_, unmixed := c.expectTones("a", "es", 450, 700, 1000, 1300, 1600)
	a, later, mixes := c.stores["a"], began.Add(time.Hour), (&mesh{stores: c.stores}).countMixes("b")
	r, err := c.room("a")
	must(t, err)
	a.premixer.premixRoom(t.Context(), later, testRoom, r, segment.TicksOf(began.UnixMicro()))
	if _, premixed := c.expectTones("b", "es", 450, 700, 1000, 1300, 1600); premixed != unmixed {
		t.Error("premixing changed the file")
	}
	c.expectLabels("es_1", "es_1_2", "es_1_2_9", "es_1_9")
	c.withdraw(2)
	a.Compare(t.Context())
	c.expectLabels("es_1", "es_1_9")
	a.premixer.remix(t.Context(), later)
	if c.expectTones("b", "es", 450, 1000, 1600); *mixes > 0 {
		t.Errorf("%d frames were mixed on request, want 0", *mixes)
	}
}

func TestSilenceOfASenderWithoutLevelsIsNotSpeech(t *testing.T) {
	recorder := newCluster(t, "a").stores["a"].Recorder(testRoom)
	stage := Stage{Consenting: map[rotunda.SSRC]bool{1: true, 2: true, 9: true}, Interpreted: true}
	recorder.SetStage(stage)
	sent := map[rotunda.SSRC][]byte{1: tone(t, 450), 2: {0xf8, 0xff, 0xfe}}
	stage.Speakers = slices.Collect(maps.Keys(sent))
	recorder.SetStage(stage)
	for n := range perSecond {
		for ssrc, payload := range sent {
			p := &segment.Packet{Seq: rotunda.Seq(n + 1), Level: rotunda.LevelUnknown, Payload: payload}
			recorder.ObserveFloor(began.Add(time.Duration(n)*rotunda.FrameDuration), segment.Track{SSRC: ssrc, Epoch: 1}, p)
		}
	}
	if label, _ := recorder.attribution.floor.Attribute(9, "es"); label != "es_1" {
		t.Errorf("label = %q, want es_1", label)
	}
}
