package system

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rotunda/internal/timing"
	"rotunda/tools/e2e"
)

// startLecture starts a room at the first node, in which a guest sends read speech over a quiet tone, so that any silence is a loss. The host
// does not speak, because the room's home would follow. It returns the host, who is at the last node, the room and a WebRTC listener.
func startLecture(t *testing.T, mesh *e2e.Mesh, speakFlags ...string) (ada *e2e.Caller, room string, listener *e2e.Command) {
	t.Helper()
	dir, last := t.TempDir(), mesh.URLs[2]
	shell(t, dir, `sox /usr/share/pocketsphinx/test/data/librivox/*.wav all.wav repeat 7
		ffmpeg -v error -i all.wav -f lavfi -i sine=220:r=16000 -filter_complex 'amix=duration=first:weights=1 0.25:normalize=0' lecture.wav`, nil).Wait(e2e.Patience)
	ada, bob := e2e.NewCaller(t, mesh.URLs[0], "Ada"), e2e.NewCaller(t, last, "Bob")
	var made struct{ ID string }
	ada.Call("POST", "/v1/rooms", `{"title":"Sense and Sensibility","policy":{"muteOnEntry":false}}`, http.StatusCreated, &made)
	room = made.ID
	bob.Call("POST", "/v1/rooms/"+room+"/requests", "{}", http.StatusOK, nil)
	ada.Call("POST", "/v1/rooms/"+room+"/requests/"+bob.User+"/approve", "{}", http.StatusOK, nil)
	e2e.Terminal(t, append([]string{"speak", last + "/r/" + room, "--token", bob.Token, "--file", filepath.Join(dir, "lecture.wav")}, speakFlags...)...)
	listener = e2e.Terminal(t, "listen", last+"/r/"+room, "--json")
	e2e.Until(t, "the home has mixed for longer than a playlist lasts", func() bool { return mesh.Series(t, 0, "rotunda_mixed_frames_total") > 50*16 })
	return ada.At(last), room, listener
}

// playlistPlayer is ffmpeg, which reads a room's playlist in real time.
type playlistPlayer struct{ *e2e.Command }

func startPlaylistPlayer(t *testing.T, node, room string, length time.Duration) playlistPlayer {
	t.Helper()
	const command = `ffmpeg -v error -re -i %s/v1/rooms/%s/listen.m3u8 -t %.0f -af aresample=async=1 -f s16le -ac 1 -ar %d -flush_packets 1 -`
	return playlistPlayer{shell(t, t.TempDir(), fmt.Sprintf(command, node, room, length.Seconds(), speechRate), nil)}
}

// decoded returns the length of the audio so far, and how much of it is silent. A skipped segment is silent too.
func (p playlistPlayer) decoded() (length, silence time.Duration) {
	const window = 20 * time.Millisecond
	pcm := []byte(p.Stdout.String())
	samples := make([]int16, len(pcm)/2)
	_, _ = binary.Decode(pcm, binary.LittleEndian, samples) // pcm is long enough
	for w := range slices.Chunk(samples, speechRate/50) {
		if length += window; len(w) == speechRate/50 && slices.Max(w) <= 200 {
			silence += window
		}
	}
	return length, silence
}

// TestCDNListenersOutliveANode measures the figures in docs/internals/performance.md. The first node is the room's home and the CDN's origin.
func TestCDNListenersOutliveANode(t *testing.T) {
	type fault struct {
		do               func(*testing.T, *e2e.Mesh)
		length           time.Duration // of the audio
		silence, stalled time.Duration
	}
	const ms = time.Millisecond
	faults := map[string]fault{
		"killed": {func(t *testing.T, m *e2e.Mesh) {
			m.Kill(t, 0)
			e2e.Until(t, "the process has ended", func() bool { return m.Ended(t, 0) })
		}, 25 * time.Second, 500 * ms, 0},
		"frozen":  {func(t *testing.T, m *e2e.Mesh) { m.Pause(t, 0) }, 25 * time.Second, 500 * ms, 2000 * ms},
		"drained": {func(t *testing.T, m *e2e.Mesh) { m.Drain(t, 0) }, 40 * time.Second, 0, 0},
		"restarted": {func(t *testing.T, m *e2e.Mesh) {
			before := total(t, m, "rotunda_hls_bytes_total")
			admin, _ := m.Row(t, 0)
			if e2e.Terminal(t, "restart", "--all", "--admin", admin).Wait(2 * e2e.Patience); m.Series(t, 0, "rotunda_hls_bytes_total") >= before {
				t.Error("the origin has kept its counters")
			}
		}, 70 * time.Second, 0, 0},
	}
	for _, cache := range []string{"nginx", "varnishd"} {
		for name, f := range faults {
			t.Run(cache+" "+name, func(t *testing.T) {
				mesh, _ := e2e.StartMeshWithCDN(t, cache)
				var pin []string
				if name != "restarted" {
					pin = []string{"--pin"}
				}
				ada, room, listener := startLecture(t, mesh, pin...)
				asked, player := time.Now(), startPlaylistPlayer(t, ada.URL, room, f.length)
				e2e.Until(t, "the first player has speech", func() bool { length, silence := player.decoded(); return length > silence })
				firstSpeech := time.Since(asked)
				if t.Logf("the first player has speech after %v", firstSpeech); firstSpeech > 2*time.Second {
					timing.Errorf(t, "the first player has speech after %v, want at most 2 s", firstSpeech)
				}
				crowd := startCrowd(t, ada.URL+"/r/"+room, 50, f.length-6*time.Second)
				e2e.Until(t, "the player is counted", func() bool { return total(t, mesh, "rotunda_hls_listeners") >= 1 })
				if home, _ := ada.Placed(room); home != mesh.IDs[0] || mesh.Series(t, 0, "rotunda_hls_bytes_total") == 0 {
					t.Fatalf("%s is not both the home and the origin; the home is %s", mesh.IDs[0], home)
				}
				f.do(t, mesh)
				if length, _ := player.decoded(); length > f.length-10*time.Second {
					t.Errorf("the fault lasted until %v of the player's %v", length, f.length)
				}
				r := crowd()
				player.Wait(e2e.Patience)
				length, silence := player.decoded()
				missing, stalled := time.Duration(r.MissingMaxMs)*ms, time.Duration(r.SilenceMaxMs)*ms
				t.Logf("ffmpeg has %v of silence; bench has %v of missing audio and stalls for %v", silence, missing, stalled)
				_ = listener.Cmd.Process.Signal(os.Interrupt) // Wait reports if it has ended before
				t.Logf("for comparison, the WebRTC listener has %s", listener.Wait(e2e.Patience))
				if length < f.length-time.Second || max(silence, missing) > f.silence || stalled > f.stalled {
					t.Errorf("ffmpeg has %v of audio, and bench %+v; want at most %v of silence and %v of stalls", length, r, f.silence, f.stalled)
				}
			})
		}
	}
}
