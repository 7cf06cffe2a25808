package link

import (
	"time"
)

const (
	// fastEvery is the heartbeat interval of an end that sends audio. Heartbeats only fill the gaps between frames.
	fastEvery = 20 * time.Millisecond
	// firstTick is the time from the peer's first frame to the next tick. Later ticks then follow the frames closely,
	// instead of coinciding with them, which would make every detection take the longest possible time.
	firstTick = 7 * time.Millisecond
	// slowEvery is the heartbeat interval on a new link and during a probe.
	slowEvery = 50 * time.Millisecond
	// idleEvery is how often an idle link checks that it has received a packet. It must be below half of idleMax.
	idleEvery = time.Second

	// pauseMax is how long an end keeps sending fast heartbeats after its last frame, so that a failure during a pause
	// in speech is detected as quickly as a failure during speech.
	pauseMax = 15 * time.Second
	// unsubscribedPauseMax replaces pauseMax after the peer unsubscribes, because the audio has then probably ended. It is
	// longer than the 400 ms between two frames of a silent speaker.
	unsubscribedPauseMax = time.Second
	// fastMax adds the time for which the end then announces that it stops. If all announcements are lost, the link has
	// timed out anyway.
	fastMax = pauseMax + SilenceMax

	// SilenceMax is the timeout of a link that carries audio or is being probed. It is much longer than suspectAfter,
	// because two overloaded nodes would otherwise spend their time on reconnecting.
	SilenceMax = 500 * time.Millisecond
	// blockedSilenceMax replaces SilenceMax while a peer that has promised datagrams sends only acknowledgements. After an outage, its
	// congestion windows stay full until a probe of QUIC gets through, and the interval of those probes doubles.
	blockedSilenceMax = 4 * SilenceMax
	// greetingSilenceMax is the timeout for a peer that sends a heartbeat every slowEvery.
	greetingSilenceMax = SilenceMax - slowEvery

	// suspectAfter is the silence after which a peer that sends audio is suspect, and streams look for other paths.
	suspectAfter = 4 * fastEvery
	// A link that recovers from a silence of strainAfter loses packets, or its peer is overloaded. For strainMax, it
	// uses strainedSuspectAfter instead, which gives about one false alarm per week at 5 % loss.
	strainAfter          = 3 * fastEvery
	strainedSuspectAfter = 7 * fastEvery
	strainMax            = 5 * time.Minute
	// ackSuspectAfter replaces suspectAfter if the peer only acknowledges. QUIC acknowledges every second packet, so
	// this tolerates six lost acknowledgements in a row.
	ackSuspectAfter = 15 * fastEvery
	// deafFor is how long a peer is suspect after it reports that it receives nothing.
	deafFor = 5 * fastEvery
)

// watchMode is the way in which one end of a link checks that its peer is alive.
type watchMode uint8

const (
	modeGreeting  watchMode = iota // the peer's hello has not arrived: expect a datagram every slowEvery
	modeReceiving                  // the peer sends audio: expect a datagram every fastEvery
	modeSending                    // only this end sends regularly: expect QUIC acknowledgements
	modeProbing                    // this end has sent a heartbeat on an idle link: expect its acknowledgement
	modeIdle                       // expect any packet within idleEvery, and probe otherwise
)

// observation is the input of liveness.update. The fields from datagram on cover the time since the previous update.
type observation struct {
	greeted  bool // the peer's hello has arrived
	busy     bool // the link has subscriptions
	peerFast bool // the peer's latest datagram promises another within fastEvery
	rtt      time.Duration

	datagram     bool // a datagram or control message arrived
	packet       bool // any QUIC packet arrived, including acknowledgements
	deaf         bool // the peer reported that it receives nothing
	frames       bool // this end sent frames
	unsubscribed bool // the peer ended a subscription
	probe        bool // Link.Probe was called
}

// beat tells the writer whether to send a heartbeat. The zero value sends none.
type beat struct {
	send    bool
	gap     time.Duration // skip the heartbeat if a datagram was sent within this time
	promise bool          // promise the next datagram within fastEvery
	silence time.Duration // how long the peer has been silent, if that makes it suspect
}

// verdict is the output of liveness.update.
type verdict struct {
	beat    beat
	suspect bool
	dead    bool
	restart bool // restart the ticker with the interval liveness.every
}

// liveness decides when one end of a link sends heartbeats, and when its peer is suspect or dead. It measures time by
// adding up ticks and not with a clock: a stalled process misses ticks too, and must not blame its peers for the stall.
// It does no I/O.
type liveness struct {
	mode    watchMode
	every   time.Duration // interval of the ticker
	sending time.Duration // interval of this end's regular heartbeats; 0: it sends none

	silent   time.Duration // since the last sign of life; negative while the first one cannot have arrived yet
	noPacket time.Duration // since any packet arrived
	quiet    time.Duration // since this end sent a frame
	age      time.Duration // of the link
	trailing time.Duration // the age until which a sent frame may belong to a subscription that has ended
	deaf     time.Duration // for how much longer the peer's report that it receives nothing holds
	strained time.Duration // for how much longer strainedSuspectAfter applies
}

