package store

import (
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/segment"
)

// A speaker's packet 500 is recorded at second 10, and the log has a recovery at second 60.
func TestGaps(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(2e9+second, 0) }
	source := func(epoch rotunda.Epoch, seq rotunda.Seq, second int64) segment.Source {
		packets := []segment.Packet{{Seq: seq, Origin: at(second).UnixMicro()}}
		return segment.Source{Track: segment.Track{SSRC: 1, Epoch: epoch}, Read: func() ([]segment.Packet, error) { return packets, nil }}
	}
	for name, c := range map[string]struct {
		next        segment.Source
		republished bool
		since       int64
		trimEnd     time.Time
		want        time.Duration
	}{
		"the speaker talked on":      {next: source(1, 3000, 60), want: 50 * time.Second},
		"their edge returned later":  {next: source(1, 3500, 70), want: 60 * time.Second},
		"they muted at the recovery": {next: source(1, 3000, 90), want: 50 * time.Second},
		"the speaker left meanwhile": {next: source(1, 499, 9), want: 50 * time.Second},
		"the speaker was muted":      {next: source(1, 501, 59)},
		"the recording was stopped":  {next: source(1, 3100, 62), since: 60},
		"a partition healed":         {next: source(2, 3000, 60), republished: true, want: 50 * time.Second},
		"the speaker reconnected":    {next: source(2, 3, 60), republished: true},
		"trimmed to the limit":       {next: source(1, 3000, 60), trimEnd: at(13), want: gapMin},
		"trimmed to below the limit": {next: source(1, 3000, 60), trimEnd: at(13).Add(-time.Millisecond)},
	} {
		recovery := room.Recovery{At: at(60), Since: at(c.since), Speakers: []rotunda.SSRC{1}, Republished: c.republished}
		r := Room{Speakers: map[rotunda.SSRC]bool{1: true}, Recoveries: []room.Recovery{recovery, recovery}, RecordAfter: 2 * time.Second, TrimEnd: c.trimEnd}
		var got time.Duration
		for _, g := range findGaps(r, []segment.Source{source(1, 500, 10), c.next}).gaps() {
			got += g.Until.Sub(g.From)
		}
		if got != c.want {
			t.Errorf("%s: %v are missing, want %v", name, got, c.want)
		}
	}
}
