package audio_test

import (
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/internal/network/memnet"
	"rotunda/node/media/ingest"
	"rotunda/node/meshtest"
)

const (
	// offsetMax is how far recorded audio may be from the time when it was spoken, besides the time that the sender held it.
	offsetMax = 150 * time.Millisecond
	// shiftMax limits the variation of that offset within a recording.
	shiftMax = 60 * time.Millisecond
	// adaptWithin is how much speech in bursts the live mix may need to adapt its delay.
	adaptWithin = time.Second
	// catchUpSpeed is how much faster than real time a node forwards the packets of a stall.
	catchUpSpeed = 20
	// tail is audio after the checked part, which gives the checker enough context to number the last frames.
	tail = 200 * time.Millisecond
	// deliveredWithin is how long after the last packet all live outputs have played it.
	deliveredWithin = 1500 * time.Millisecond
)

// singleHabits returns each habit by itself, by name.
func singleHabits() map[string]meshtest.Habits {
	all := map[string]meshtest.Habits{
		"perfect":       {},
		"wobble":        {Wobble: true, NoLevels: true},
		"step-back":     {Jump: -500 * time.Millisecond},
		"jump-forward":  {Jump: 30 * time.Second},
		"stray":         {Stray: time.Hour},
		"wrap":          {Wrap: true},
		"sequence-jump": {SequenceJump: 20000},
		"new-ssrc":      {NewSSRC: true},
		"fast-clock":    {Drift: 0.003},
		"slow-clock":    {Drift: -0.003},
		"bursts":        {Burst: 200 * time.Millisecond},
		"dtx":           {DTX: true},
		"stall-500ms":   {Stall: 500 * time.Millisecond},
		"stall-3s":      {Stall: 3 * time.Second},
		"stall-9.9s":    {Stall: 9900 * time.Millisecond}, // a node ends a session after 10 s without packets
	}
	for _, length := range meshtest.PacketLengths {
		if length != rotunda.FrameDuration {
			all[fmt.Sprint("packets-", length)] = meshtest.Habits{Packet: length}
		}
	}
	return all
}

// bundledHabits covers every habit and packet length with few rooms.
func bundledHabits() map[string]meshtest.Habits {
	const ms = time.Millisecond
	return map[string]meshtest.Habits{
		"perfect":             {},
		"wobble,bursts":       {Wobble: true, NoLevels: true, Burst: 200 * ms},
		"2.5ms,wrap":          {Packet: 5 * ms / 2, Wrap: true},
		"5ms,stray":           {Packet: 5 * ms, Stray: time.Hour},
		"10ms,stall-3s":       {Packet: 10 * ms, Stall: 3 * time.Second},
		"40ms,step-back":      {Packet: 40 * ms, Jump: -500 * ms},
		"60ms,dtx,fast-clock": {Packet: 60 * ms, DTX: true, Drift: 0.003},
		"80ms,jump-forward":   {Packet: 80 * ms, Jump: 30 * time.Second},
		"100ms,sequence-jump": {Packet: 100 * ms, SequenceJump: 20000},
		"120ms,new-ssrc":      {Packet: 120 * ms, NewSSRC: true},
	}
}

// A guest with imperfect habits speaks alone, which is forwarded, or together with the host, which is mixed. The recording and
// the guest's track have every frame at the time when it was spoken. A live output may lack only frames that were delayed,
// and that the home counted as late. ROTUNDA_THOROUGH adds each habit by itself, and random combinations.
func TestEveryPacketIsHeard(t *testing.T) {
	t.Parallel()
	seeds, combinations, cases := 1, 0, bundledHabits()
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		seeds, combinations = 3, 20
		maps.Copy(cases, singleHabits())
	}
	for seed := range uint64(seeds) {
		for i := range uint64(combinations) {
			cases[fmt.Sprint("combination-", i)] = meshtest.RandomHabits(rand.New(rand.NewPCG(seed, i)))
		}
		for habit, h := range cases {
			for _, mode := range []string{"forwarded", "mixed"} {
				r := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(habit+mode)))))
				h.Seed, h.At = r.Uint64(), time.Duration(50+r.IntN(50))*rotunda.FrameDuration
				c := &heardCase{habits: h, mixed: mode == "mixed", remote: r.IntN(2) == 0, phase: time.Duration(r.Int64N(int64(rotunda.FrameDuration)))}
				t.Run(fmt.Sprintf("seed=%d/%s/%s", seed, habit, mode), c.run)
			}
		}
	}
}

// heardCase is one room of TestEveryPacketIsHeard.
type heardCase struct {
	habits        meshtest.Habits
	mixed, remote bool
	phase         time.Duration // shifts the guest's packets against the mixer's clock

	length      time.Duration // of the speech
	guest, host *meshtest.Speaker
	late        int // frames that came too late for the mix
	outputs     []output
}