func newLiveness() liveness {
	return liveness{every: slowEvery, sending: slowEvery, silent: -handshakeMax, quiet: fastMax}
}

// update processes an observation. ticked is whether the ticker has fired; otherwise, no time is counted.
func (v *liveness) update(o observation, ticked bool) (out verdict) {
	var elapsed time.Duration
	if ticked {
		elapsed = v.every
	}
	heard := o.datagram || o.packet && v.mode != modeGreeting && v.mode != modeReceiving
	if heard {
		if v.mode == modeReceiving && v.silent >= strainAfter {
			v.strained = strainMax
		}
		if v.silent > 0 || v.mode != modeSending { // a packet that was in flight does not bring the first acknowledgement sooner
			v.silent = 0
		}
	}
	if o.deaf {
		v.deaf = deafFor
	}
	if o.packet {
		v.noPacket = 0
	}
	v.noPacket += elapsed
	deaf := v.deaf > 0
	v.silent, v.deaf, v.strained = v.silent+elapsed, v.deaf-elapsed, v.strained-elapsed

	promise := v.pace(o, elapsed)
	mode, probe := v.nextMode(o, heard, ticked)
	changed := mode != v.mode
	if changed || probe {
		v.mode, v.silent = mode, min(v.silent, 0)
		if mode == modeSending || mode == modeProbing {
			v.silent = min(v.silent, -o.rtt)
		}
	}
	every := v.interval()
	if changed && mode == modeReceiving {
		every = firstTick
	}
	out.restart, v.every = every != v.every || probe, every

	overdue := o.busy && v.overdue()
	out.suspect = overdue || o.busy && mode == modeReceiving && deaf
	out.dead = v.dead()
	switch {
	case mode == modeProbing:
		out.beat.send = probe || ticked
	case v.sending == 0 || !ticked:
	case overdue && promise:
		out.beat = beat{send: true, promise: true, silence: v.silent}
	default:
		// A tick that comes slightly early must not suppress a fast heartbeat. For slow ones, the same gap limits the
		// pause between two datagrams to 70 ms.
		out.beat = beat{send: true, gap: fastEvery - time.Millisecond, promise: promise}
	}
	return out
}

// pace sets the interval of this end's regular heartbeats, and reports whether they promise that fast pace.
func (v *liveness) pace(o observation, elapsed time.Duration) (promise bool) {
	v.age, v.quiet = v.age+elapsed, v.quiet+elapsed
	if o.frames {
		v.quiet = 0
	}
	if o.unsubscribed {
		v.trailing = v.age + 2*fastEvery
	}
	if v.age < v.trailing {
		v.quiet = max(v.quiet, pauseMax-unsubscribedPauseMax)
	}
	if !o.busy {
		v.quiet = max(v.quiet, pauseMax)
	}
	switch {
	case o.greeted && v.quiet < fastMax:
		v.sending, promise = fastEvery, v.quiet < pauseMax
	case !o.greeted || v.age < handshakeMax: // until it has this end's hello, a new peer also expects slow heartbeats
		v.sending = slowEvery
	default:
		v.sending = 0
	}
	return promise
}

// nextMode returns the mode from now on, and whether a probe begins.
func (v *liveness) nextMode(o observation, heard, ticked bool) (mode watchMode, probe bool) {
	switch {
	case o.peerFast && o.greeted:
		return modeReceiving, false
	case !o.greeted:
		return modeGreeting, false
	case v.sending > 0:
		return modeSending, false
	case o.probe && (heard || v.mode != modeProbing):
		return modeProbing, true
	case heard, v.mode == modeIdle && !ticked:
		return modeIdle, false
	}
	return modeProbing, v.mode != modeProbing
}

// interval returns the time until the next tick.
func (v *liveness) interval() time.Duration {
	switch {
	case v.mode == modeReceiving:
		return fastEvery
	case v.sending > 0:
		return v.sending
	case v.mode == modeProbing: // wait for the acknowledgement, then repeat the heartbeat
		return slowEvery - min(v.silent, 0)
	}
	return idleEvery
}

// dead reports whether the peer has been silent for long enough to end the link.
func (v *liveness) dead() bool {
	switch v.mode {
	case modeGreeting:
		return v.silent >= greetingSilenceMax
	case modeReceiving:
		return min(v.silent, v.noPacket) >= SilenceMax || v.silent >= blockedSilenceMax
	}
	return v.silent >= SilenceMax && v.mode != modeIdle
}

// overdue reports whether the peer has been silent for long enough to be suspect.
func (v *liveness) overdue() bool {
	switch {
	case v.mode == modeReceiving && v.strained > 0:
		return v.silent >= strainedSuspectAfter
	case v.mode == modeReceiving:
		return v.silent >= suspectAfter
	}
	return v.mode == modeSending && v.sending == fastEvery && v.silent >= ackSuspectAfter
}
