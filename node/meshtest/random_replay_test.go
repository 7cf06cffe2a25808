package meshtest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/internal/replay"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/ops/admin"
)

const (
	// powerCutCost is how much of a live recording may be lost before a node fails.
	powerCutCost = 5 * time.Second
	// repairWithin is how long after the end of a room a damaged copy may go unnoticed.
	repairWithin = 3 * time.Minute
	// resumeWithin is how long after the repair of a disk a recording may stay suspended, including its new announcement.
	resumeWithin = 32 * time.Second
	// placedWithin is how far from the time at which it was spoken a recording may place a frame.
	placedWithin = 3 * time.Second
)

// frames is a set of a speaker's frames, by their number since the story began.
type frames map[int]bool

// replayIndex is the part of a recording's index that the story checks.
type replayIndex struct {
	Began    time.Time
	Complete bool
	Gaps     []struct{ From, Until time.Time }
	Skips    []struct{ At, Length float64 }
	Turns    []struct {
		User        rotunda.UserID
		From, Until float64
	}
}

// timeAt returns the time of day of a position in the recording.
func (x replayIndex) timeAt(position time.Duration) time.Time {
	at := x.Began.Add(position)
	for _, skip := range x.Skips {
		if skip.At <= position.Seconds() {
			at = at.Add(time.Duration(skip.Length * float64(time.Second)))
		}
	}
	return at
}

func (s *story) spokenAt(frame int) time.Time {
	return s.began.Add(time.Duration(frame) * rotunda.FrameDuration)
}

// frameNear returns the frame with a symbol that was spoken nearest to a time. A voice repeats after VoiceLength.
func (s *story) frameNear(symbol int, at time.Time) int {
	return symbol + symbolCount*int(at.Sub(s.spokenAt(symbol)).Round(VoiceLength)/VoiceLength)
}

// offsets returns the errors that a node's clock may have had, including none.
func (s *story) offsets() []time.Duration {
	all := []time.Duration{0}
	for _, f := range s.faults {
		for _, earlier := range all {
			if !slices.Contains(all, earlier+f.offset) {
				all = append(all, earlier+f.offset)
			}
		}
	}
	return all
}

// decodeSessions finds the frames of each speaker that any listener has heard.
func (s *story) decodeSessions() {
	type key struct {
		payload string
		cycle   time.Duration
	}
	decoded := map[key]bool{} // the listeners receive the same program, so most packets need decoding only once
	for _, session := range s.sessions {
		packets := session.ordered()
		needed := make([]bool, len(packets)+2*matchMin)
		for i, r := range packets {
			if k := (key{string(r.Payload), r.Arrival.Sub(s.began) / (VoiceLength / 2)}); !decoded[k] {
				decoded[k] = true
				copy(needed[max(0, i-matchMin):], slices.Repeat([]bool{true}, 2*matchMin))
			}
		}
		decoder, err := opus.NewDecoder()
		s.check(err)
		var audio []float32
		var from []int // for each frame of audio, the index of its packet
		var samples [opus.SamplesMax]float32
		for i, r := range packets {
			if !needed[i] {
				continue
			}
			if n, err := decoder.Decode(r.Payload, samples[:]); err == nil {
				for audio = append(audio, samples[:n]...); len(from)*rotunda.FrameTicks <= len(audio); {
					from = append(from, i)
				}
			}
		}
		for _, p := range s.speakers {
			symbols := p.voice.Hear(audio)
			packetOf := func(i int) int { return from[symbols[i].At/rotunda.FrameDuration] }
			for i := 0; i+matchMin <= len(symbols); i++ { // only the middle of a match is certain; its ends may belong to other audio
				run, r := symbols[i:i+matchMin], packets[packetOf(i+matchMin/2)]
				consecutive := run[0].Number >= 0 && packetOf(i+matchMin-1)-packetOf(i) <= 2*matchMin
				// The decoder joins the audio around a loss, where the tones before it may equal the missing ones.
				skipped := rotunda.DurationOf(int32(packets[packetOf(i+matchMin-1)].Timestamp-packets[packetOf(i)].Timestamp)) - (run[matchMin-1].At - run[0].At)
				consecutive = consecutive && skipped <= 3*rotunda.FrameDuration
				for j, symbol := range run {
					consecutive = consecutive && symbol.Number == run[0].Number+j
				}
				if consecutive && hasSource(r, p.ssrc) {
					p.heard[s.frameNear(run[matchMin/2].Number, r.Arrival.Add(time.Second-VoiceLength/2))] = string(session.node) + " at " + clock(r.Arrival)
				}
			}
		}
	}
}

// fetch requests a part of the replay from a node, and repeats the request while the node says that it is unavailable.
func (s *story) fetch(at *storyServer, path string) (status int, body []byte) {
	return s.fetchAs(s.host.User, at, api.RoomPath(s.room, path))
}

