package audio_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// uploadTone uploads a tone for a period, and returns how much of it the node has stored.
func uploadTone(t *testing.T, u *meshtest.User, id rotunda.RoomID, hertz int, from, until time.Time) (stored time.Duration) {
	t.Helper()
	type packet struct {
		At    int64  `json:"at"`
		Level uint8  `json:"level"`
		Data  []byte `json:"data"`
	}
	tone, level, err := meshtest.EncodeTone(hertz)
	noError(t, err)
	var packets []packet
	for at := from; at.Before(until); at = at.Add(rotunda.FrameDuration) {
		packets = append(packets, packet{at.UnixMilli(), level, tone[len(packets)%len(tone)]})
	}
	for batch := range slices.Chunk(packets, 200) {
		var answer struct{ Stored int }
		noError(t, u.Call(t.Context(), "POST", api.RoomPath(id, "/recording/backfill"), map[string]any{"packets": batch}, &answer))
		stored += time.Duration(answer.Stored) * rotunda.FrameDuration
	}
	return stored
}

// toneLength returns for how long a file has a tone.
func toneLength(t *testing.T, file string, hertz int) (length time.Duration) {
	t.Helper()
	audio, err := opus.DecodeFile(strings.NewReader(file), 300*pcm.Rate)
	noError(t, err)
	for window := range slices.Chunk(audio, pcm.Rate/10) {
		if pcm.ToneAmplitude(window, float64(hertz)) > 0.012 {
			length += 100 * time.Millisecond
		}
	}
	return length
}

// A speaker uploads more than they may. The recording gets only the part of the outage before the host muted them.
func TestBackfillEndsAtTheMute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "eu-west")
		ada, bob := m.Node("us-east").Guest("ada"), m.Node("eu-west").Guest("bob")
		id := ada.CreateRoom()
		bob.JoinStage(id, ada)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		bob.At(m.Node("us-east")).Expect(http.StatusForbidden, "POST", api.RoomPath(id, "/recording/backfill"), "{}")
		bob.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/agreement"), "")
		ada.OpenMicrophone(id)
		bob.Speak(id, 440)
		live := ada.Meter(id)
		time.Sleep(10 * time.Second)

		lost := time.Now()
		bob.Uplink().Interrupt(8 * time.Second)
		time.Sleep(5 * time.Second)
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/participants/"+string(bob.User)+"/mute"), "")
		time.Sleep(3 * time.Second)
		time.Sleep(3 * time.Second)
		live.Reset()

		stored := uploadTone(t, bob, id, 1000, lost.Add(-5*time.Second), time.Now())
		if stored < 4200*time.Millisecond || stored > 5*time.Second {
			t.Errorf("%v were stored, want nearly the 5 s between the outage and the mute", stored)
		}
		if again := uploadTone(t, bob, id, 1000, lost, time.Now()); again != 0 {
			t.Errorf("%v were stored twice", again)
		}
		if n := live.Packets(ada.View(id).Participants[bob.User].SSRC); n > 0 {
			t.Errorf("%d uploaded packets were played live", n)
		}
		ada.EndRoom(id)
		time.Sleep(10 * time.Second)
		if got := toneLength(t, ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/recording.opus"), ""), 1000); (got - stored).Abs() > 200*time.Millisecond {
			t.Errorf("the recording has %v of the upload, want %v", got, stored)
		}
	})
}

// A withdrawal also covers an outage from before it, even if the speaker consents again.
func TestBackfillRespectsWithdrawals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east")
		ada := m.Node("us-east").Guest("ada")
		id := ada.CreateRoom()
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		ada.Speak(id, 440)
		time.Sleep(5 * time.Second)
		lost := time.Now()
		ada.Uplink().Interrupt(6 * time.Second)
		time.Sleep(6 * time.Second)
		time.Sleep(3 * time.Second)
		if stored := uploadTone(t, ada, id, 1000, lost, lost.Add(2*time.Second)); stored < 1500*time.Millisecond {
			t.Fatalf("%v were stored, want 2 s", stored)
		}
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/recording/agreement"), "")
		ada.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/agreement"), "")
		time.Sleep(5 * time.Second)
		if stored := uploadTone(t, ada, id, 1000, lost, time.Now()); stored != 0 {
			t.Errorf("%v from before the withdrawal were stored", stored)
		}
		ada.EndRoom(id)
		time.Sleep(10 * time.Second)
		if got := toneLength(t, ada.Expect(http.StatusOK, "GET", api.RoomPath(id, "/recording.opus"), ""), 1000); got > 0 {
			t.Errorf("the recording has %v of withdrawn audio", got)
		}
	})
}

// afterOutage returns a recorded room in which the speaker Bob has lost six seconds from the returned time on.
func afterOutage(t *testing.T) (ada, bob *meshtest.User, id rotunda.RoomID, lost time.Time) {
	m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "eu-west")
	ada, bob = m.Node("us-east").Guest("ada"), m.Node("eu-west").Guest("bob")
	id = ada.CreateRoom()
	bob.JoinStage(id, ada)
	ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
	bob.Expect(http.StatusOK, "PUT", api.RoomPath(id, "/recording/agreement"), "")
	bob.Speak(id, 440)
	time.Sleep(5 * time.Second)
	lost = time.Now()
	bob.Uplink().Interrupt(6 * time.Second)
	time.Sleep(9 * time.Second)
	return ada, bob, id, lost
}

