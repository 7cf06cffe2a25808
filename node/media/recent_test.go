package media

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"rotunda"
)

// A retransmitted packet must be bit-identical, even after longer packets have widened the slots.
func TestRecentKeepsPacketsUnchanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r recent
		var sent []job
		first := rapid.Uint16().Draw(t, "first")
		for i, length := range rapid.SliceOfN(rapid.IntRange(1, rotunda.PayloadMax), 1, 3*recentLen).Draw(t, "lengths") {
			j := job{
				sequence: first + uint16(i), timestamp: uint32(i) * rotunda.FrameTicks, marker: i%3 == 0, level: uint8(i),
				sources: rotunda.SourcesOf(rotunda.SSRC(i)), payload: bytes.Repeat([]byte{byte(i + 1)}, length),
			}
			r.fetch(&j)
			r.put(&j)
			sent = append(sent, j)
		}
		for i, want := range sent {
			got, ok := r.find(want.sequence)
			if kept := len(sent)-i <= recentLen; ok != kept || ok && !reflect.DeepEqual(got, want) {
				t.Fatalf("packet %d of %d: found = %v, job = %+v; want only the newest packets, unchanged", i, len(sent), ok, got)
			}
		}
		if _, ok := r.find(first + uint16(len(sent))); ok {
			t.Fatal("found a packet that was never sent")
		}
	})
}
