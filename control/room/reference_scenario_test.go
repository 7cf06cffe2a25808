package room

import (
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// EncodeWebhook returns the body of an event's webhook. reference_examples_test.go sets it.
var EncodeWebhook func(before, after *State, e Event) ([]byte, error)

// step is a command for which stories have no words.
type step struct {
	actor string
	cmd   Command
}

var exampleQuestion = Question{ID: "7m2x4abk3v9q5h1d", Text: "Why are there two tides a day?", Name: "Bob"}

// exampleScenarios cause the events that the stories in testdata do not. A string is a line of a story.
var exampleScenarios = [][]any{
	{
		step{"ada", Create{Title: "Tides", Node: "n1", External: "lesson-42", Attendance: true}}, "bob request", "ada approve bob", "ada record",
		step{"ada", AddWithdrawalKey{"a key of twenty bytes"}}, step{"ada", SetAdmission{Visibility: new(Unlisted)}},
		step{"node", SetBot{User: "scribe", Node: "n1", Access: BotVoices}}, step{"node", SetBot{User: "scribe", Node: "n1", Access: BotDisconnected}},
		step{"node", AddCaptionLanguage{"en"}},
		step{"ada", SetCaptions{Devices: new(true)}}, "bob publish n1", step{"bob", ReportCaptioning{On: true}}, step{"bob", ReportCaptioning{}},
		"ada warn_publicly bob Loud", "ada record_stop", "ada end", "node record_ready",
		step{"ada", EditRecording{Begins: new(time.Date(2026, 11, 23, 20, 0, 10, 0, time.UTC))}}, step{"node", MarkRecordingReady{Duration: 20, Seq: math.MaxUint64}},
		step{"node", MarkAttendanceReady{}}, step{"node", Forget{User: "bob", DeletedAt: time.Date(2026, 11, 23, 21, 0, 0, 0, time.UTC)}}, "ada erase",
	},
	{
		"ada schedule Tides", step{"ada", SetRepeat{Rule: Weekly, TimeZone: "Europe/Berlin", Seed: "the-seed-of-this-series"}},
		step{"ada", OpenBackstage{}}, step{"ada", CloseBackstage{}}, "ada start",
	},
	{
		"ada create Tides", "node present ada n1", step{"bob", RequestHandoff{Source: "other", Title: "Ebb", Listeners: 12}}, step{"ada", AcceptHandoff{"bob"}},
		step{"ada", DeclineHandoff{User: "bob", Block: true}}, step{"ada", HandOff{To: "p7w2c5n8r3de"}},
	},
	{
		"ada create Tides", step{"ada", Edit{Mode: new(Questions)}}, step{"ada", ShowQuestion{exampleQuestion}}, step{"ada", HideQuestion{}},
		step{"ada", ShowQuestion{exampleQuestion}}, step{"ada", AnswerQuestion{exampleQuestion}}, step{"ada", RemoveQuestion{ID: exampleQuestion.ID}},
		step{"ada", OpenPoll{"Which coast?", []string{"East", "West"}, true}}, step{"node", CountPoll{1, []int{60, 41}}},
		step{"ada", ClosePoll{1, []int{70, 50}}}, step{"ada", HidePoll{}}, step{"ada", RemovePoll{1}},
	},
	{
		"ada create Tides", "bob request", "ada approve bob", step{"ada", Exempt{"bob", true}}, step{"ada", Exempt{"bob", false}},
		step{"ada", StartRaid{}}, step{"ada", Unsilence{"bob"}}, step{"ada", EndRaid{}},
	},
	{"ada create Tides", "ada end", step{"ada", MoveToShow{Show: "show_k3v7q7m2x4abk3v7q7m2x4abcd", ShowName: "Tide Tables"}}},
	{"ada create Tides", step{"ada", AddLanguage{"es"}}, step{"ada", AssignInterpreter{"bob", "es"}}, step{"ada", RemoveLanguage{"es"}}},
}

// playExamples runs exampleScenarios and then the stories, and calls observe before each event is applied.
func playExamples(t *testing.T, observe func(before *State, e Event)) {
	t.Helper()
	scenarios := slices.Clone(exampleScenarios)
	files, _ := filepath.Glob("testdata/*.txt")
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		var lines []any
		for line := range strings.Lines(string(text)) {
			line, _, _ = strings.Cut(line, "#")
			if what, _, ok := strings.Cut(line, "→"); ok {
				lines = append(lines, what)
			}
		}
		scenarios = append(scenarios, lines)
	}
	for _, scenario := range scenarios {
		s := &story{state: New("k3v9q7m2x4ab"), now: time.Date(2026, 11, 23, 20, 0, 0, 0, time.UTC), observe: observe}
		for _, line := range scenario {
			switch line := line.(type) {
			case string:
				if _, err := s.line(strings.Fields(line)); err != nil {
					t.Fatal(err)
				}
			case step:
				s.now = s.now.Add(time.Second)
				s.decide(who(line.actor), line.cmd)
			}
		}
		observe(s.state, Event{Seq: s.state.Seq + 1, At: s.now, Body: EventSettled{}}) // package control writes this event
	}
}

// webhookExamples returns the body of the first webhook of each event type.
func webhookExamples(t *testing.T) map[EventType]string {
	examples := map[EventType]string{}
	playExamples(t, func(before *State, e Event) {
		after := before.Clone()
		after.Apply(e)
		body, err := EncodeWebhook(before, after, e)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []EventType{e.Type(), e.For(after, "").Type} {
			if examples[name] == "" {
				examples[name] = string(body)
			}
		}
	})
	return examples
}

// The reference page lists every event that can follow the end of a room.
func TestEventsAfterTheEnd(t *testing.T) {
	seen := map[EventType]bool{}
	observe := func(before *State, e Event) {
		if before.Phase == Ended {
			seen[e.Type()] = true
		}
	}
	playExamples(t, observe)
	for seed := range uint64(200) {
		d := dice(rand.New(rand.NewPCG(seed, 0)).IntN)
		s := &story{state: New("room"), now: time.Unix(1_700_000_000, 0), observe: observe}
		for i := range 300 {
			if s.now = s.now.Add(time.Duration(d(20)) * time.Second); i == 150 {
				s.decide(Actor{System: true}, End{})
			}
			s.decide(d.command(s.state))
		}
	}
	for _, event := range slices.Sorted(maps.Keys(seen)) {
		if !slices.Contains(afterTheEnd, event) {
			t.Errorf("%s occurred after the end, but is not in afterTheEnd", event)
		}
	}
}
