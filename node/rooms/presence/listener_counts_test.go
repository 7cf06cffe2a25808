package presence_test

import (
	"encoding/hex"
	"fmt"
	"maps"
	"testing"

	"rotunda"
	"rotunda/node/rooms/presence"
)

// Changing these bytes changes the protocol.
func TestListenerCountsGolden(t *testing.T) {
	sent := presence.ListenerCounts{"k3v9": 300, "abcd": 0}
	const want = "01e807" + "0461626364" + "00" + "046b337639" + "ac02"
	all := sent.Encode(1000, 100)
	if len(all) != 1 || hex.EncodeToString(all[0]) != want {
		t.Errorf("encodes to %x, want %s", all, want)
	}
	if none := (presence.ListenerCounts{}).Encode(1000, 100); len(none) != 0 {
		t.Errorf("empty counts encode to %d messages, want 0", len(none))
	}
}

func TestListenerCountsSplitIntoMessages(t *testing.T) {
	sent, received := presence.ListenerCounts{}, presence.ListenerCounts{}
	for i := range 5000 {
		sent[rotunda.RoomID(fmt.Sprintf("room%08d", i))] = i
	}
	all := sent.Encode(1, 12<<10)
	for _, b := range all {
		part, err := presence.DecodeListenerCounts(b)
		if err != nil || len(b) > 12<<10 {
			t.Fatalf("got a message of %d bytes and error %v, want at most 12 KiB and no error", len(b), err)
		}
		maps.Copy(received, part)
	}
	if !maps.Equal(sent, received) || len(all) > 8 {
		t.Errorf("%d of %d rooms arrived in %d messages", len(received), len(sent), len(all))
	}
}

func TestRoundCount(t *testing.T) {
	for n, want := range map[int]int{0: 0, 7: 7, 99: 99, 100: 100, 109: 100, 123: 120, 9876: 9800, 1_234_567: 1_200_000} {
		if got := presence.RoundCount(n); got != want {
			t.Errorf("RoundCount(%d) = %d, want %d", n, got, want)
		}
	}
}

func FuzzListenerCounts(f *testing.F) {
	f.Add(presence.ListenerCounts{"k3v9": 300}.Encode(1000, 100)[0])
	f.Fuzz(func(t *testing.T, b []byte) {
		sent, err := presence.DecodeListenerCounts(b)
		if err != nil || len(sent) == 0 {
			return
		}
		again, err := presence.DecodeListenerCounts(sent.Encode(0, len(b)+100)[0])
		if err != nil || !maps.Equal(sent, again) {
			t.Errorf("round trip of %v gave %v, %v", sent, again, err)
		}
	})
}
