package recording

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/apitest"
	"rotunda/control/eventlog"
	"rotunda/control/expiry"
	"rotunda/control/room"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/feature/recording/store"
	"rotunda/node/internal/tasks"
	"rotunda/node/rooms/desired"
)

// loggedNode is a store that follows a control log, as the feature assembles it.
type loggedNode struct {
	t         *testing.T
	log       logView
	store     *store.Store
	forgotten sync.Map // when each user deleted their profile
}

func startLoggedNode(t *testing.T, events *eventlog.Memory, dir string) *loggedNode {
	t.Helper()
	n, logger := &loggedNode{t: t}, slog.New(slog.DiscardHandler)
	c, _ := apitest.Start(t, control.Config{Log: eventlog.RoomsOnly(events), Node: "n1"}, events)
	n.log = logView{node: "n1", control: c, keep: room.Retention{Period: time.Hour}, now: time.Now, tasks: tasks.New(), logger: logger}
	n.log.horizon = func() expiry.Horizon {
		return expiry.Horizon{Time: time.Now().Add(-time.Minute), Replays: n.log.keep}
	}
	n.log.forgotten = func(u rotunda.UserID) (at, latest time.Time) {
		n.forgotten.Range(func(user, when any) bool {
			if latest = when.(time.Time); user == u {
				at = latest
			}
			return true
		})
		return at, latest
	}
	var err error
	n.store, err = store.New(store.Config{
		Node: "n1", Dir: dir, Max: 1 << 30, Codecs: opus.Codecs(), Logger: logger, Used: func(int64) {},
		Version: n.log.version, Room: n.log.room, RestoreWithdrawal: n.log.restoreWithdrawal, Copied: n.log.addCopy,
		Failed:      func(_ rotunda.RoomID, err error) { t.Error(err) },
		Peers:       func(rotunda.RoomID, store.Room) []rotunda.NodeID { return nil },
		Replacement: func(rotunda.RoomID, store.Room) rotunda.NodeID { return "" },
	})
	must(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running errgroup.Group
	running.Go(func() error { return n.store.Run(ctx) })
	running.Go(func() error { return n.log.tasks.Run(ctx) })
	t.Cleanup(func() { cancel(); must(t, running.Wait()) })
	return n
}

func (n *loggedNode) do(id rotunda.RoomID, u rotunda.UserID, cmd room.Command) *room.State {
	n.t.Helper()
	s, err := n.log.control.Do(n.t.Context(), id, room.Actor{User: u, Name: string(u)}, cmd)
	must(n.t, err)
	synctest.Wait()
	return s
}

var pitches = map[rotunda.UserID]float64{"ada": 440, "bob": 700, "cyd": 960}

// record records three seconds in which Ada, Bob and Cyd speak. Ada is the host, and one other speaker consents.
func (n *loggedNode) record(consenting rotunda.UserID) rotunda.RoomID {
	n.t.Helper()
	id, _, err := n.log.control.Create(n.t.Context(), room.Actor{User: "ada", Name: "Ada"}, room.Create{Title: "Recorded", Node: "n1"})
	must(n.t, err)
	for _, u := range []rotunda.UserID{"bob", "cyd"} {
		n.do(id, "ada", room.Invite{User: u})
		n.do(id, u, room.Accept{})
	}
	n.do(id, "ada", room.Record{})
	s := n.do(id, consenting, room.GiveConsent{})
	live := liveRecorder{store: n.store, now: time.Now}
	sink := live.Record(func(now time.Time) time.Time { return now }, s)
	live.Observe(s)
	var speakers sync.WaitGroup
	for u, hertz := range pitches {
		enc, err := opus.NewEncoder(opus.EncoderConfig{})
		must(n.t, err)
		speakers.Go(func() {
			tone, samples, packet := pcm.Tone{Hertz: hertz, Amplitude: 0.3}, make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
			from := &desired.Pull{SSRC: s.SSRC(u), Stream: rotunda.StreamID{Room: id, Epoch: 1}}
			for i := range 150 {
				time.Sleep(rotunda.FrameDuration)
				tone.Fill(samples)
				size, _ := enc.Encode(samples, packet) // after an error, the tone is missing from the recording
				now := time.Now()
				sink(now, from, &rotunda.Frame{
					Seq: rotunda.Seq(i), Timestamp: uint32(i) * rotunda.FrameTicks, Origin: now.UnixMicro(), Level: pcm.Level(samples), Payload: packet[:size],
				}, true)
			}
		})
	}
	speakers.Wait()
	if kept, _ := n.log.room(n.t.Context(), id); !kept.Premix {
		n.t.Error("the home of a live room does not premix")
	}
	n.do(id, "ada", room.End{})
	live.Stop(id)
	time.Sleep(time.Second)
	if kept, _ := n.log.room(n.t.Context(), id); kept.Premix {
		n.t.Error("an ended room is premixed")
	}
	return id
}

// wantSpeakers checks whose tones are in a room's recording.
func (n *loggedNode) wantSpeakers(id rotunda.RoomID, want ...rotunda.UserID) {
	n.t.Helper()
	n.store.Compare(n.t.Context())
	var got []rotunda.UserID
	if f, err := n.store.File(n.t.Context(), id, ""); !errors.Is(err, store.ErrNone) {
		must(n.t, err)
		defer f.Close()
		audio, err := opus.DecodeFile(f, 60*pcm.Rate)
		must(n.t, err)
		for _, u := range slices.Sorted(maps.Keys(pitches)) {
			if pcm.ToneAmplitude(audio[pcm.Rate:pcm.Rate*11/10], pitches[u]) > .1 {
				got = append(got, u)
			}
		}
	}
	if !slices.Equal(got, want) {
		n.t.Errorf("the recording has %v, want %v", got, want)
	}
}

// wantConsents checks whose consent is in a room's log.
func (n *loggedNode) wantConsents(id rotunda.RoomID, want ...rotunda.UserID) {
	n.t.Helper()
	synctest.Wait()
	s, err := n.log.control.Get(n.t.Context(), id)
	must(n.t, err)
	if got := slices.Sorted(maps.Keys(s.Consents())); !slices.Equal(got, want) {
		n.t.Errorf("the log has the consent of %v, want %v", got, want)
	}
}

// Only users who consent are recorded. A withdrawal or the deletion of a profile removes the user's audio from disk.
func TestRecordingFollowsConsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startLoggedNode(t, new(eventlog.Memory), dir)
		id := n.record("cyd")
		n.wantSpeakers(id, "ada", "cyd")
		n.do(id, "cyd", room.WithdrawConsent{})
		n.wantSpeakers(id, "ada")
		n.forgotten.Store(rotunda.UserID("ada"), time.Now())
		n.wantSpeakers(id)
		n.wantConsents(id)
		n.do(id, "ada", room.Erase{})
		n.wantSpeakers(id)
		if left, _ := os.ReadDir(filepath.Join(dir, string(id))); len(left) > 0 {
			t.Errorf("files %v remain after the room was erased", left)
		}
	})
}

