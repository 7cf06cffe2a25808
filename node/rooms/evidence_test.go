package rooms

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

func TestOneRoomCannotTakeAllEvidenceBuffers(t *testing.T) {
	w, now := &lastWords{speakers: map[roomSpeaker]*speakerBuffer{}}, time.Now()
	for i := range lastWordsMax + 1 {
		if w.buffer(now.Add(time.Duration(i)*time.Second), roomSpeaker{"busy", rotunda.UserID(fmt.Sprint(i))}) == nil {
			t.Fatalf("speaker %d has no buffer", i)
		}
	}
	if len(w.speakers) != lastWordsPerRoom || w.speakers[roomSpeaker{"busy", "0"}] != nil {
		t.Errorf("the room has %d buffers, want the newest %d", len(w.speakers), lastWordsPerRoom)
	}
	if w.buffer(now, roomSpeaker{"quiet", "ada"}) == nil {
		t.Error("another room's speaker has no buffer")
	}
}
