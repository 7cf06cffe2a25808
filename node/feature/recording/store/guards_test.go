package store

// Each test here fails if one guard of consent, withdrawal or erasure is removed, although others may hide that in ordinary use.

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/control/room"
	"rotunda/node/feature/recording/segment"
)

// renew makes a speaker withdraw and consent again. Only the withdrawal's generation then tells their old audio from new.
func (c *cluster) renew(ssrc rotunda.SSRC) {
	c.withdraw(ssrc)
	c.grantConsent(ssrc)
}

// keepRecording starts a node's recorder. Each call of the result adds a frame of speaker 1, and returns its number.
func (c *cluster) keepRecording(id rotunda.NodeID) (add func() []int) {
	s := c.stores[id]
	c.list(id)
	recorder := s.Recorder(testRoom)
	s.Observe(testRoom, c.log.withdrawn)
	s.eraser.applyObserved()
	return func() []int {
		n := c.frames
		c.frames++
		recorder.Add(time.Now(), segment.Track{SSRC: 1, Epoch: 1}, &segment.Packet{
			Seq: rotunda.Seq(n + 1), Timestamp: uint32(n * rotunda.FrameTicks), Origin: began.UnixMicro() + int64(n)*frameMicros, Payload: payloads()[n],
		})
		return []int{n}
	}
}

func (c *cluster) stopRecording(id rotunda.NodeID) {
	c.stores[id].Stop(testRoom)
	c.stores[id].recorders.write(time.Now(), true)
}

func (c *cluster) cachedFiles(id rotunda.NodeID) []string {
	return names(c.stores[id].disk.dir(testRoom), filePrefix)
}

func TestWithdrawalDuringACopy(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.speak(1, "a")
	kept, b, calls := c.speak(2, "b"), c.stores["b"], 0
	call := b.cfg.Call
	b.cfg.Call = func(ctx context.Context, node rotunda.NodeID, request []byte) ([]byte, error) {
		response, err := call(ctx, node, request)
		if calls++; calls == 2 { // the first call has listed the segments, and this one has fetched them
			c.renew(1)
			b.Compare(ctx)
		}
		return response, err
	}
	b.replicator.copy(t.Context(), testRoom)
	c.stores["a"].Compare(t.Context())
	c.expectHeld(kept)
}

func TestWithdrawnAudioOfAPeerIsNotUsed(t *testing.T) {
	c := newCluster(t, "a", "b")
	c.speak(1, "a")
	kept, b := c.speak(2, "a"), c.stores["b"]
	c.renew(1) // a has not applied it
	c.expect("b", true, kept)
	var files []string
	_, err := (&roomBackup{sv: b.surveyor, id: testRoom, to: func(name string, _ []byte) error { files = append(files, name); return nil }}).write(t.Context())
	if must(t, err); slices.ContainsFunc(files, func(name string) bool { return strings.HasPrefix(name, "1/") }) {
		t.Errorf("the backup has %v, want nothing of speaker 1", files)
	}
	b.replicator.copy(t.Context(), testRoom)
	c.stores["a"].Compare(t.Context())
	c.expectHeld(kept)
}

// The log can tell a node of a withdrawal while its recorder still adds audio under the old consent.
func TestWithdrawalWaitsForTheRecorder(t *testing.T) {
	c := newCluster(t, "a")
	add, a := c.keepRecording("a"), c.stores["a"]
	add()
	c.renew(1)
	a.Compare(t.Context())
	add()
	a.Observe(testRoom, c.log.withdrawn)
	a.eraser.applyObserved()
	kept := add()
	c.stopRecording("a")
	c.expectHeld(kept)
}

func TestErasureDiscardsUnwrittenAudio(t *testing.T) {
	c := newCluster(t, "a")
	add := c.keepRecording("a")
	add()
	c.stores["a"].recorders.write(time.Now(), false)
	c.stores["a"].recorders.write(time.Now().Add(segmentDuration), false)
	add()
	c.log.delete = Erased
	c.stores["a"].Compare(t.Context())
	c.stopRecording("a")
	c.expectHeld()
}

func TestWithdrawalAtTheEndOfABuild(t *testing.T) {
	c := newCluster(t, "a")
	kept, withdraw := c.speak(1, "a"), sync.OnceFunc(func() { c.withdraw(2) })
	c.speak(2, "a")
	c.stores["a"].disk.files.Around = func(step atomicfile.Step, do func() error) error {
		if strings.HasPrefix(filepath.Base(step.Path), tempPrefix) {
			withdraw()
		}
		return do()
	}
	c.expect("a", true, kept)
}

