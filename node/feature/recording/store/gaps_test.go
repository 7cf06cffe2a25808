package store

import (
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/segment"
)

// frames returns the period of the frames from first up to end, counted from the start of the room.
func frames(first, end int) Period {
	return Period{began.UnixMicro() + int64(first)*frameMicros, began.UnixMicro() + int64(end)*frameMicros}
}

func frameTime(n int) time.Time { return time.UnixMicro(frames(n, n).From) }

func periodsOf(gaps []Gap) (all []Period) {
	for _, g := range gaps {
		all = append(all, Period{g.From.UnixMicro(), g.Until.UnixMicro()})
	}
	return all
}

// storedAs returns a segment of speaker 1 with the frames from first up to end, which are numbered from seq.
func storedAs(epoch rotunda.Epoch, seq, first, end int) segment.Source {
	var packets []segment.Packet
	for n := first; n < end; n++ {
		packets = append(packets, segment.Packet{Seq: rotunda.Seq(seq + n - first), Origin: frames(n, n).From})
	}
	return segment.Source{SSRC: 1, Epoch: epoch, Read: func() ([]segment.Packet, error) { return packets, nil }}
}

// stored is like storedAs for the speaker's first session, which began with the room.
func stored(first, end int) segment.Source { return storedAs(1, first+1, first, end) }

func endingInSilence(s segment.Source) segment.Source {
	packets, _ := s.Read() // it cannot fail
	packets[len(packets)-1].Level = 127
	return s
}

// sent returns the reported run of those frames.
func sent(first, end int) room.Run {
	p := frames(first, end)
	return room.Run{SSRC: 1, Epoch: 1, From: p.From, Until: p.Until, First: rotunda.Seq(first + 1), End: rotunda.Seq(end + 1)}
}

// pending returns a run that its node has not reported.
func pending(first, end int) room.Run {
	p := frames(first, end)
	return room.Run{SSRC: 1, Epoch: 1, From: p.From, Until: p.Until, Pending: 1}
}

func gapsIn(r Room, losses []loss, sources ...segment.Source) []Period {
	r.Speakers = map[rotunda.SSRC]bool{1: true}
	return periodsOf(r.gaps("", countFrames(sources, "")(), losses))
}

func TestGapsOfARun(t *testing.T) {
	type sources = []segment.Source
	broken := sent(0, 200)
	broken.Broken = true
	const earlier, later = 7 << 32, 9 << 32 // the bases of sessions
	identified, unreported := sent(0, 500), pending(0, 400)
	identified.First, identified.End, unreported.First = later+1, later+501, later
	for name, c := range map[string]struct {
		run    room.Run
		stored sources
		want   []Period
	}{
		"two holders have it":               {sent(0, 500), sources{stored(150, 500), stored(0, 200)}, nil},
		"both lack a frame":                 {sent(0, 500), sources{stored(0, 200), stored(201, 500)}, []Period{frames(200, 201)}},
		"its ends are missing":              {sent(0, 500), sources{stored(1, 499)}, []Period{frames(0, 1), frames(499, 500)}},
		"nothing remains":                   {sent(100, 300), nil, []Period{frames(100, 300)}},
		"the speaker has uploaded the rest": {sent(0, 500), sources{stored(0, 100), storedAs(segment.Backfill, 1e9, 102, 298), stored(300, 500)}, nil},
		"the next session has the rest":     {sent(0, 500), sources{stored(0, 450), storedAs(2, 1, 440, 900)}, nil},
		"a later session has the same epoch": {
			identified, sources{storedAs(1, later+1, 0, 100), storedAs(1, earlier+1, 510, 1500)}, []Period{frames(100, 500)},
		},
		"its node fails, and the next session has the same epoch": {
			unreported, sources{storedAs(1, later+1, 0, 200), storedAs(1, earlier+1, 450, 1500)}, []Period{frames(200, 450)},
		},
		"a thawed node forwards what the next session has": {broken, sources{stored(0, 400), storedAs(2, 1, 210, 700)}, nil},
		"it forwards only the start of the outage":         {broken, sources{stored(0, 250), storedAs(2, 1, 300, 700)}, []Period{frames(250, 300)}},
		"the speaker moves in a pause":                     {broken, sources{endingInSilence(stored(0, 200)), storedAs(2, 1, 220, 700)}, nil},
		"they reconnect quickly within speech":             {broken, sources{stored(0, 200), storedAs(2, 1, 220, 700)}, []Period{frames(200, 220)}},
		"the new uplink is longer":                         {broken, sources{stored(0, 200), storedAs(2, 1, 205, 700)}, nil},
		"a restart with an earlier time":                   {sent(0, 1000), sources{stored(0, 1000), storedAs(2, 1, 400, 1200)}, []Period{frames(300, 1000)}},
		"the speaker reconnects":                           {broken, sources{stored(0, 200), storedAs(2, 1, 600, 700)}, []Period{frames(200, 600)}},
		"the speaker returns much later":                   {broken, sources{stored(0, 200), storedAs(2, 1, 6000, 7000)}, nil},
		"the speaker hangs up, and returns":                {sent(0, 200), sources{stored(0, 200), storedAs(2, 1, 600, 700)}, nil},
		"their node fails":                                 {pending(0, 400), sources{stored(10, 200)}, []Period{frames(200, 400)}},
		"it fails, and they return":                        {pending(0, 400), sources{stored(0, 200), storedAs(2, 1, 600, 700)}, []Period{frames(200, 600)}},
		"it fails, and they return at once":                {pending(0, 400), sources{stored(0, 200), storedAs(2, 1, 200, 700)}, nil},
		"it fails after other losses":                      {pending(0, 400), sources{stored(60, 90), stored(91, 399)}, []Period{frames(0, 60), frames(90, 91), frames(399, 400)}},
		"it fails before anything is stored":               {pending(300, 310), sources{stored(0, 100)}, []Period{frames(300, 310)}},
		"it fails after a clock was set back":              {pending(0, -3000), sources{stored(0, 200)}, []Period{frames(200, 201)}},
	} {
		if got := gapsIn(Room{Runs: []room.Run{c.run}}, nil, c.stored...); !slices.Equal(got, c.want) {
			t.Errorf("%s: gaps %v, want %v", name, got, c.want)
		}
	}
}

