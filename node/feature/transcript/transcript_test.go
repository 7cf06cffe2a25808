package transcript

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/room"
)

const testKeep = 3 * time.Hour

// fixture is two nodes that share a log, and a room that Ada hosts. It runs in virtual time.
type fixture struct {
	eventlog.MemoryTable
	t         *testing.T
	nodes     []*Service
	room      rotunda.RoomID
	down      atomic.Bool // updates fail
	updates   atomic.Int64
	logSize   atomic.Int64 // of a quota of 100
	forgotten sync.Map
}

func (f *fixture) Update(ctx context.Context, u eventlog.Update) error {
	if f.down.Load() {
		return eventlog.ErrUnavailable
	}
	f.updates.Add(1)
	return f.MemoryTable.Update(ctx, u)
}

func start(t *testing.T) *fixture {
	f, log := &fixture{t: t}, new(eventlog.Memory)
	for _, id := range []rotunda.NodeID{"n1", "n2"} {
		var s *Service
		rooms := control.New(control.Config{Log: log, Node: id, PruneRows: func(ctx context.Context, state *room.State) error { return s.Prune(ctx, state) }})
		s = New(Config{
			Horizon: func() expiry.Horizon {
				return expiry.Horizon{Time: time.Now().Add(-time.Hour), Replays: room.Retention{Period: testKeep}}
			},
			Rooms: rooms, Table: func(rotunda.RoomID) eventlog.Table { return f }, Keep: room.Retention{Period: testKeep},
			Space: func() eventlog.Space { return eventlog.Space{Used: f.logSize.Load(), Quota: 100} },
			Forgotten: func(u rotunda.UserID) (at, latest time.Time) {
				v, _ := f.forgotten.Load(u)
				at, _ = v.(time.Time)
				return at, at
			},
		})
		var running sync.WaitGroup
		running.Go(func() { _ = rooms.Run(t.Context()) })
		running.Go(func() { _ = s.Run(t.Context()) })
		t.Cleanup(running.Wait)
		f.nodes = append(f.nodes, s)
	}
	time.Sleep(time.Second)
	var err error
	if f.room, _, err = f.nodes[0].cfg.Rooms.Create(t.Context(), room.Actor{User: "ada"}, room.Create{Title: "Tides"}); err != nil {
		t.Fatal(err)
	}
	f.do("", room.AddCaptionLanguage{Language: "en"})
	return f
}

// record starts recording with the consent of Ada and Bob.
func record(t *testing.T) *fixture {
	f := start(t)
	f.do("ada", room.Record{})
	f.consent("bob")
	return f
}

func (f *fixture) consent(u rotunda.UserID) {
	f.t.Helper()
	if _, err := f.nodes[1].cfg.Rooms.Do(f.t.Context(), f.room, room.Actor{User: u, Role: rotunda.Speaker}, room.GiveConsent{}); err != nil {
		f.t.Fatal(err)
	}
	time.Sleep(10 * time.Millisecond)
}

func (f *fixture) do(u rotunda.UserID, cmd room.Command) {
	f.t.Helper()
	if _, err := f.nodes[1].cfg.Rooms.Do(f.t.Context(), f.room, room.Actor{User: u, System: u == ""}, cmd); err != nil {
		f.t.Fatal(err)
	}
	time.Sleep(10 * time.Millisecond)
}

func (f *fixture) state() *room.State {
	f.t.Helper()
	s, err := f.nodes[0].cfg.Rooms.Get(f.t.Context(), f.room)
	if err != nil {
		f.t.Fatal(err)
	}
	return s
}

func lineNow(id, text string, speaker rotunda.UserID) Line {
	now := time.Now().UnixMilli()
	return Line{ID: id, Language: "en", Speaker: speaker, Text: text, Start: now, End: now}
}

// say adds a line whose ID is its text. The first user is the speaker.
func (f *fixture) say(text string, users ...rotunda.UserID) {
	f.nodes[0].Add(f.state(), lineNow(text, text, users[0]), users[1:])
	time.Sleep(10 * time.Millisecond)
}

func (f *fixture) read() Transcript {
	f.t.Helper()
	t, err := f.nodes[1].Read(f.t.Context(), f.room)
	if err != nil {
		f.t.Fatal(err)
	}
	return t
}

func (f *fixture) want(texts ...string) {
	f.t.Helper()
	var got []string
	for _, l := range f.read().Lines {
		got = append(got, l.Text)
	}
	if !slices.Equal(got, texts) {
		f.t.Fatalf("lines = %q, want %q", got, texts)
	}
}

func (f *fixture) stored() string {
	rows, _ := f.Scan(f.t.Context(), "", "", eventlog.ScanMax)
	var all strings.Builder
	for _, r := range rows {
		all.Write(r.Value)
	}
	return all.String()
}

func (f *fixture) wantDeleted(text string) {
	f.t.Helper()
	if s := f.stored(); strings.Contains(s, `"text":"`+text) {
		f.t.Fatalf("the table still has %q: %s", text, s)
	}
}

func waitForSave() { time.Sleep(saveEvery + 2*tickEvery) }

func TestOnlyRecordedAndConsentedLinesAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.say("secret: before the recording", "ada")
		f.do("ada", room.Record{})
		f.say("one", "ada")
		f.say("secret: no consent", "bob")
		f.say("secret: overheard", "ada", "bob")
		early := lineNow("early", "secret: began before the consent", "bob")
		time.Sleep(time.Second)
		f.consent("bob")
		f.nodes[0].Add(f.state(), early, nil)
		f.say("two", "ada", "bob")
		f.do("ada", room.StopRecording{})
		f.say("secret: during a break", "ada")
		waitForSave()
		f.want("one", "two")
		f.wantDeleted("secret")
	})
}

func TestWithdrawal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		f.say("one", "ada")
		f.say("secret", "bob")
		f.say("secret, overheard", "ada", "bob")
		waitForSave()
		f.want("one", "secret", "secret, overheard")
		f.down.Store(true)
		f.say("secret, unsaved", "bob")
		f.do("bob", room.WithdrawConsent{})
		f.want("one")
		f.consent("bob")
		f.say("again", "bob")
		f.want("one")
		f.down.Store(false)
		waitForSave()
		f.want("one", "again")
		f.wantDeleted("secret")

		f.do("ada", room.End{})
		time.Sleep(10 * time.Minute)
		f.do("bob", room.WithdrawConsent{})
		f.want("one")
		time.Sleep(time.Minute)
		f.wantDeleted("again")
	})
}

func TestReattributedLineFollowsItsNewSpeaker(t *testing.T) {
	for name, reattribute := range map[string]func(*fixture){
		"refused": func(f *fixture) { f.say("secret", "cyd") },
		"withdrawn": func(f *fixture) {
			f.say("secret", "bob")
			waitForSave()
			f.do("bob", room.WithdrawConsent{})
		},
		"withdrawn before it is saved": func(f *fixture) {
			f.down.Store(true)
			f.say("secret", "bob")
			f.do("bob", room.WithdrawConsent{})
			f.down.Store(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := record(t)
				f.say("one", "ada")
				f.say("secret", "ada")
				waitForSave()
				reattribute(f)
				waitForSave()
				f.want("one")
				f.do("ada", room.End{})
				waitForSave()
				f.want("one")
				f.wantDeleted("secret")
			})
		})
	}
}

func TestEstimatedTimesAllowForLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		say := func(text string, speaker rotunda.UserID) {
			l := lineNow(text, text, speaker)
			l.Estimated = true
			f.nodes[0].Add(f.state(), l, nil)
		}
		f.do("ada", room.Record{})
		time.Sleep(5 * time.Second)
		say("before the recording", "")
		time.Sleep(6 * time.Second)
		f.consent("bob")
		say("one", "ada")
		time.Sleep(5 * time.Second)
		say("before the consent", "bob")
		time.Sleep(6 * time.Second)
		say("two", "bob")
		waitForSave()
		f.want("one", "two")
	})
}

func TestNearlyFullLogTruncates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		f.say("one", "ada")
		waitForSave()
		f.logSize.Store(spacePercentMax + 1)
		f.say("two", "ada")
		waitForSave()
		f.want("one")
		if !f.read().Truncated {
			t.Error("the transcript is not marked as truncated")
		}
	})
}

func TestPruneSkipsRoomsWithoutCaptions(t *testing.T) {
	opened := 0
	s := New(Config{Table: func(rotunda.RoomID) eventlog.Table { opened++; return new(eventlog.MemoryTable) }})
	state := room.New("k3v9q7m2x4ab")
	state.Recording.DeletedAt = time.Now()
	if err := s.Prune(t.Context(), state); err != nil || opened != 0 {
		t.Errorf("Prune = %v and opened the table %d times, want nil and 0", err, opened)
	}
}

func TestDeletedProfile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		f.say("one", "ada")
		f.say("secret", "bob")
		waitForSave()
		f.forgotten.Store(rotunda.UserID("bob"), time.Now())
		f.want("one")
		waitForSave()
		f.wantDeleted("secret")
	})
}

func TestTranscriptIsDeletedWithTheRecording(t *testing.T) {
	for name, remove := range map[string]func(*fixture){
		"deleted": func(f *fixture) { f.do("ada", room.DeleteRecording{}) },
		"erased":  func(f *fixture) { f.do("", room.Erase{}) },
		"expired": func(*fixture) { time.Sleep(testKeep + 7*time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := record(t)
				f.say("one", "ada")
				f.do("ada", room.End{})
				time.Sleep(2 * tickEvery)
				f.want("one")
				remove(f)
				f.want()
				time.Sleep(2 * time.Minute)
				if s := f.stored(); s != "" {
					t.Errorf("the table still has %s", s)
				}
			})
		})
	}
}

