// Package pacer turns audio that arrives in bursts into frames of 20 ms in real time.
//
// The queue is bounded, audio leaves in the order in which it arrived, and every mark is returned exactly once. Audio is
// resampled when it is played, so queuing or clearing minutes of it is fast.
//
// The package is pure. A Pacer is not safe for concurrent use.
package pacer

import (
	"errors"
	"time"

	"rotunda"
	"rotunda/node/audio/pcm"
)

// Limits of the queue.
const (
	AudioMax = 3 * time.Minute
	MarksMax = 10000
	// itemsMax bounds the overhead of input that changes its sample rate with every chunk. Other input stays below it.
	itemsMax = 4 * MarksMax
)

// Errors for input that does not fit into the queue.
var (
	ErrAudioFull = errors.New("more than 3 minutes of audio are queued; wait for a mark before sending more")
	ErrMarksFull = errors.New("more than 10000 marks are pending")
)

const (
	frameSamples = rotunda.FrameTicks
	// blockSamples is the length up to which short chunks are merged in the queue.
	blockSamples = 4096
	// tailWait is how long after the last input an incomplete frame waits for more before it is padded.
	tailWait = 60 * time.Millisecond
	// lateMax is the largest delay that the pacer makes up for with a burst. After a longer one it restarts its schedule.
	lateMax = 100 * time.Millisecond
	// paddingMin is the least silence after the end of the audio. It covers the Opus encoder's lookahead of 6.5 ms.
	paddingMin = 312
	// fadeSamples is the length of the fade-out with which Clear avoids a click: 5 ms.
	fadeSamples = 240
	// hangoverFrames is how many silent frames follow a talkspurt unless more audio is queued. Without them, receivers
	// would treat the end as packet loss and conceal it by repeating the last sound.
	hangoverFrames = 2
)

// A Mark is a named position in the queue.
type Mark struct {
	Name    string `json:"name"`
	Cleared bool   `json:"cleared,omitempty"` // audio before the mark was dropped
}

// Output is a frame or a mark. Exactly one of Samples, Packet and Mark is set.
type Output struct {
	Samples   []float32 // 20 ms at 48 kHz; valid until the next call of Pop
	Packet    []byte    // a packet that was passed to PushPacket
	Timestamp uint32    // of a frame, in 48 kHz ticks; it follows the clock across pauses
	Mark      *Mark
}

// item is an entry of the queue: a block of samples, a packet or a mark.
type item struct {
	samples []int16
	rate    int
	packet  []byte
	mark    *Mark
}

func (it *item) duration() time.Duration {
	return time.Duration(len(it.samples)) * time.Second / time.Duration(it.rate)
}

// stagedMark is a mark that has left the queue and waits for the audio before it to be played.
type stagedMark struct {
	mark  *Mark
	after int // samples at 48 kHz that must be played first
}

// A Pacer holds queued audio and marks. The zero value is ready to use.
type Pacer struct {
	items    []item
	queued   time.Duration // audio in items
	marks    int           // in items and stagedMarks
	lastPush time.Time
	unmarked bool // audio was pushed after the last mark

	resamplers  map[int]*pcm.Resampler // by input rate; callers use few rates
	rate        int                    // of the current talkspurt
	open        bool                   // a talkspurt of samples has started and is not padded yet
	fresh       bool                   // no frame of that talkspurt has been played
	staged      []float32              // resampled audio that is played next
	stagedMarks []stagedMark
	hangover    int // silent frames that are still to be played
	scratch     []float32
	frame       [frameSamples]float32

	origin time.Time // when the first frame was played
	index  int64     // the next frame's position after origin, in frames
	due    time.Time // when the last frame ends and the next one may be played
}