func (s *story) fetchAs(u *User, at *storyServer, path string) (status int, body []byte) {
	s.AwaitEvery(time.Second, string(at.ID)+" serves "+path, func() bool {
		res, err := u.At(at.Node()).Send(s.t.Context(), http.MethodGet, path, nil, "")
		if status = StatusOf(err); err == nil {
			defer res.Body.Close()
			status = res.StatusCode
			body, err = io.ReadAll(res.Body)
		}
		if err != nil {
			s.logger().Info("story: no replay", "node", at.ID, "path", path, "error", err)
		}
		return err == nil || status == http.StatusNotFound
	})
	return status, body
}

// download returns the replay's index, and the frames in the track of each speaker.
func (s *story) download(at *storyServer) (x replayIndex, tracks []frames) {
	if status, body := s.fetch(at, "/recording"); status == http.StatusOK {
		s.check(json.Unmarshal(body, &x))
	}
	offsets := s.offsets()
	for _, p := range s.speakers {
		track := frames{}
		if status, body := s.fetch(at, "/recording/tracks/"+p.ID()); status == http.StatusOK {
			if p.symbols == nil || !bytes.Equal(body, p.track) {
				p.track, p.symbols = body, s.symbolsIn(p, x, body)
			}
			for _, symbol := range p.symbols {
				for _, offset := range offsets {
					spoken := x.timeAt(symbol.At).Add(-offset)
					if frame := s.frameNear(symbol.Number, spoken); symbol.Number >= 0 && s.spokenAt(frame).Sub(spoken).Abs() < placedWithin {
						track[frame] = true
					}
				}
			}
		}
		tracks = append(tracks, track)
	}
	return x, tracks
}

