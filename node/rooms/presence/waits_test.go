package presence_test

import (
	"bytes"
	"strconv"
	"testing"

	"rotunda"
	"rotunda/cascade/wire"
	"rotunda/node/rooms/presence"
)

func users(from, to int) (s presence.Sketch) {
	for i := from; i < to; i++ {
		s = s.With(rotunda.UserID(strconv.Itoa(i)))
	}
	return s
}

func TestWaitsCountEachUserOnce(t *testing.T) {
	here := presence.Waits{Waited: users(0, 8), Left: users(0, 2), LongestSeconds: 30}.Encode()
	there := presence.Waits{Waited: users(5, 12), Left: users(1, 2), LongestSeconds: 200}.Encode()
	joined, ok := presence.JoinWaits([][]byte{here, nil, there, here})
	if w, err := presence.DecodeWaits(joined); !ok || err != nil || w.Waited.Count() != 12 || w.Left.Count() != 2 || w.LongestSeconds != 200 {
		t.Errorf("got %+v, %t and %v, want 12 users, 2 who left, and 200 s", w, ok, err)
	}
	if _, ok := presence.JoinWaits([][]byte{here, there[1:]}); ok {
		t.Error("a malformed part is accepted")
	}
	if size := len(presence.Waits{Waited: users(0, 999), Left: users(0, 999), LongestSeconds: 1 << 40}.Encode()); size > wire.AskMax {
		t.Errorf("full waits have %d bytes, more than a query may", size)
	}
}

func FuzzDecodeWaits(f *testing.F) {
	f.Add(presence.Waits{Waited: users(0, 3), Left: users(0, 1), LongestSeconds: 300}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if w, err := presence.DecodeWaits(b); err == nil {
			if again, err := presence.DecodeWaits(w.Encode()); err != nil || !bytes.Equal(again.Merge(w).Encode(), w.Encode()) {
				t.Errorf("%+v is decoded again as %+v, %v", w, again, err)
			}
		}
	})
}