func TestGapsFollowConsentAndEdits(t *testing.T) {
	withdrawn, interpreted := sent(0, 100), sent(0, 100)
	withdrawn.SSRC, interpreted.Language = 2, "es"
	r := Room{Runs: []room.Run{withdrawn, interpreted, sent(100, 300), sent(400, 450), sent(500, 900)}, TrimStart: frameTime(200), TrimEnd: frameTime(600)}
	r.Cuts = room.Cuts{{From: frameTime(390), Until: frameTime(460)}}
	if got, want := gapsIn(r, nil), []Period{frames(200, 300), frames(500, 600)}; !slices.Equal(got, want) {
		t.Errorf("gaps %v, want %v", got, want)
	}
}

// A holder of release 0.8.0 has stored a loss in the frames 100 to 300, and the room has ended at frame 1000.
func TestStoredLossesAreGaps(t *testing.T) {
	type sources = []segment.Source
	for name, c := range map[string]struct {
		kind   string
		stored sources
		want   []Period
	}{
		"another holder has it":          {lost, sources{stored(0, 200), stored(150, 500)}, nil},
		"the uplink lost two packets":    {lost, sources{stored(0, 200), stored(202, 500)}, nil},
		"a mute dropped ten":             {lost, sources{stored(0, 200), storedAs(1, 211, 250, 500)}, nil},
		"that holder lacks a second":     {lost, sources{stored(0, 200), stored(250, 500)}, []Period{frames(200, 250)}},
		"its last frame is missing":      {lost, sources{stored(0, 299)}, []Period{frames(299, 300)}},
		"nothing remains":                {lost, nil, []Period{frames(100, 300)}},
		"the stream continues elsewhere": {interrupted, sources{stored(0, 500)}, nil},
		"the speaker reconnects":         {interrupted, sources{stored(0, 200), storedAs(2, 1, 400, 500)}, []Period{frames(200, 400)}},
		"the speaker does not return":    {interrupted, sources{stored(0, 200)}, []Period{frames(200, 1000)}},
		"an outage":                      {"skipped", sources{stored(0, 100), stored(300, 500)}, []Period{frames(100, 300)}},
		"the speaker has uploaded it":    {"skipped", sources{stored(0, 100), storedAs(segment.Backfill, 1e9, 102, 298), stored(300, 500)}, nil},
		"a wrong clock":                  {misplaced, sources{stored(0, 500)}, []Period{frames(100, 300)}},
	} {
		losses := []loss{{1, "", c.kind, frames(100, 300), 0}, {1, "es", lost, frames(0, 900), 0}, {2, "", lost, frames(0, 900), 0}, {0, "", "ahead", frames(700, 701), 0}}
		if got := gapsIn(Room{EndedAt: frameTime(1000)}, losses, c.stored...); !slices.Equal(got, c.want) {
			t.Errorf("%s: gaps %v, want %v", name, got, c.want)
		}
	}
}

func TestASessionWithAnEarlierClockDoesNotHideADamagedSegment(t *testing.T) {
	damaged := []loss{{SSRC: 1, Kind: lost, Period: frames(300, 900), Epoch: 1}}
	got := gapsIn(Room{Runs: []room.Run{pending(300, -2000)}}, damaged, storedAs(2, 1, 200, 2000))
	if want := []Period{frames(100, 900)}; !slices.Equal(got, want) {
		t.Errorf("gaps %v, want %v", got, want)
	}
}

// The audio of a speaker on release 0.8.0 stops at frame 500, and the log has an outage at frame 3000.
func TestLoggedOutagesAreGaps(t *testing.T) {
	for name, c := range map[string]struct {
		outage room.Outage
		next   segment.Source
		want   []Period
	}{
		"the speaker talked on":     {room.Outage{}, stored(3000, 3100), []Period{frames(500, 3000)}},
		"their edge returned later": {room.Outage{}, stored(3500, 3600), []Period{frames(500, 3500)}},
		"the speaker was muted":     {room.Outage{}, storedAs(1, 501, 2950, 3100), nil},
		"the speaker had hung up":   {room.Outage{Republished: true}, storedAs(2, 1, 3000, 3100), nil},
		"their node restarted":      {room.Outage{Republished: true, Dropped: true}, storedAs(2, 1, 3100, 3200), []Period{frames(500, 3100)}},
		"they were heard unmixed":   {room.Outage{Unmixed: true, Since: frameTime(600)}, stored(2000, 3100), []Period{frames(600, 2000)}},
		"a suspension":              {room.Outage{Suspended: true, Since: frameTime(500)}, stored(3100, 3200), []Period{frames(500, 3100)}},
	} {
		c.outage.At, c.outage.Speakers = frameTime(3000), []rotunda.SSRC{1}
		if got := gapsIn(Room{Outages: []room.Outage{c.outage}, EndedAt: frameTime(9000)}, nil, stored(0, 500), c.next); !slices.Equal(got, c.want) {
			t.Errorf("%s: gaps %v, want %v", name, got, c.want)
		}
	}
}