func TestReplacementAndCorrection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		for _, text := range []string{"one", "two", "secret", "removed"} {
			f.say(text, "ada")
		}
		waitForSave()
		f.nodes[1].Add(f.state(), lineNow("two", "second", "ada"), nil)
		f.nodes[1].Add(f.state(), lineNow("removed", "", "cyd"), nil)
		waitForSave()
		f.want("one", "secret", "second")
		s, ctx := f.nodes[0], t.Context()
		if err := errors.Join(s.Correct(ctx, f.state(), "one", "first"), s.Correct(ctx, f.state(), "secret", "")); err != nil {
			t.Fatal(err)
		}
		f.want("first", "second")
		f.wantDeleted("secret")
		if err := s.Correct(ctx, f.state(), "secret", "back"); !errors.Is(err, ErrUnknownLine) {
			t.Errorf("Correct of a deleted line: %v, want ErrUnknownLine", err)
		}
		if got, err := s.Languages(ctx, f.state()); err != nil || !slices.Equal(got, []string{"en"}) {
			t.Errorf("Languages = %q, %v; want en", got, err)
		}
	})
}

func TestTwoWritersReachTheSizeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		state, text := f.state(), strings.Repeat("😀", 500)
		for i := range 2200 {
			f.nodes[i%2].Add(state, lineNow(fmt.Sprintf("%04d", i), text, "ada"), nil)
		}
		time.Sleep(time.Hour / 4)
		got := f.read()
		if want := SizeMax / got.Lines[0].size(); !got.Truncated || len(got.Lines) != want {
			t.Errorf("%d lines, truncated = %v; want %d and true", len(got.Lines), got.Truncated, want)
		}
	})
}

func TestLinesAreSavedInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		for i := range 600 { // 6 s
			f.say(fmt.Sprint(i), "ada")
		}
		waitForSave()
		if lines, updates := len(f.read().Lines), f.updates.Load(); lines != 600 || updates > 10 {
			t.Errorf("%d lines in %d updates, want 600 in at most 10", lines, updates)
		}
	})
}

func TestFormats(t *testing.T) {
	line := func(start, end int64, text string) Line {
		return Line{Speaker: "ada", Text: text, Start: start, End: end}
	}
	timeline := Timeline{
		Length: 2 * time.Hour, Begins: time.UnixMilli(10_000), Ends: time.UnixMilli(7_211_000),
		Position: func(at time.Time) time.Duration { return max(0, at.Sub(time.UnixMilli(10_000))) },
	}
	cues := timeline.Cues([]Line{
		line(5000, 11_000, "trimmed"), line(9000, 12_500, "<b>a</b> --> &\n\nb"), {Text: "[music]", Machine: true, Start: 3_671_007, End: 3_671_007},
		line(7_210_500, 7_210_900, "late"), line(7_210_900, 7_215_000, "trimmed"),
	}, func(u rotunda.UserID) string { return map[rotunda.UserID]string{"ada": "A>da"}[u] })
	vtt := "WEBVTT\n\nNOTE " + machineNote + "\n\n00:00:00.000 --> 00:00:02.500\n<v A＞da>&lt;b&gt;a&lt;/b&gt; --&gt; &amp;  b</v>\n\n" +
		"01:01:01.007 --> 01:01:03.007\n[music]\n\n01:59:59.800 --> 02:00:00.000\n<v A＞da>late</v>\n\n"
	if got := string(WebVTT(cues)); got != vtt {
		t.Errorf("WebVTT = %q, want %q", got, vtt)
	}
	text := machineNote + "\n\n[00:00:00] A>da: <b>a</b> --> &  b\n[01:01:01] [music]\n[01:59:59] A>da: late\n"
	if got := string(Text(cues)); got != text {
		t.Errorf("Text = %q, want %q", got, text)
	}
}

func TestInterpretersLinesAreNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := record(t).state().Clone()
		s.Interpretation.Interpreters = map[rotunda.UserID]string{"bob": "es"}
		for speaker, want := range map[rotunda.UserID]string{"ada": "Hola.", "bob": ""} {
			if got, _ := admit(s, lineNow("1", "Hola.", speaker), nil); got.Text != want {
				t.Errorf("stored text of %s = %q, want %q", speaker, got.Text, want)
			}
		}
	})
}

// The log is lost, and the room's home saves more lines before the backup is restored. They must not take the keys of the
// backup's pages.
func TestLinesAfterALostLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := record(t)
		f.say("before", "ada")
		time.Sleep(2 * saveEvery)
		backup, err := f.Scan(t.Context(), "", "", eventlog.ScanMax)
		var loss eventlog.Update
		for _, row := range backup {
			loss.Delete = append(loss.Delete, row.Key)
		}
		if err := errors.Join(err, f.Update(t.Context(), loss)); err != nil {
			t.Fatal(err)
		}
		f.say("between", "ada")
		time.Sleep(2 * saveEvery)
		for _, row := range backup {
			err := f.Update(t.Context(), eventlog.Update{If: []eventlog.Row{{Key: row.Key}}, Put: []eventlog.Row{row}})
			if err != nil && row.Key != headKey {
				t.Errorf("restore %s: %v", row.Key, err)
			}
		}
		f.say("after", "ada")
		time.Sleep(2 * saveEvery)
		f.want("before", "between", "after")
	})
}
