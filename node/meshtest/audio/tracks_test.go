package audio_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/node/audio/opus"
	"rotunda/node/config"
	"rotunda/node/meshtest"
	"rotunda/node/rooms"
)

// All speakers beep for beepLength at the same moments, beepPeriod apart. Both are multiples of every packet duration.
const beepPeriod, beepLength = 1200 * time.Millisecond, 240 * time.Millisecond

func ffmpeg(t *testing.T, input, args string) []byte {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v warning "+args)...)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil || stderr.Len() > 0 {
		t.Fatalf("ffmpeg %s: %v: %s", args, err, &stderr)
	}
	return out
}

// beeper holds the packets of one beepPeriod.
type beeper struct {
	packets  [][]byte
	duration time.Duration // of a packet
	dtx      bool          // silent packets are sent only every 400 ms or so
}

func newBeeper(t *testing.T, duration time.Duration, dtx bool, options string) beeper {
	b := beeper{duration: duration, dtx: dtx}
	r, err := opus.NewReader(bytes.NewReader(ffmpeg(t, "", fmt.Sprintf("-f lavfi -i sine=440:r=48000:d=%f -af adelay=%d,apad=whole_dur=%f -c:a libopus -frame_duration %d %s -f ogg -",
		beepLength.Seconds(), beepPeriod.Milliseconds(), 2*beepPeriod.Seconds(), duration.Milliseconds(), options))))
	noError(t, err)
	for range 2 * beepPeriod / duration {
		p, err := r.Next()
		noError(t, err)
		b.packets = append(b.packets, p.Payload)
	}
	b.packets = b.packets[len(b.packets)/2:] // as in a loop, the encoder has had silence before the beep
	return b
}

// speak opens a microphone and sends each packet when it has been captured, until the session or the room ends.
func (b beeper) speak(u *meshtest.User, room rotunda.RoomID, origin time.Time, speaking *sync.WaitGroup, ended <-chan struct{}) {
	publisher := u.OpenMicrophone(room)
	speaking.Go(func() {
		for n := int(time.Since(origin) / b.duration); ; n++ {
			select {
			case <-ended:
				return
			case <-time.After(time.Until(origin.Add(time.Duration(n+1) * b.duration))):
			}
			i, level := n%len(b.packets), uint8(20)
			offset := time.Duration(i) * b.duration
			if offset > beepLength {
				level = 127
			}
			if b.dtx && level == 127 && offset%(400*time.Millisecond) >= b.duration {
				publisher.Skip(b.duration)
			} else if publisher.Write(b.packets[i], b.duration, level, level < 127) != nil {
				return
			}
		}
	})
}

// beepsOf decodes a file with ffmpeg, and returns its length in samples and the start of each beep.
func beepsOf(t *testing.T, file string) (length int, beeps []time.Duration) {
	raw := ffmpeg(t, file, "-i - -ac 1 -f s16le -")
	loud := -48000
	for i := range len(raw) / 2 {
		if v := int16(binary.LittleEndian.Uint16(raw[2*i:])); v > 1000 || v < -1000 {
			if i-loud > 48000/4 {
				beeps = append(beeps, time.Duration(i)*time.Second/48000)
			}
			loud = i
		}
	}
	return len(raw) / 2, beeps
}

// Three speakers with different packet durations beep together. The home is killed and its speaker moves to another node,
// the recording is paused, and the owner trims it. In ffmpeg, the tracks line up within one frame.
func TestSeparateTracksLineUp(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ffmpeg"); err != nil {
		t.Fatal("ffmpeg is not installed; `make packages` installs it")
	}
	beepers := []beeper{
		newBeeper(t, 20*time.Millisecond, false, "-b:a 32k"),
		newBeeper(t, 40*time.Millisecond, false, "-b:a 64k -ac 2"),
		newBeeper(t, 60*time.Millisecond, true, "-b:a 16k -application voip"),
	}
	var editions []trackEdition
	synctest.Test(t, func(t *testing.T) { editions = recordBeeps(t, beepers) })
	for _, e := range editions {
		_, mixed := beepsOf(t, e.mixed)
		_, reference := beepsOf(t, e.tracks[1]) // Bob's node stays up
		if len(reference) < e.beeps || len(mixed) != len(reference) {
			t.Fatalf("%s: Bob's track has beeps at %v and the mix at %v, want at least %d in both", e.name, reference, mixed, e.beeps)
		}
		var apart, fromMix time.Duration
		for i, file := range e.tracks {
			length, beeps := beepsOf(t, file)
			if want := int(e.duration*48000 + .5); length != want {
				t.Errorf("%s: track %d has %d samples, want the recording's %d", e.name, i, length, want)
			}
			if missed := len(reference) - len(beeps); missed < 0 || missed > []int{2, 0, 0}[i] { // Ada reconnects
				t.Errorf("%s: track %d has beeps at %v, want %v", e.name, i, beeps, reference)
			}
			for _, at := range beeps {
				apart, fromMix = max(apart, distance(at, reference)), max(fromMix, distance(at, mixed))
			}
		}
		meshtest.WantAtMost(t, e.name+": offset between tracks", apart, rotunda.FrameDuration)
		meshtest.WantAtMost(t, e.name+": offset from the mix, which has jitter buffers", fromMix, 100*time.Millisecond)
	}
}

