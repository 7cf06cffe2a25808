package hls

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
	"rotunda/node/feature"
	"rotunda/node/feature/hls/stream"
	"rotunda/node/rooms"
)

// questionsTimeout is how long a segment waits for the room's questions. They keep loading for the next one.
const questionsTimeout = 20 * time.Millisecond

// contents holds the data that a writer has collected for one segment.
type contents struct {
	audio    stream.Audio
	changes  []change    // the room's states during the segment
	current  *room.State // may be newer
	voices   map[rotunda.SSRC]voice
	captions caption.History

	reporters int // see call
}

// sealer decides what a segment reveals. It belongs to its writer's goroutine.
type sealer struct {
	service *service
	room    *rooms.Room
	writer  string
	since   time.Time // earlier captions may be from a time when the room was locked

	lastLine uint64                 // the Seq of the last caption line that was considered
	heard    map[rotunda.SSRC]int64 // the last segment with each recent speaker
	weight   int
}

// seal makes a segment, without the audio and the captions of users who have been removed.
func (z *sealer) seal(ctx context.Context, in contents) (*segment, error) {
	host, s := z.service.host, in.current
	sum := host.Rooms.Presence(s.ID)
	z.weight = stream.NextWeight(z.weight, max(sum.HLS, in.reporters))
	out := &segment{Writer: z.writer, Number: in.audio.Number}
	out.Missing, out.Early = in.audio.Missing()
	state := hlswire.State{
		Writer: z.writer, Number: out.Number, Time: z.room.Time(in.audio.Begins), Weight: z.weight, Questions: z.questions(ctx, s),
		Missing:  int(out.Missing.Milliseconds()),
		Presence: hlswire.Presence{Listeners: sum.Listeners, HLS: sum.HLS, Questions: sum.Questions, Reactions: sum.Reactions},
	}
	for _, ssrc := range slices.Sorted(maps.Keys(in.voices)) {
		if z.service.withdrawn(s, in.voices[ssrc]) {
			in.audio.Withdraw(ssrc)
			state.Withdrawn = append(state.Withdrawn, ssrc)
		}
	}
	state.Speech = in.audio.Speech()
	maps.DeleteFunc(z.heard, func(_ rotunda.SSRC, last int64) bool { return last < out.Number-stream.Kept })
	for ssrc := range state.Speech {
		z.heard[ssrc], out.Voices = out.Number, append(out.Voices, in.voices[ssrc])
	}
	for _, e := range in.captions.After(z.lastLine) {
		z.lastLine = e.Line.Seq
		v := voiceOf(s, e.Line.Speaker)
		if e.Line.End.Before(z.since) || e.Line.Start.Before(v.Removed) || z.service.withdrawn(s, v) {
			continue
		}
		if state.Captions = append(state.Captions, e.JSON); !slices.Contains(out.Voices, v) {
			out.Voices = append(out.Voices, v)
		}
	}
	for i, c := range in.changes {
		view, err := z.service.viewOf(c.state)
		if err != nil {
			return nil, err
		}
		if state.Views = append(state.Views, view); i > 0 {
			state.Views[i].At = int(max(0, c.at.Sub(in.audio.Begins).Milliseconds()))
		}
	}
	box, err := state.Box()
	out.Body = append(box, in.audio.Fragment()...)
	return out, err
}

// questions returns the room's public questions, or nil.
func (z *sealer) questions(ctx context.Context, s *room.State) json.RawMessage {
	source, ok := feature.Find[feature.Questions](z.service.host.Features)
	if !ok || s.QuestionPolicy() == room.QuestionsOff {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, questionsTimeout)
	defer cancel()
	list, _ := source.PublicQuestions(ctx, s) // clients keep the previous list
	return list
}