func (c *heardCase) run(t *testing.T) {
	t.Parallel()
	synctest.Test(t, c.speak)
	t.Logf("habits %+v, remote %t, %d frames late for the mix", c.habits, c.remote, c.late)
	for _, o := range c.outputs {
		t.Run(o.name, func(t *testing.T) { c.check(t, o) })
	}
}

func (c *heardCase) speak(t *testing.T) {
	c.length = (3600*time.Millisecond + c.habits.Stall).Round(rotunda.FrameDuration)
	if math.Abs(c.habits.Drift) > 0.001 { // the clocks must diverge by more than a frame
		c.length = max(c.length, 3*meshtest.Phrase)
	}
	s := newStudio(t, c.remote)
	if c.mixed {
		c.host = s.host.Say(s.room, meshtest.MiddleVoice, c.length+time.Second, meshtest.Habits{})
	}
	time.Sleep(c.phase)
	c.guest = s.guest.Say(s.room, meshtest.LowVoice, c.length+tail, c.habits)
	t.Logf("the guest's voice starts at %s", c.guest.Time(0).Format("15:04:05.000"))
	time.Sleep(c.length + min(c.habits.Stall, ingest.LiveMax) + deliveredWithin) // live outputs play the end of a stall late
	c.late = int(s.home.Metric("rotunda_mix_late_frames_total"))
	c.outputs = s.finish()
}

func (c *heardCase) check(t *testing.T, o output) {
	samples := o.decode(t)
	guest := meshtest.LowVoice.Check(samples, 0, c.length)
	if c.mixed && o.name != "track" {
		guest.Missing = withoutShortened(guest.Missing)
	}
	if o.index == nil {
		guest.Missing, guest.Repeated = c.withoutLate(t, c.withoutSplit(guest.Missing)), c.withoutSplit(guest.Repeated)
	} else {
		wantOnTime(t, "guest", guest, c.guest, o.index, c.habits)
	}
	wantWhole(t, "guest", guest)
	if c.mixed && o.name != "track" {
		host := meshtest.MiddleVoice.Check(samples, meshtest.Pause, c.length)
		host.Missing = withoutShortened(host.Missing)
		wantWhole(t, "host", host)
		if o.index != nil {
			wantOnTime(t, "host", host, c.host, o.index, meshtest.Habits{})
		}
	}
}

// withoutShortened removes up to two isolated frames. To reduce its delay, the mixer cuts up to 15 ms from a frame, and the checker
// sometimes cannot recognize the rest. Forwarded audio and tracks are never shortened.
func withoutShortened(missing meshtest.Numbers) (rest meshtest.Numbers) {
	removed := 0
	for _, run := range missing.Runs() {
		if len(run) == 1 && removed < 2 {
			removed++
		} else {
			rest = append(rest, run...)
		}
	}
	return rest
}

// withoutSplit removes the two symbols around the start of a stall, if the node re-encodes the packets. The encoder's delay puts a part of
// each into the frame after the gap, where the checker finds the first one again or misses the second.
func (c *heardCase) withoutSplit(symbols meshtest.Numbers) meshtest.Numbers {
	h, first := c.habits, int(c.habits.At/rotunda.FrameDuration)
	if h.Stall == 0 || h.Packet == 0 || h.Packet >= rotunda.FrameDuration {
		return symbols
	}
	return slices.DeleteFunc(symbols, func(n int) bool { return n == first-1 || n == first })
}

// withoutLate removes the missing frames that were delayed on their way to the node, and checks that the home counted them.
func (c *heardCase) withoutLate(t *testing.T, missing meshtest.Numbers) (rest meshtest.Numbers) {
	h := c.habits
	held := max(h.Packet, rotunda.FrameDuration) + h.Burst
	var delayed meshtest.Numbers
	for _, n := range missing {
		at := time.Duration(n) * rotunda.FrameDuration
		stalled := h.Stall > 0 && at >= h.At-held && at <= h.At+h.Stall+h.Stall/(catchUpSpeed-1)+held
		if stalled || h.Burst > 0 && at < meshtest.Pause+adaptWithin {
			delayed = append(delayed, n)
		} else {
			rest = append(rest, n)
		}
	}
	// A decoder may need a frame to recover from each gap. While a burst arrives, the mix plays single frames of it, which the checker cannot number.
	fragments := int(min(h.Stall, ingest.LiveMax) / catchUpSpeed / rotunda.FrameDuration)
	if len(delayed) > c.late+min(c.late, len(delayed.Runs())+fragments) {
		t.Errorf("guest: %v were delayed and are missing, but the home counted %d as late", delayed, c.late)
	}
	return rest
}

