package presence_test

import (
	"maps"
	"testing"

	"rotunda/node/rooms/presence"
)

func TestWaitsCountEachLineOnce(t *testing.T) {
	earlier := presence.Waits{1: {Began: 5, Left: 1, LongestSeconds: 10}, 2: {Began: 300, LongestSeconds: 200}}
	later := presence.Waits{1: {Began: 8, Left: 2, LongestSeconds: 30}}
	answer, ok := presence.JoinWaits([][]byte{later.Encode(100), nil, earlier.Encode(100), later.Encode(100)}, 100)
	all, err := presence.DecodeWaits(answer)
	if want := (presence.Line{Began: 308, Left: 2, LongestSeconds: 200}); !ok || err != nil || all.Total() != want {
		t.Errorf("total = %+v, %t, %v; want %+v", all.Total(), ok, err, want)
	}
	if some, err := presence.DecodeWaits(all.Encode(20)); err != nil || !maps.Equal(some, presence.Waits{2: all[2]}) {
		t.Errorf("20 bytes hold %v, %v; want only the longest line", some, err)
	}
	for _, malformed := range [][]byte{nil, {presence.TallyKind}, answer[:5], answer[:len(answer)-1]} {
		if _, err := presence.DecodeWaits(malformed); err == nil {
			t.Errorf("% x was accepted", malformed)
		}
	}
}