// PushSamples queues a copy of mono samples that have the given rate in Hz.
func (p *Pacer) PushSamples(now time.Time, x []float32, rate int) error {
	if len(x) == 0 {
		return nil
	}
	if p.full(time.Duration(len(x)) * time.Second / time.Duration(rate)) {
		return ErrAudioFull
	}
	p.lastPush, p.unmarked = now, true
	for len(x) > 0 {
		if n := len(p.items); n == 0 || p.items[n-1].rate != rate || len(p.items[n-1].samples) >= blockSamples {
			p.items = append(p.items, item{rate: rate, samples: make([]int16, 0, min(len(x), blockSamples))})
		}
		last := &p.items[len(p.items)-1]
		n := min(len(x), blockSamples-len(last.samples))
		p.queued -= last.duration()
		for _, v := range x[:n] {
			last.samples = append(last.samples, pcm.ToInt16(v))
		}
		p.queued += last.duration()
		x = x[n:]
	}
	return nil
}

// PushPacket queues an encoded packet of 20 ms, which must not be empty. The pacer keeps the slice.
func (p *Pacer) PushPacket(packet []byte) error {
	if p.full(rotunda.FrameDuration) {
		return ErrAudioFull
	}
	p.items = append(p.items, item{packet: packet})
	p.queued += rotunda.FrameDuration
	p.unmarked = true
	return nil
}

func (p *Pacer) full(more time.Duration) bool {
	return p.queued+more > AudioMax || len(p.items) >= itemsMax
}

// PushMark queues a mark. Pop returns it when the audio before it has been played. A mark does not end a talkspurt.
func (p *Pacer) PushMark(m Mark) error {
	if p.marks >= MarksMax {
		return ErrMarksFull
	}
	p.items = append(p.items, item{mark: &m})
	p.marks++
	p.unmarked = false
	return nil
}

// Clear empties the queue and returns the pending marks. It also reports whether it dropped audio that followed the last
// mark. If samples were playing, one more frame fades them out. Silent frames may follow.
func (p *Pacer) Clear() (marks []Mark, unmarked bool) {
	p.fill()
	unmarked = p.unmarked && (p.queued > 0 || len(p.staged) > 0)
	for _, s := range p.stagedMarks {
		marks = append(marks, Mark{s.mark.Name, s.mark.Cleared || s.after > 0})
	}
	for _, it := range p.items {
		if it.mark != nil {
			marks = append(marks, Mark{it.mark.Name, true})
		}
	}
	if len(p.staged) == 0 && len(p.items) > 0 { // packets are dropped
		p.hangover = hangoverFrames
	}
	if playing := !p.fresh && (p.open || len(p.staged) > 0); playing {
		p.hangover = hangoverFrames
		p.staged = p.staged[:min(len(p.staged), fadeSamples)]
		for i := range p.staged {
			p.staged[i] *= 1 - float32(i+1)/float32(len(p.staged))
		}
		p.staged = append(p.staged, make([]float32, frameSamples-len(p.staged))...)
	} else {
		p.staged = p.staged[:0]
	}
	p.items, p.stagedMarks, p.queued, p.marks = nil, nil, 0, 0
	p.open, p.fresh, p.unmarked = false, false, false
	return marks, unmarked
}

// Pop returns the next output that is due. Call it until ok is false.
func (p *Pacer) Pop(now time.Time) (out Output, ok bool) {
	if now.Before(p.due) {
		return Output{}, false
	}
	p.fill()
	switch {
	case p.markReady():
		out.Mark = p.stagedMarks[0].mark
		p.stagedMarks = p.stagedMarks[1:]
		p.marks--
		return out, true
	case len(p.staged) >= frameSamples:
	case len(p.items) > 0: // fill stopped at a packet
		out.Packet = p.items[0].packet
		p.queued -= rotunda.FrameDuration
		p.hangover = 0
		p.removeFirst()
		out.Timestamp = p.advance(now)
		return out, true
	case p.open && !now.Before(p.tailDeadline()):
		p.pad()
	case !p.open && p.hangover > 0:
		p.hangover--
		p.staged = append(p.staged, make([]float32, frameSamples)...)
	default:
		return Output{}, false
	}
	copy(p.frame[:], p.staged)
	p.staged = p.staged[:copy(p.staged, p.staged[frameSamples:])]
	for i := range p.stagedMarks {
		p.stagedMarks[i].after -= frameSamples
	}
	return Output{Samples: p.frame[:], Timestamp: p.advance(now)}, true
}