// symbolsIn returns the symbols in a speaker's track. The host's packets are stored unchanged, so they are identified exactly, also between losses.
func (s *story) symbolsIn(p *storySpeaker, x replayIndex, track []byte) (symbols []Symbol) {
	if p != s.host {
		audio, err := opus.DecodeFile(bytes.NewReader(track), 1000*pcm.Rate)
		s.check(err)
		return x.withFadeIns(numberShortTurns(p.voice.Hear(audio)))
	}
	sent, err := p.voice.packets(rotunda.FrameDuration)
	s.check(err)
	file, err := opus.NewReader(bytes.NewReader(track))
	var stored [][]byte
	var positions []time.Duration
	for ticks := 0; err == nil; {
		var packet opus.FilePacket
		packet, err = file.Next()
		stored, positions = append(stored, packet.Payload), append(positions, rotunda.DurationOf(ticks-file.Head().PreSkip+opus.Lookahead))
		ticks += packet.Ticks
	}
	numbers := map[string][]int{}
	for n, payload := range sent {
		numbers[string(payload)] = append(numbers[string(payload)], n)
	}
	for i, payload := range stored {
		for _, n := range numbers[string(payload)] { // the neighbors decide between equal packets
			fits := func(d int) bool {
				return i+d >= 0 && i+d < len(stored) && bytes.Equal(stored[i+d], sent[(n+d+len(sent))%len(sent)])
			}
			if len(numbers[string(payload)]) == 1 || fits(-1) && fits(-2) || fits(1) && fits(2) {
				symbols = append(symbols, Symbol{Number: n, At: positions[i]})
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		s.t.Errorf("read the host's track: %v", err)
	}
	return symbols
}

// numberShortTurns numbers the symbols of turns that are too short for Voice.Hear. A track has no other voice that could cause a false match.
func numberShortTurns(symbols []Symbol) []Symbol {
	for i := 0; i+uniqueTones <= len(symbols); i++ {
		run, tones := symbols[i:i+uniqueTones], make([]byte, uniqueTones)
		for j, symbol := range run {
			tones[j] = symbol.tone
		}
		first, last := bytes.Index(melody(), tones), run[uniqueTones-1]
		if first >= 0 && last.Number < 0 && last.At-run[0].At <= uniqueTones*rotunda.FrameDuration {
			for j := range run {
				run[j].Number = first + j
			}
		}
	}
	return symbols
}

// withFadeIns adds the symbols that are too weak to detect because they follow inserted silence, as at a step of the clock.
func (x replayIndex) withFadeIns(symbols []Symbol) []Symbol {
	all := slices.Clone(symbols)
	for i := 1; i < len(symbols); i++ {
		a, b := symbols[i-1], symbols[i]
		if a.Number >= 0 && b.Number-a.Number <= 3 && x.timeAt(b.At).Sub(x.timeAt(a.At)) > time.Second {
			for n := a.Number + 1; n < b.Number; n++ {
				all = append(all, Symbol{Number: n, At: b.At})
			}
		}
	}
	return all
}

// consentOf returns since when a speaker has certainly consented, and until when they have certainly not. Either may be zero.
func (s *story) consentOf(p *storySpeaker) (since, notUntil time.Time) {
	var withdrawn time.Time
	for _, r := range s.requests {
		if r.ssrc == p.ssrc && r.action == withdraw && r.outcome != refused {
			if withdrawn = later(withdrawn, s.latest(r)); r.outcome == acknowledged {
				notUntil = r.from
			}
		}
	}
	first := time.Now()
	for _, r := range slices.Backward(s.requests) {
		if r.ssrc != p.ssrc || r.action != consent || r.outcome == refused {
			continue
		}
		if s.latest(r).After(notUntil) {
			first = r.from
		}
		if r.outcome == acknowledged && r.from.After(withdrawn) {
			since = later(r.to, s.recordedFrom)
		}
	}
	return since, later(notUntil, first)
}

// checkReplay checks that the replay has every frame that a listener heard from a consenting speaker, or names the gap. It
// must have nothing that was spoken without consent (invariant 6).
func (s *story) checkReplay() {
	for _, p := range s.speakers {
		p.heard = map[int]string{}
	}
	s.decodeSessions()
	x, tracks := s.download(s.anyServer(s.random))
	if x.Complete != (len(x.Gaps) == 0) && !x.Began.IsZero() {
		s.t.Errorf("the replay has complete: %t and the gaps %v", x.Complete, x.Gaps)
	}
	s.t.Logf("the replay has the gaps %v", x.Gaps)
	erased := s.erasedPeriods()
	for i, p := range s.speakers {
		since, notUntil := s.consentOf(p)
		var unnamed, needless, forbidden Numbers
		for _, frame := range slices.Sorted(maps.Keys(p.heard)) {
			switch at := s.spokenAt(frame); {
			case tracks[i][frame] || since.IsZero() || at.Before(since.Add(enforceWithin)):
			case tracks[i][frame-1] && tracks[i][frame+1] && s.mayBeRealigned(p, at):
			case !s.isNamed(x, at):
				unnamed = append(unnamed, frame)
			case !s.mayBeLost(at) && !s.isWithin(erased, at):
				needless = append(needless, frame)
			}
		}
		for _, frame := range slices.Sorted(maps.Keys(tracks[i])) {
			if s.spokenAt(frame).Before(notUntil.Add(-stallMax)) && tracks[i][frame-1] && tracks[i][frame+1] && len(s.offsets()) == 1 {
				forbidden = append(forbidden, frame)
			}
		}
		if len(unnamed) > 0 {
			near := func(frames []int) Numbers {
				return slices.DeleteFunc(frames, func(n int) bool { return n < unnamed[0]-250 || n > unnamed[0]+250 })
			}
			s.t.Logf("listeners heard %v, and the replay has %v", near(slices.Sorted(maps.Keys(p.heard))), near(slices.Sorted(maps.Keys(tracks[i]))))
		}
		s.wantNone(p, "were heard, but are neither in the replay nor in its gaps", unnamed, x)
		s.wantNone(p, "are lost, although no fault explains that", needless, x)
		s.wantNone(p, "are in the replay without consent", forbidden, x)
		s.t.Logf("%s: %d frames were heard, and %d are in the replay", p.name, len(p.heard), len(tracks[i]))
		p.recorded = tracks[i]
	}
	if len(s.host.heard) == 0 {
		s.t.Error("no listener has heard the host")
	}
}

func (s *story) wantNone(p *storySpeaker, what string, frames Numbers, x replayIndex) {
	var periods []period
	for _, run := range frames.Runs() {
		periods = append(periods, period{s.spokenAt(run[0]), s.spokenAt(run[0] + len(run))})
	}
	if len(frames) > 0 {
		s.t.Errorf("%d frames of %s (%d) %s: %v, the first on %s\nthe replay began at %s, with gaps %v and skips %v",
			len(frames), p.name, p.ssrc, what, periods[:min(len(periods), 8)], p.heard[frames[0]], clock(x.Began), x.Gaps, x.Skips)
	}
}

// isNamed reports whether a gap of the replay covers a time.
func (s *story) isNamed(x replayIndex, at time.Time) bool {
	var gaps []period
	for _, gap := range x.Gaps {
		gaps = append(gaps, period{gap.From, gap.Until})
	}
	return s.isWithin(gaps, at)
}

// isWithin reports whether a frame that was spoken at a time falls into one of the periods, which nodes have timed with their clocks.
func (s *story) isWithin(periods []period, at time.Time) bool {
	const delayMax = 500 * time.Millisecond // a node knows only when a frame arrived
	for _, offset := range s.offsets() {
		for _, p := range periods {
			if (period{p.from.Add(-delayMax), p.to.Add(delayMax)}).contains(at.Add(offset).Round(0)) {
				return true
			}
		}
	}
	return false
}

// mayBeRealigned reports whether a speaker's track may drop a single frame to stay in time. A guest's clock may be fast, and an outage
// or a step of a clock shifts the times of everything that follows.
func (s *story) mayBeRealigned(p *storySpeaker, at time.Time) bool {
	_, shifted := s.disturbed(period{s.began, at.Add(time.Second)}, unreachable|clockWrong)
	return p != s.host || shifted
}

// mayBeLost reports whether a fault may have cost the recording a frame that was spoken at a time.
func (s *story) mayBeLost(at time.Time) bool {
	if _, ok := s.disturbed(period{at, at.Add(powerCutCost)}, unreachable|diskFails); ok {
		return true
	}
	return slices.ContainsFunc(s.faults, func(f *fault) bool {
		switch {
		case f.cause&diskFails != 0:
			suspended := period{f.from, f.to.Add(resumeWithin)}
			for _, outage := range s.faults { // a node that does not run cannot notice the repair
				if outage.cause&unreachable != 0 && outage.overlaps(suspended) {
					suspended.to = later(suspended.to, outage.to.Add(resumeWithin))
				}
			}
			return suspended.contains(at)
		case f.cause&clockWrong != 0: // a node that starts with an earlier time than it had records over its audio
			return slices.ContainsFunc(s.faults, func(outage *fault) bool {
				ahead := f.offset > 0 && outage.effect().to.After(f.from) // a room's timeline keeps its lead until the restart
				restarted := outage.cause&unreachable != 0 && (ahead || outage.effect().overlaps(f.effect()))
				return restarted && at.Before(later(f.effect().to, outage.effect().to).Add(max(0, f.offset)))
			})
		}
		return f.cause&fileLost != 0 && at.Before(f.from.Add(time.Minute)) // the rest of a segment follows its damage
	})
}

// checkReplaySurvives cuts the power of all machines, or damages a copy and later loses the others. A finished replay loses nothing.
func (s *story) checkReplaySurvives() {
	var holders []*storyServer
	for _, r := range CallAdmin(withRole(s.members(), false)[0].Node(), admin.Recordings, admin.None{}) {
		if r.Room == s.room {
			holders = slices.DeleteFunc(s.members(), func(at *storyServer) bool { return !slices.Contains(r.Nodes, at.ID) })
		}
	}
	f := &fault{name: powerCut, cause: unreachable, servers: s.members()}
	if len(holders) > 1 && s.random.IntN(2) == 0 {
		s.random.Shuffle(len(holders), func(i, j int) { holders[i], holders[j] = holders[j], holders[i] })
		f.name, f.servers = holders[0].files.damage(s.random, "recordings/"+string(s.room)), holders[1:]
		s.record(f)()
		s.fetch(holders[0], "/recording")
		time.Sleep(repairWithin)
		defer f.kill()()
	} else if replay.Enabled {
		s.record(f)()
		f.kill()()
		holders = withRole(s.members(), false)
		s.Await("all nodes are ready", func() bool {
			return !slices.ContainsFunc(holders, func(at *storyServer) bool { return !at.Node().Ready() })
		})
	} else {
		return
	}
	s.rebuildReplay(holders[0])
	x, tracks := s.download(holders[0])
	for i, p := range s.speakers {
		var lost Numbers
		for n, frame := range slices.Sorted(maps.Keys(p.recorded)) {
			cut := slices.ContainsFunc(s.offsets(), func(offset time.Duration) bool { // a wrong clock may have placed audio there
				return s.spokenAt(frame).Add(offset).Sub(s.began).Abs() < time.Second
			})
			// A decoder fades in after the cut, so the first two frames of the recording may be too weak to detect.
			if !cut && n >= 2 && p.recorded[frame-1] && !tracks[i][frame] && p.heard[frame] != "" && !(tracks[i][frame-1] && tracks[i][frame+1]) {
				lost = append(lost, frame)
			}
		}
		s.wantNone(p, fmt.Sprintf("have left the finished replay after the fault %q", f.name), lost, x)
	}
}

// rebuildReplay makes the host cut half a second before the recording, so that no cached file hides what the segments have lost.
func (s *story) rebuildReplay(at *storyServer) {
	ctx, cancel := context.WithTimeout(s.t.Context(), WaitMax)
	defer cancel()
	cut := map[string]time.Time{"from": s.began, "until": s.began.Add(500 * time.Millisecond)}
	s.check(s.host.At(at.Node()).Call(ctx, http.MethodPatch, api.RoomPath(s.room, "/recording"), map[string]any{"addCuts": []any{cut}}, nil))
}
