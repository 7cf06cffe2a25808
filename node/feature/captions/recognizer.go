package captions

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/media/audiosocket"
	"rotunda/node/membership"
	"rotunda/node/recognize"
	"rotunda/node/rooms"
)

const (
	tapRetry           = time.Second      // delay before a room's tap is opened again
	postTimeout        = 10 * time.Second // how long a recognized line may take to be accepted
	postRetry          = 500 * time.Millisecond
	recognizerLogEvery = 10 * time.Second // least time between a room's warnings of one kind
)

// recognizer is this node's speech recognizer. The node runs it for each live room whose home it is and whose log has
// the recognizer switched on, so recognition follows takeovers and drains without coordination of its own.
type recognizer struct {
	engine     recognize.Recognizer
	language   string        // overrides each room's language; may be empty
	restricted bool          // engine may receive the audio of rooms that are restricted to regions
	slots      chan struct{} // holds one value for each room that is being transcribed; never closed
}

// openRecognizer returns the recognizer that the configuration names, or nil if there is none.
func openRecognizer(cfg config.Config, n network.Network) (*recognizer, error) {
	c := cfg.Captions
	if !c.Enabled() {
		return nil, nil
	}
	engine, err := c.Open(n)
	if err != nil {
		return nil, err
	}
	language, _ := caption.ParseLanguage(c.Language) // config.Load has checked it; empty if it is unset
	return &recognizer{engine: engine, language: language, restricted: c.Within(cfg.Region), slots: make(chan struct{}, c.RoomsMax())}, nil
}

// scope returns which rooms r accepts. r may be nil.
func (r *recognizer) scope() membership.RecognizerScope {
	switch {
	case r == nil:
		return membership.RecognizeNone
	case r.restricted:
		return membership.RecognizeAll
	}
	return membership.RecognizeUnrestricted
}

// recognizerAvailable reports whether a host may switch the recognizer on. The room's home must have one that the room
// may use.
func (sv *service) recognizerAvailable(s *room.State) bool {
	scope := sv.host.Peers.Recognizer(s.Home)
	return scope == membership.RecognizeAll || scope == membership.RecognizeUnrestricted && len(s.Fence) == 0
}

// recognition is the state of the recognizer in one room.
type recognition struct {
	language string             // of the running task; empty if there is none
	stop     context.CancelFunc // ends that task
}

// The reasons why a recognizer that is switched on produces no captions.
const (
	problemFailing     = "failing"
	problemWaiting     = "waiting"
	problemUnavailable = "unavailable"
)

// updateRecognizer starts, restarts or stops a room's recognition task. The caller holds the room's lock.
func (sv *service) updateRecognizer(c *roomCaptions, s *room.State) {
	current, language := &c.recognition, ""
	if s.Captions.Recognizer && s.Phase == room.Live && s.Home == sv.host.Config.ID {
		language = s.CaptionLanguage()
	}
	if language == current.language {
		return
	}
	if current.language != "" {
		current.stop()
	}
	if current.language = language; language != "" {
		problem := new(atomic.Value)
		c.recognizerProblem.Store(problem)
		current.stop = c.room.Go(func(ctx context.Context) { sv.transcribe(ctx, s, language, problem) })
	}
}

// transcribe produces a room's machine captions until ctx ends. It keeps the current problem, or "", in problem.
func (sv *service) transcribe(ctx context.Context, s *room.State, language string, problem *atomic.Value) {
	defer problem.Store("")
	rec, logger := sv.recognizer, sv.host.Logger.With("room", s.ID)
	count := func(state string) (undo func()) {
		gauge := sv.host.Metrics.Recognizer.Rooms.With(state)
		gauge.Add(1)
		return func() { gauge.Add(-1) }
	}
	if rec == nil || len(s.Fence) > 0 && !(rec.restricted && s.Fence.Holds(sv.host.Config.Region)) {
		logger.Warn("no machine captions: this node has no recognizer that the room may use; see captions.command, captions.url and captions.residency")
		problem.Store(problemUnavailable)
		defer count("unavailable")()
		<-ctx.Done()
		return
	}
	if !wait.TrySend(rec.slots, struct{}{}) {
		logger.Warn("machine captions are waiting: captions.rooms is reached", "limit", cap(rec.slots))
		problem.Store(problemWaiting)
		undo := count("waiting")
		select {
		case rec.slots <- struct{}{}:
			undo()
		case <-ctx.Done():
			undo()
			return
		}
	}
	defer func() { <-rec.slots }()
	problem.Store("")
	defer count("running")()
	language = cmp.Or(rec.language, language)
	logger.Info("machine captions started", "language", language)
	defer logger.Info("machine captions stopped")

	pipeline := recognize.NewPipeline(sv.pipelineOptions(ctx, s.ID, language, problem))
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { pipeline.Run(ctx) })
	for {
		if err := sv.feedPipeline(ctx, s.ID, pipeline); err != nil && ctx.Err() == nil {
			logger.Debug("cannot open the room's audio for the recognizer", "error", err)
		}
		if !wait.Sleep(ctx, tapRetry) {
			return
		}
	}
}

