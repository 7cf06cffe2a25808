package features_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rotunda/client/api"
	"rotunda/internal/dependency"
	"rotunda/node"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

func TestRecordingSurvivesFullDisk(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"home", "standby"} {
		meshtest.Scenario(t, role, func(t *testing.T) {
			m, us, eu, ap := meshtest.ThreeContinents(t)
			ada := eu.Guest("ada")
			room := ada.CreateRoomWithStandby(us)
			ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/recording"), "")
			ada.Speak(room, 440)
			listener := ap.Guest("bob").Listen(room)
			m.Await("both record", func() bool {
				return min(len(recordedPackets(t, room, eu)), len(recordedPackets(t, room, us))) >= 50
			})
			full, other := eu, us
			if role == "standby" {
				full, other = us, eu
			}
			full.SetDisk(0, syscall.ENOSPC)
			m.Await("the third node records", func() bool { return len(recordedPackets(t, room, ap)) > 0 })
			time.Sleep(20 * time.Second) // longer than a notice and than the retries of a failure
			if home, standby := ada.Home(room), ada.Standby(room); home != other || standby != ap {
				t.Errorf("the home is %s and the standby %s, want %s and %s", home.ID, standby.ID, other.ID, ap.ID)
			}
			listener.WantGapAtMost(400 * time.Millisecond)
			ada.EndRoom(room)
			time.Sleep(2 * time.Second)
			packets := recordedPackets(t, room, other, ap)
			wantEveryPacket(t, packets, recordedPackets(t, room, full)[0], 21*50)
			body := ada.At(ap).Expect(http.StatusOK, "GET", api.RoomPath(room, "/recording.opus"), "")
			if audio, err := opus.DecodeFile(strings.NewReader(body), 300*pcm.Rate); err != nil || len(audio) < (len(packets)-5)*pcm.Rate/50 {
				t.Errorf("the file has %d samples (%v), want those of %d packets", len(audio), err, len(packets))
			}
			if index := ada.At(ap).Expect(http.StatusOK, "GET", api.RoomPath(room, "/recording"), ""); !strings.Contains(index, `"complete":true`) {
				t.Errorf("the recording is not complete: %s", index)
			}
		})
	}
}

func TestRecordingStopsWhenAllDisksAreFull(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "three nodes", func(t *testing.T) {
		m, us, eu, ap := meshtest.ThreeContinents(t)
		ada := eu.Guest("ada")
		room := ada.CreateRoomWithStandby(us)
		start := api.RoomPath(room, "/recording")
		ada.Expect(http.StatusOK, "POST", start, "")
		for _, n := range m.Nodes() {
			n.SetDisk(0, syscall.ENOSPC)
		}
		stopped := func() bool {
			return eu.Metric("rotunda_recordings_failed_total")+us.Metric("rotunda_recordings_failed_total") > 0
		}
		m.Await("the recording stops", stopped)
		ada.Expect(http.StatusConflict, "POST", start, "")
		ap.SetDisk(1<<39, nil)
		m.Await("the recording resumes", func() bool { return recordingOf(t, ada, room).On })
		ada.Speak(room, 440)
		m.Await("the node with space records", func() bool { return len(recordedPackets(t, room, ap)) > 100 })
	})
}

// wantDiagnosis checks that the doctor's probes and the node's health both name a cause. An empty cause means success.
func wantDiagnosis(t *testing.T, m *meshtest.Mesh, n *meshtest.Node, kind dependency.Kind, cause dependency.Cause, text string) {
	t.Helper()
	results := dependency.Examine(t.Context(), slices.DeleteFunc(node.Probes(n.Setup()), func(p dependency.Probe) bool { return p.Kind != kind }))
	if len(results) != 1 || results[0].Cause != cause || !strings.Contains(results[0].Explain()+results[0].Done, text) {
		t.Errorf("doctor: %+v, want %q and %q", results, cause, text)
	}
	m.Await(fmt.Sprintf("health names %q for the %s", cause, kind), func() bool {
		var health struct {
			Degraded     string
			Dependencies []dependency.Status
		}
		if err := json.Unmarshal([]byte(n.AdminGet("/healthz").Body), &health); err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(health.Dependencies, func(s dependency.Status) bool {
			return s.Kind == kind && (cause == "" && !s.Failing() || s.Failing() && s.Cause == cause && strings.Contains(health.Degraded, text))
		})
	})
}

func TestDiskFaultsAreNamed(t *testing.T) {
	t.Parallel()
	meshtest.Scenario(t, "a core node and an edge", func(t *testing.T) {
		m := meshtest.Start(t, "eu-west")
		m.AddEdge("eu-west")
		for _, n := range m.Nodes() {
			for _, c := range []struct {
				free  int64
				err   error
				cause dependency.Cause
				text  string
			}{
				{1 << 30, nil, dependency.Full, "nearly full"},
				{0, syscall.ENOSPC, dependency.Full, "no space"},
				{1 << 39, syscall.EROFS, dependency.Configuration, "read-only"},
				{1 << 39, fs.ErrPermission, dependency.Credentials, "permission"},
				{1 << 39, nil, "", "wrote"},
			} {
				n.SetDisk(c.free, c.err)
				wantDiagnosis(t, m, n, dependency.Disk, c.cause, c.text)
			}
		}
	})
}

// refusals are the statuses with which a service fails for each cause. With 0, it does not listen.
var refusals = map[dependency.Cause]int{dependency.Credentials: http.StatusForbidden, dependency.RateLimited: http.StatusTooManyRequests, dependency.Unreachable: 0}

// refuseAt serves a status on the node's loopback port 8000.
func refuseAt(t *testing.T, n *meshtest.Node, status int) {
	if status == 0 {
		return
	}
	l, err := n.Host().Listen("127.0.0.1:8000")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
}

func TestBucketFaultsAreNamed(t *testing.T) {
	t.Parallel()
	for cause, status := range refusals {
		meshtest.Scenario(t, string(cause), func(t *testing.T) {
			secret := filepath.Join(t.TempDir(), "store.secret")
			if err := os.WriteFile(secret, []byte("secret"), 0o600); err != nil {
				t.Fatal(err)
			}
			m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
				c.Recording = config.Recording{Allowed: true, Store: "http://127.0.0.1:8000/rec", StoreKeyID: "id", StoreSecretFile: secret}
			}}, "eu-west")
			refuseAt(t, m.Nodes()[0], status)
			wantDiagnosis(t, m, m.Nodes()[0], dependency.Bucket, cause, "recording.store")
		})
	}
}