func TestCachedFileFollowsTheLogAtOnce(t *testing.T) {
	for name, change := range map[string]func(*cluster){
		"withdrawn and renewed": func(c *cluster) { c.renew(2) },
		"expired":               func(c *cluster) { delete(c.log.consented, 2) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, "a")
			kept := c.speak(1, "a")
			c.expect("a", true, kept, c.speak(2, "a"))
			before := c.cachedFiles("a")
			change(c)
			c.expect("a", true, kept)
			if c.stores["a"].Compare(t.Context()); slices.Contains(c.cachedFiles("a"), before[0]) {
				t.Errorf("%s is still cached", before[0])
			}
		})
	}
}

func TestWithdrawalDeletesCachedFilesWithoutTheLog(t *testing.T) {
	c := newCluster(t, "a")
	c.expect("a", true, c.speak(1, "a"))
	c.withdraw(1)
	c.log.down = true
	if c.keepRecording("a"); len(c.cachedFiles("a")) > 0 {
		t.Errorf("%v are still cached", c.cachedFiles("a"))
	}
}

func TestExpiredRecordingIsNotServedFromTheCache(t *testing.T) {
	c := newCluster(t, "a")
	c.expect("a", true, c.speak(1, "a"))
	c.stores["a"].cfg.Room = func(context.Context, rotunda.RoomID) (Room, error) {
		r, err := c.room("a")
		r.Expired = true
		return r, err
	}
	c.expect("a", true)
}

// One MP3 file is being encoded at the withdrawal, and another waits in the queue.
func TestWithdrawalDuringAnEncoding(t *testing.T) {
	c := newCluster(t, "a")
	c.speak(1, "a")
	c.speak(2, "a")
	a, old := c.stores["a"], c.fetch("a").etag
	running, proceed := make(chan struct{}), make(chan struct{})
	first := Derivation{Name: "first", Slow: true, Write: func(context.Context, io.Writer, *os.File) error { close(running); <-proceed; return nil }}
	second := Derivation{Name: "second", Slow: true, Write: func(_ context.Context, _ io.Writer, from *os.File) error {
		if etag, _ := Describe(from); etag == old {
			t.Error("a queued job has encoded withdrawn audio")
		}
		return nil
	}}
	must(t, errors.Join(a.Prepare(t.Context(), testRoom, first), a.Prepare(t.Context(), testRoom, second)))
	<-running
	c.withdraw(2)
	a.Compare(t.Context())
	close(proceed)
	first.Write = second.Write
	f, err := a.Derived(t.Context(), testRoom, "", first) // it is built after both jobs
	must(t, err)
	must(t, f.File.Close())
	if a.Compare(t.Context()); slices.ContainsFunc(c.cachedFiles("a"), func(name string) bool { return strings.Contains(name, old) }) {
		t.Errorf("one of %v has withdrawn audio", c.cachedFiles("a"))
	}
}

// inBucket returns the speakers who have audio in the bucket.
func (c *cluster) inBucket() (speakers []rotunda.SSRC) {
	_, err := c.bucket.Delete(c.Context(), "", func(key string) bool { // lists all versions and deletes none
		if o, ok := parseObject(key); ok {
			speakers = append(speakers, o.SSRC)
		}
		return false
	})
	must(c.T, err)
	return speakers
}

func newClusterWithBucket(t *testing.T, nodes ...rotunda.NodeID) *cluster {
	c := newCluster(t, nodes...)
	c.useBucket(fakeBucket(t, false))
	return c
}

func TestWithdrawnAudioInTheBucketIsNotUsed(t *testing.T) {
	c := newClusterWithBucket(t, "a", "b")
	c.speak(1, "a")
	kept := c.speak(2, "a")
	c.maintain("a")
	c.partitioned["a"] = true
	c.renew(1)
	c.expect("b", true, kept)
}

func TestWithdrawnAudioIsNotUploaded(t *testing.T) {
	c := newClusterWithBucket(t, "a")
	a := c.stores["a"]
	c.speak(1, "a")
	c.keepRecording("a")
	c.renew(1) // the recorder has not seen it
	if must(t, a.uploader.upload(t.Context(), time.Now().Add(uploadAfter))); len(c.inBucket()) > 0 {
		t.Error("withdrawn audio was uploaded during the recording")
	}
	c.stopRecording("a")
	must(t, a.uploader.upload(t.Context(), time.Now()))
	c.expectHeld()
}

// A receipt would list the withdrawn segment under the speaker's new consent.
func TestWithdrawalDuringAnUpload(t *testing.T) {
	c := newCluster(t, "a")
	h, path := fakeBucket(t, false)
	withdraw := sync.OnceFunc(func() { c.renew(1); c.speak(1, "a") })
	c.useBucket(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".voice") {
			withdraw()
		}
		h.ServeHTTP(w, r)
	}), path)
	c.speak(1, "a")
	must(t, c.stores["a"].uploader.upload(t.Context(), time.Now()))
	if segments, err := c.stores["a"].disk.scan(testRoom); err != nil || len(segments) != 1 || !segments[0].needsUpload() {
		t.Errorf("got the segments %+v and %v, want only the new one", segments, err)
	}
}