// Audio that must not be recorded never reaches the disk, where a later consent would make it playable.
func TestOnlyPermittedFramesAreStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := startLoggedNode(t, new(eventlog.Memory), dir)
		id := n.record("cyd")
		s, err := n.log.control.Get(t.Context(), id)
		must(t, err)
		stores := func(id rotunda.RoomID, u rotunda.UserID) bool {
			_, err := os.Stat(filepath.Join(dir, string(id), fmt.Sprint(uint32(s.SSRC(u)))))
			return err == nil
		}
		if stores(id, "bob") || !stores(id, "cyd") {
			t.Errorf("the disk has Bob: %t, and Cyd: %t; only Cyd has consented", stores(id, "bob"), stores(id, "cyd"))
		}
		n.do(id, "ada", room.DeleteRecording{})
		if n.wantSpeakers(id); stores(id, "cyd") {
			t.Error("the disk has audio of a deleted recording")
		}

		id, _, err = n.log.control.Create(t.Context(), room.Actor{User: "ada", Name: "Ada"}, room.Create{Title: "Recorded", Node: "n1"})
		must(t, err)
		live, same := liveRecorder{store: n.store, now: time.Now}, func(now time.Time) time.Time { return now }
		n.do(id, "ada", room.Invite{User: "bob"})
		n.do(id, "bob", room.Accept{})
		live.Record(same, n.do(id, "ada", room.Record{}))
		s = n.do(id, "bob", room.GiveConsent{})
		sink := live.Record(same, s)
		send := func(age time.Duration, storable bool) bool {
			from := &desired.Pull{SSRC: s.SSRC("bob"), Stream: rotunda.StreamID{Room: id, Epoch: 1}}
			sink(time.Now(), from, &rotunda.Frame{Seq: 1, Origin: time.Now().Add(-age).UnixMicro(), Payload: opus.Silence()}, storable)
			time.Sleep(time.Second)
			return stores(id, "bob")
		}
		if delayed, muted, allowed := send(time.Second, true), send(0, false), send(0, true); delayed || muted || !allowed {
			t.Errorf("the disk has a frame from before the consent: %t, a muted one: %t, and a permitted one: %t", delayed, muted, allowed)
		}
	})
}

// Bob withdraws his consent, and then the log is restored from a backup that still has it. The node writes the
// withdrawal again.
func TestWithdrawalSurvivesLogRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, events, backup := t.TempDir(), new(eventlog.Memory), new(eventlog.Memory)
		before := startLoggedNode(t, events, dir)
		id := before.record("bob")
		copyRoom(t, backup, events, id)
		before.do(id, "bob", room.WithdrawConsent{})
		before.wantSpeakers(id, "ada")

		after := startLoggedNode(t, backup, dir)
		after.wantSpeakers(id, "ada")
		after.wantConsents(id, "ada")
		original, err1 := before.log.room(t.Context(), id)
		repeated, err2 := after.log.room(t.Context(), id)
		must(t, errors.Join(err1, err2))
		sameTime := func(a, b time.Time) bool { return a.UnixMicro() == b.UnixMicro() }
		if len(original.Withdrawn) != 1 || !maps.EqualFunc(repeated.Withdrawn, original.Withdrawn, sameTime) {
			t.Errorf("the withdrawal has the time %v, want its original time %v", repeated.Withdrawn, original.Withdrawn)
		}
	})
}

// copyRoom restores a room's log as it is now.
func copyRoom(t *testing.T, to, from *eventlog.Memory, id rotunda.RoomID) {
	t.Helper()
	var after eventlog.Position
	for {
		entries, end, err := from.Read(t.Context(), id, after, eventlog.ReadMax)
		must(t, err)
		if len(entries) == 0 {
			return
		}
		for _, e := range entries {
			after, err = to.Append(t.Context(), id, eventlog.Batch{After: after, Records: []eventlog.Record{e.Record}})
			must(t, err)
		}
		if after == end {
			return
		}
	}
}
