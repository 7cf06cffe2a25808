package e2e

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/internal/timing"
)

// killRecorded sets the length of TestRecordedRoomsLoseTheirHome. `make kills` uses a much higher value.
var killRecorded = flag.Int("kill.recorded", 3, "number of rooms whose home TestRecordedRoomsLoseTheirHome kills")

// recordedMax is the maximum number of rooms with active speakers when a node is killed.
const recordedMax = 10

// TestRecordedRoomsLoseTheirHome kills the home of several recorded rooms at a random moment. The other nodes must have
// every packet that the home wrote. TestRecordingSurvivesNodeLoss covers the loss of a standby.
func TestRecordedRoomsLoseTheirHome(t *testing.T) {
	mesh := startMesh(t)
	lost, packets, missing := 0, 0, 0
	for round := 0; lost < *killRecorded; round++ {
		if round > *killRecorded {
			t.Fatalf("%d rooms have lost their home after %d kills", lost, round)
		}
		host, speaker, third := round%3, (round+1)%3, (round+2)%3
		ada, bob := newCaller(t, mesh.urls[host], "Ada"), newCaller(t, mesh.urls[speaker], "Bob")
		var rooms []string
		var speakers []*command
		for range min(recordedMax, *killRecorded) {
			room := ada.room("On two disks")
			ada.call("POST", "/v1/rooms/"+room+"/recording", "", http.StatusOK, nil)
			bob.stage(ada, room) // if Ada spoke, the room's home would follow her
			bob.call("PUT", "/v1/rooms/"+room+"/recording/agreement", "", http.StatusOK, nil)
			speakers = append(speakers, terminal(t, "speak", mesh.urls[speaker]+"/r/"+room, "--token", bob.Token, "--tone", "440", "--duration", "5m"))
			rooms = append(rooms, room)
		}
		recordedSeqs := func(room string, nodes ...int) map[rotunda.Seq]bool {
			all := map[rotunda.Seq]bool{}
			for _, i := range nodes {
				readRecordedSeqs(t, filepath.Join(mesh.data, mesh.ids[i]), room, all)
			}
			return all
		}
		until(t, "all rooms are recorded", func() bool {
			for _, room := range rooms {
				if len(recordedSeqs(room, host, speaker, third)) < 50 {
					return false
				}
			}
			return true
		})
		time.Sleep(rand.N(2 * time.Second)) // the random timing is the point of the test
		var victim int
		until(t, "the first room has a standby", func() bool {
			home, standby := ada.placed(rooms[0])
			victim = slices.Index(mesh.ids, home)
			return standby != "" && victim >= 0 && victim != speaker
		})
		had := map[string]int{}
		for _, room := range rooms {
			if home, _ := ada.placed(room); home == mesh.ids[victim] {
				lost++
			}
			had[room] = len(recordedSeqs(room, speaker, host+third-victim))
		}
		mesh.kill(t, victim)
		until(t, "the others have recorded two seconds more", func() bool {
			for _, room := range rooms {
				if len(recordedSeqs(room, speaker, host+third-victim)) < had[room]+100 {
					return false
				}
			}
			return true
		})
		for _, s := range speakers {
			_ = s.cmd.Process.Kill()
			<-s.ended
		}
		for _, room := range rooms {
			have := recordedSeqs(room, speaker, host+third-victim)
			all := slices.Sorted(maps.Keys(have))
			first, last := all[0], all[len(all)-1]
			for seq := range recordedSeqs(room, victim) {
				first = min(first, seq)
			}
			for seq := first; seq <= last; seq++ {
				if packets++; !have[seq] {
					missing++
				}
			}
		}
		if *killRecorded > recordedMax {
			fmt.Printf("%d kills: %d rooms have lost their home; %d of %d packets are missing\n", round+1, lost, missing, packets)
		}
		mesh.restart(t, victim)
		until(t, "all nodes are alive", func() bool { return mesh.alive(t, speaker) == len(mesh.ids) })
		for _, room := range rooms { // free the machine and the room list for the next rooms
			ada.call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
		}
	}
	t.Logf("%d rooms have lost their home; %d of %d packets are missing", lost, missing, packets)
	if missing > packets/2 {
		t.Errorf("%d of %d packets are missing", missing, packets)
	} else if missing > 0 {
		timing.Errorf(t, "%d of %d packets are missing, want 0", missing, packets)
	}
}