// pipelineOptions returns the options of a pipeline that posts its lines to a room.
func (sv *service) pipelineOptions(ctx context.Context, id rotunda.RoomID, language string, problem *atomic.Value) recognize.Options {
	logger, counts := sv.host.Logger.With("room", id), &sv.host.Metrics.Recognizer
	failures, drops := &rate.Sometimes{Interval: recognizerLogEvery}, &rate.Sometimes{Interval: recognizerLogEvery}
	name := recognize.Name(sv.recognizer.engine)
	o := recognize.Options{
		Recognizer: sv.recognizer.engine,
		OnLine: func(line recognize.Line) {
			problem.Store("")
			sv.host.Dependencies.Record(dependency.Recognizer, name, nil)
			if err := sv.postRecognized(ctx, id, language, line); err == nil {
				counts.Lines.With("posted").Inc()
			} else if ctx.Err() == nil {
				counts.Lines.With("dropped").Inc()
				drops.Do(func() { logger.Warn("cannot post a machine caption", "error", err) })
			}
		},
		OnError: func(_ rotunda.UserID, err error) {
			problem.Store(problemFailing)
			sv.host.Dependencies.Record(dependency.Recognizer, name, err)
			counts.Failures.Inc()
			failures.Do(func() { logger.Warn("the recognizer failed and will be restarted", "error", err) })
		},
		OnDrop: func(_ rotunda.UserID, speech time.Duration) {
			counts.Skipped.Add(speech.Seconds())
			drops.Do(func() { logger.Warn("the recognizer has fallen behind: skipping speech", "duration", speech) })
		},
	}
	if language != caption.Undetermined {
		o.Language = language
	}
	return o
}

// feedPipeline passes each speaker's audio to a pipeline until ctx or the tap ends. A tap of the node opens only in a
// live room, and never receives backstage streams.
func (sv *service) feedPipeline(ctx context.Context, id rotunda.RoomID, pipeline *recognize.Pipeline) error {
	var samples []float32
	tap, err := sv.host.Rooms.OpenTap(ctx, rooms.TapRequest{
		Room: id, Format: audiosocket.Format{Encoding: audiosocket.PCM16, Rate: recognize.Rate}, Receive: audiosocket.ReceiveSpeakers,
		Sink: func(c *audiosocket.Chunk) {
			samples = samples[:0]
			for b := c.Payload; len(b) >= 2; b = b[2:] {
				samples = append(samples, float32(int16(binary.LittleEndian.Uint16(b)))/(1<<15))
			}
			pipeline.Write(c.User, time.Now().Add(-time.Duration(len(samples))*time.Second/recognize.Rate), samples)
		},
	})
	if err != nil {
		return err
	}
	defer tap.Close()
	wait.Receive(ctx, tap.Done())
	return nil
}

// postRecognized posts a line. It retries a final line after temporary errors, for at most postTimeout.
func (sv *service) postRecognized(ctx context.Context, id rotunda.RoomID, language string, line recognize.Line) error {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	for {
		err := sv.post(ctx, id, []caption.Post{line.Post(time.Now(), language)})
		if !line.Final || !errors.Is(err, caption.ErrUnavailable) && !errors.Is(err, caption.ErrRate) {
			return err
		}
		if !wait.Sleep(ctx, postRetry) {
			return err
		}
	}
}
