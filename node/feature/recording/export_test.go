package recording

import (
	"errors"
	"testing"
	"time"

	"rotunda/node/audio/mp4"
	"rotunda/node/feature/recording/podcast"
)

// The refusal needs no store, so it builds no sample table of millions of packets.
func TestLongRecordingHasNoMP4(t *testing.T) {
	if _, err := (library{}).export(t.Context(), nil, "", podcast.Tags{Length: 25 * time.Hour}, FormatM4A); !errors.Is(err, mp4.ErrTooLong) {
		t.Errorf("got %v, want ErrTooLong", err)
	}
}