// The disk is full, so audio waits in memory for the bucket.
func TestWithdrawalReachesAudioThatBypassesTheDisk(t *testing.T) {
	for _, observed := range []bool{true, false} {
		c := newClusterWithBucket(t, "a")
		a, add := c.stores["a"], c.keepRecording("a")
		c.maintain("a")
		a.disk.diskSpace = func(string) (free, total int64) { return 0, 1 << 40 }
		a.freeSpace(time.Now())
		add()
		a.recorders.write(time.Now().Add(overflowDuration), false)
		if c.renew(1); observed {
			a.Observe(testRoom, c.log.withdrawn)
			a.eraser.applyObserved()
		}
		must(t, errors.Join(a.uploader.sweepRoom(t.Context(), testRoom, nil), a.uploader.upload(t.Context(), time.Now())))
		if uploaded := len(c.inBucket()) > 0; uploaded == observed {
			t.Errorf("with a recorder that knows of the withdrawal: %t, audio was uploaded: %t", observed, uploaded)
		}
		must(t, a.uploader.sweepRoom(t.Context(), testRoom, nil))
		c.expectHeld()
	}
}

// Earlier releases stored premixes without the names of their speakers.
func TestAnyWithdrawalExcludesAnUnlabeledPremix(t *testing.T) {
	premix := segmentInfo{SSRC: premixSSRC, Begun: began.UnixMicro()}
	if withdrawn := (state{Withdrawn: times{7: began.Add(time.Hour).UnixMicro()}}); !withdrawn.excludes(premix, state{}) {
		t.Error("the premix stays valid")
	}
}

// The audio of an expired consent is hidden, but is still stored.
func TestExpiredConsentHidesItsInterpretation(t *testing.T) {
	c := newCluster(t, "a")
	c.grantConsent(9)
	c.perform("a", utterance{1, "", 450, 0, 3}, utterance{9, "es", 1000, 0, 1}, utterance{2, "", 700, 1, 2}, utterance{9, "es", 1300, 1, 2})
	c.end()
	delete(c.log.consented, 2)
	c.expectTrack("a", 9, 1000)
	delete(c.log.consented, 9)
	if index, _ := c.expectTones("a", "", 450); len(index.Languages) > 0 {
		t.Errorf("the index offers %v", index.Languages)
	}
}

func TestUploadsNeedTheCurrentConsent(t *testing.T) {
	s, recorder := room.New(testRoom), newCluster(t, "a").stores["a"].Recorder(testRoom)
	from := time.Now().Add(-time.Hour)
	mayUpload := func(bodies ...room.Body) bool {
		for _, body := range bodies {
			s.Apply(room.Event{At: began.Add(time.Duration(s.Seq) * time.Second), Body: body})
		}
		recorder.SetAudible(func(t time.Time) time.Time { return t }, from, s)
		return recorder.coverage[1] != nil
	}
	if mayUpload(room.EventCreated{User: "ada", Role: rotunda.Host, SSRC: 1}, room.EventRecording{},
		room.EventPublished{User: "ada", Epoch: 1}, room.EventUnmuted{User: "ada"}, room.EventRecordAgreed{User: "ada", Count: room.ConsentToBackfill - 1}) {
		t.Error("a consent whose text does not mention uploads allows them")
	}
	if !mayUpload(room.EventRecordAgreed{User: "ada", Count: room.ConsentToBackfill}) {
		t.Error("a consent does not allow uploads")
	}
	// The recorder sees a withdrawal and a new consent together. What was spoken before them must not be uploaded.
	now := time.Now()
	recorder.coverage[1].arrive(probedPacket{now.Add(-time.Minute).UnixMicro(), 1, 1})
	recorder.coverage[1].arrive(probedPacket{now.Add(-10 * time.Second).UnixMicro(), 1, 2500})
	upload := func(age time.Duration) int {
		return recorder.backfill(now, backfillRequest{1, []UploadedPacket{{At: now.Add(-age).UnixMilli(), Data: payloads()[0]}}}).Stored
	}
	if upload(40*time.Second) != 1 {
		t.Fatal("audio that did not arrive live is refused before the withdrawal")
	}
	from = now
	if !mayUpload(room.EventRecordRefused{User: "ada"}, room.EventRecordAgreed{User: "ada", Count: room.ConsentToBackfill}) {
		t.Error("a new consent does not allow uploads")
	}
	if upload(30*time.Second) != 0 {
		t.Error("audio from before a withdrawal is stored under the next consent")
	}
	if mayUpload(room.EventRecordRefused{User: "ada"}) {
		t.Error("uploads are allowed after a withdrawal")
	}
}