func wantWhole(t *testing.T, who string, r meshtest.Report) {
	t.Helper()
	for fault, frames := range map[string]meshtest.Numbers{"missing": r.Missing, "repeated": r.Repeated, "out of order": r.Reordered} {
		if len(frames) > 0 {
			t.Errorf("%s: %s: %v", who, fault, frames)
		}
	}
}

// wantOnTime checks that a recording has the frames at the time when they were spoken.
func wantOnTime(t *testing.T, who string, r meshtest.Report, speaker *meshtest.Speaker, index *recordingIndex, h meshtest.Habits) {
	t.Helper()
	if len(r.Heard) == 0 {
		return // wantWhole reports this
	}
	position := func(s meshtest.Symbol) time.Duration { return time.Duration(s.Number) * rotunda.FrameDuration }
	offset := func(s meshtest.Symbol) time.Duration {
		return index.time(s.At).Sub(speaker.Time(position(s))).Round(time.Millisecond)
	}
	byOffset := func(a, b meshtest.Symbol) int { return int(offset(a) - offset(b)) }
	least, most := slices.MinFunc(r.Heard, byOffset), slices.MaxFunc(r.Heard, byOffset)
	limit, shift := offsetMax+h.Packet+h.Burst, shiftMax+h.Burst
	if offset(least) < -offsetMax || offset(most) > limit || offset(most)-offset(least) > shift {
		t.Errorf("%s: the frame at %v is recorded %v after it was spoken and the one at %v after %v, want at most %v and a difference of at most %v",
			who, position(least), offset(least), position(most), offset(most), limit, shift)
	}
}

// A muted guest keeps sending, in another voice. A stall delays those packets until after the unmute. No output has them.
func TestDelayedMutedAudioIsNeverHeard(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]mutedCase{
		"stall-during-mute": {stallAt: 1800 * time.Millisecond},
		"stall-before-mute": {stallAt: 900 * time.Millisecond},
		"slow-recovery":     {stallAt: 1800 * time.Millisecond, limits: memnet.Limits{Rate: 200_000}},
	} {
		modes := []string{"forwarded", "mixed"}
		if name != "stall-during-mute" {
			modes = meshtest.Scale(modes[:1], modes)
		}
		for _, mode := range modes {
			t.Run(name+"/"+mode, func(t *testing.T) {
				t.Parallel()
				var outputs []output
				synctest.Test(t, func(t *testing.T) { outputs = c.speak(t, mode == "mixed") })
				for _, o := range outputs {
					samples := o.decode(t)
					if leaked := meshtest.HighVoice.Hear(samples); len(leaked) > 0 {
						t.Errorf("%s has %d frames of the muted period, from %v to %v", o.name, len(leaked), leaked[0].At, leaked[len(leaked)-1].At)
					}
					wantWhole(t, o.name+" after the stall", meshtest.LowVoice.Check(samples, 2*meshtest.Phrase, mutedCaseLength))
				}
			})
		}
	}
}

// mutedCase is one room of TestDelayedMutedAudioIsNeverHeard.
type mutedCase struct {
	stallAt time.Duration
	limits  memnet.Limits
}

const mutedCaseLength = 6 * time.Second

func (c mutedCase) speak(t *testing.T, mixed bool) []output {
	const muteAt, unmuteAt, stallEnd = 1200 * time.Millisecond, 2600 * time.Millisecond, 3400 * time.Millisecond
	s := newStudio(t, false)
	if mixed {
		s.host.Say(s.room, meshtest.MiddleVoice, mutedCaseLength+time.Second, meshtest.Habits{})
	}
	speaker := s.guest.Say(s.room, meshtest.LowVoice, mutedCaseLength+tail, meshtest.Habits{})
	link, mute := s.guest.LinkTo(s.home), s.path("/participants/"+string(s.guest.User)+"/mute")
	link.SetLimits(c.limits)
	time.AfterFunc(c.stallAt, func() { link.Stall(stallEnd - c.stallAt) })

	time.Sleep(muteAt)
	s.host.Expect(http.StatusOK, "POST", mute, "")
	time.Sleep(rotunda.FrameDuration) // the current packet began before the mute
	speaker.SetVoice(meshtest.HighVoice)
	time.Sleep(time.Until(speaker.Time(unmuteAt)))
	speaker.SetVoice(meshtest.LowVoice)
	s.guest.At(s.far).Expect(http.StatusOK, "DELETE", mute, "") // the link to this node is not stalled
	if s.host.AwaitSpeaker(s.room, s.guest); time.Now().After(speaker.Time(stallEnd)) {
		t.Fatal("the stall ended before the unmute")
	}
	time.Sleep(time.Until(speaker.Time(mutedCaseLength + deliveredWithin)))
	return s.finish()
}