func TestBackfillEndsWithARemoval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada, bob, id, lost := afterOutage(t)
		ada.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+bob.ID()), "")
		time.Sleep(time.Second)
		bob.Expect(http.StatusForbidden, "POST", api.RoomPath(id, "/recording/backfill"), "{}")
		bob.JoinStage(id, ada)
		time.Sleep(time.Second)
		if stored := uploadTone(t, bob, id, 1000, lost, time.Now()); stored != 0 {
			t.Errorf("%v from before the removal were stored", stored)
		}
	})
}

func TestBackfillAcceptsWhatItsSchemaAllows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada, bob, id, lost := afterOutage(t)
		var packets []map[string]any
		for i := range int64(200) {
			packets = append(packets, map[string]any{"at": lost.UnixMilli() + 1000 + 20*i, "level": 127, "data": "+P/+" + strings.Repeat("A", 536)})
		}
		if ada.Home(id) == bob.Mesh().Node("eu-west") { // the request must also fit into a call between nodes
			bob = bob.At(bob.Mesh().Node("us-east"))
		}
		var answer struct{ Stored int }
		path := api.RoomPath(id, "/recording/backfill")
		noError(t, bob.Call(t.Context(), "POST", path, map[string]any{"packets": packets}, &answer))
		if answer.Stored != 200 {
			t.Errorf("%d packets were stored, want 200", answer.Stored)
		}
		if body := bob.Expect(http.StatusRequestEntityTooLarge, "POST", path, "{}"+strings.Repeat(" ", 160<<10)); !strings.Contains(body, "163840 bytes") {
			t.Errorf("the refusal does not name the limit: %s", body)
		}
	})
}

func TestBackfillCanBeDroppedByTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada, bob, id, lost := afterOutage(t)
		stored := uploadTone(t, bob, id, 1000, lost, time.Now())
		ada.EndRoom(id)
		time.Sleep(10 * time.Second)
		path := api.RoomPath(id, "/recording")
		ada.Expect(http.StatusOK, "PATCH", path, `{"access":"link"}`)
		check := func(dropped bool, want time.Duration) (passage string) {
			t.Helper()
			var index struct {
				Uploads []struct {
					ID, User string
					Length   float64
					Dropped  bool
				}
			}
			noError(t, ada.Call(t.Context(), "GET", path, nil, &index))
			if u := index.Uploads; len(u) != 1 || u[0].User != bob.ID() || u[0].Length != stored.Seconds() || u[0].Dropped != dropped {
				t.Fatalf("uploads = %+v, want %v of Bob with dropped = %v", u, stored, dropped)
			}
			for _, file := range []string{".opus", "/tracks/" + bob.ID()} {
				audio := ada.Expect(http.StatusOK, "GET", path+file, "")
				if got, live := toneLength(t, audio, 1000), toneLength(t, audio, 440); (got-want).Abs() > want/20 || live < 5*time.Second {
					t.Errorf("%s has %v of the upload and %v of live audio, want %v and at least 5 s", file, got, live, want)
				}
			}
			return index.Uploads[0].ID
		}
		passage := check(false, stored)
		if strings.Contains(bob.Expect(http.StatusOK, "GET", path, ""), "uploads") {
			t.Error("a user other than the owner gets the uploads")
		}
		bob.Expect(http.StatusForbidden, "PATCH", path, `{"dropUploads":["`+passage+`"]}`)
		ada.Expect(http.StatusUnprocessableEntity, "PATCH", path, `{"dropUploads":["`+passage+`x"]}`)
		ada.Expect(http.StatusOK, "PATCH", path, `{"dropUploads":["`+passage+`"]}`)
		ada.Expect(http.StatusOK, "PATCH", path, `{"access":"public"}`)
		check(true, 0)
		ada.Expect(http.StatusOK, "PATCH", path, `{"restoreUploads":["`+passage+`"]}`)
		check(false, stored)
	})
}

// The room marks a microphone as lost after a timeout, but not after its client has closed it.
func TestLostMicrophoneIsMarked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ada, bob, id, _ := afterOutage(t)
		bob.Uplink().Interrupt(15 * time.Second)
		time.Sleep(16 * time.Second)
		if p := ada.View(id).Participants[bob.User]; p.Lost == nil {
			t.Errorf("after a timeout, the speaker is %+v", p)
		}
		microphone := bob.OpenMicrophone(id)
		time.Sleep(time.Second)
		noError(t, microphone.Close(t.Context()))
		time.Sleep(15 * time.Second)
		if p := ada.View(id).Participants[bob.User]; p.Live || p.Lost != nil {
			t.Errorf("after closing the microphone, the speaker is %+v", p)
		}
	})
}