// distance returns how far at is from the nearest of the positions.
func distance(at time.Duration, positions []time.Duration) time.Duration {
	return (at - slices.MinFunc(positions, func(a, b time.Duration) int { return int((a - at).Abs() - (b - at).Abs()) })).Abs()
}

// trackEdition holds the downloads of a recording.
type trackEdition struct {
	name     string
	beeps    int // at least
	duration float64
	mixed    string
	tracks   []string
}

// recordBeeps runs the room of TestSeparateTracksLineUp, and returns its files before and after the trim.
func recordBeeps(t *testing.T, beepers []beeper) (editions []trackEdition) {
	m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Recording.Allowed = true }}, "us-east", "us-east", "eu-west")
	home, near, far := m.Nodes()[0], m.Nodes()[1], m.Nodes()[2]
	ada, bob, cyd := home.Guest("ada"), far.Guest("bob"), near.Guest("cyd")
	meshtest.AwaitRegionKeys(m, ada, "us-east", "eu-west")
	room := ada.CreateRoomWith(`{"title":"Beeps","visibility":"private","admission":{"signedIn":true},"regions":["us-east","eu-west"]}`)
	path := func(route string) string { return api.RoomPath(room, route) }
	ada.Expect(http.StatusOK, "POST", path("/recording"), "")
	users := []*meshtest.User{ada, bob, cyd}
	for _, u := range users[1:] {
		ada.Expect(http.StatusOK, "POST", path("/invitations"), fmt.Sprintf(`{"user":%q}`, u.User))
		u.Expect(http.StatusOK, "POST", path("/invitations/"+string(u.User)+"/accept"), "")
		u.Expect(http.StatusOK, "PUT", path("/recording/agreement"), "")
	}
	var speaking sync.WaitGroup
	ended, origin := make(chan struct{}), time.Now()
	defer speaking.Wait()
	defer close(ended)
	for i, u := range users {
		beepers[i].speak(u, room, origin, &speaking, ended)
	}
	// at waits for the middle of the silence after a beep.
	at := func(beep time.Duration) time.Time {
		time.Sleep(time.Until(origin.Add(beep*beepPeriod + beepPeriod/2)))
		return time.Now()
	}
	begins := at(4)
	if at(6); ada.Home(room) != home {
		t.Fatal("the home is not at Ada's node")
	}
	m.Kill(home)
	ada = ada.At(near)
	at(7)
	beepers[0].speak(ada, room, origin, &speaking, ended)
	at(16)
	ada.Expect(http.StatusOK, "DELETE", path("/recording"), "")
	time.Sleep(time.Until(at(18).Add(2*beepPeriod - rooms.RecordAfter))) // the recording resumes between two beeps
	ada.Expect(http.StatusOK, "POST", path("/recording"), "")
	ends := at(24)
	at(26)
	ada.EndRoom(room)

	download := func(name string, beeps int) {
		e := trackEdition{name: name, beeps: beeps, mixed: ada.Expect(http.StatusOK, "GET", path("/recording.opus"), "")}
		var index struct {
			Duration float64
			Skips    []any
		}
		noError(t, json.Unmarshal([]byte(ada.Expect(http.StatusOK, "GET", path("/recording"), "")), &index))
		if e.duration = index.Duration; len(index.Skips) == 0 {
			t.Errorf("%s: the recording has no pause", name)
		}
		for _, u := range users {
			track := path("/recording/tracks/" + string(u.User))
			file := ada.Expect(http.StatusOK, "GET", track, "")
			if ada.At(far).Expect(http.StatusOK, "GET", track, "") != file {
				t.Errorf("%s: two nodes serve different tracks of %s", name, u.User)
			}
			e.tracks = append(e.tracks, file)
		}
		editions = append(editions, e)
	}
	download("whole", 18)
	ada.Expect(http.StatusOK, "PATCH", path("/recording"), fmt.Sprintf(`{"begins":%q,"ends":%q}`, begins.Format(time.RFC3339Nano), ends.Format(time.RFC3339Nano)))
	download("trimmed", 14)

	bob.Expect(http.StatusOK, "DELETE", path("/recording/agreement"), "")
	ada.Expect(http.StatusNotFound, "GET", path("/recording/tracks/"+string(bob.User)), "")
	want := fmt.Sprintf(`{"tracks":[{"user":%q,"name":"ada"},{"user":%q,"name":"cyd"}]}`, ada.User, cyd.User)
	if got := strings.TrimSpace(ada.Expect(http.StatusOK, "GET", path("/recording/tracks"), "")); got != want {
		t.Errorf("after Bob's withdrawal, the list is %s, want %s", got, want)
	}
	return editions
}