// NextTimeout returns when Pop should be called next. If ok is false, the pacer is empty.
func (p *Pacer) NextTimeout() (at time.Time, ok bool) {
	switch {
	case len(p.items) > 0 || len(p.staged) >= frameSamples || p.markReady():
		return p.due, true
	case p.open:
		return p.tailDeadline(), true
	case p.hangover > 0:
		return p.due, true
	}
	return time.Time{}, false
}

func (p *Pacer) markReady() bool { return len(p.stagedMarks) > 0 && p.stagedMarks[0].after <= 0 }

// tailDeadline returns when an incomplete frame is padded. It waits at least one frame beyond its turn, because a live
// source whose chunks are not whole frames completes it up to that much later.
func (p *Pacer) tailDeadline() time.Time {
	deadline := p.lastPush.Add(tailWait)
	if late := p.due.Add(rotunda.FrameDuration); late.After(deadline) {
		return late
	}
	return deadline
}

// advance moves the schedule past a frame that is played at now, and returns the frame's timestamp.
func (p *Pacer) advance(now time.Time) uint32 {
	if p.origin.IsZero() {
		p.origin, p.due = now, now
	}
	if p.fresh || now.Sub(p.due) > lateMax {
		p.due = now
		p.index = max(p.index, int64(now.Sub(p.origin).Round(rotunda.FrameDuration)/rotunda.FrameDuration))
	}
	timestamp := uint32(p.index * frameSamples)
	p.index++
	p.due, p.fresh = p.due.Add(rotunda.FrameDuration), false
	return timestamp
}

// fill takes items from the queue until a frame is staged, the queue is empty or the next item is a packet.
func (p *Pacer) fill() {
	for len(p.staged) < frameSamples && len(p.items) > 0 {
		switch it := &p.items[0]; {
		case it.mark != nil:
			after := len(p.staged)
			if p.open {
				after += p.resamplers[p.rate].Lookahead() * pcm.Rate / p.rate
			}
			p.stagedMarks = append(p.stagedMarks, stagedMark{it.mark, after})
			p.removeFirst()
		case p.open && it.rate != p.rate:
			p.pad()
		case it.packet != nil:
			return
		default:
			p.stage(it)
		}
	}
}

// stage resamples as much of the first item as the next frame needs.
func (p *Pacer) stage(it *item) {
	if !p.open {
		if p.resamplers == nil {
			p.resamplers = map[int]*pcm.Resampler{}
		}
		if p.resamplers[it.rate] == nil {
			p.resamplers[it.rate] = pcm.NewResampler(it.rate, pcm.Rate)
		}
		p.resamplers[it.rate].Restart()
		p.rate, p.open, p.fresh = it.rate, true, true
	}
	n := min(len(it.samples), ((frameSamples-len(p.staged))*it.rate+pcm.Rate-1)/pcm.Rate)
	p.scratch = p.scratch[:0]
	for _, v := range it.samples[:n] {
		p.scratch = append(p.scratch, float32(v)/(1<<15))
	}
	p.staged = p.resamplers[p.rate].Add(p.staged, p.scratch)
	p.queued -= it.duration()
	it.samples = it.samples[n:]
	p.queued += it.duration()
	if len(it.samples) == 0 {
		p.removeFirst()
	}
}

// pad ends the talkspurt. It drains the resampler and appends silence up to a whole number of frames.
func (p *Pacer) pad() {
	r := p.resamplers[p.rate]
	p.staged = r.Add(p.staged, make([]float32, r.Lookahead()))
	frames := (len(p.staged) + paddingMin + frameSamples - 1) / frameSamples
	p.staged = append(p.staged, make([]float32, frames*frameSamples-len(p.staged))...)
	p.open, p.hangover = false, hangoverFrames
}

func (p *Pacer) removeFirst() {
	p.items[0] = item{}
	if p.items = p.items[1:]; len(p.items) == 0 {
		p.items = nil // release the array
	}
}
