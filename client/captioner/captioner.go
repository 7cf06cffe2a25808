// Package captioner captions a room from outside the mesh. It receives each speaker's audio from the audio socket, passes
// it to a recognizer and posts the lines as machine captions.
//
// The recognizers keep running while the captioner changes nodes, so speech that has already arrived is not lost.
package captioner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/recognize"
)

const (
	retryWait   = time.Second
	postTimeout = 5 * time.Second // of one attempt
	lineAgeMax  = time.Minute     // a line is not retried once its speech is this old
)

var errRoomEnded = errors.New("the room has ended")

// Options configures Run.
type Options struct {
	At          api.Target // must have a room and a token
	Recognizer  recognize.Recognizer
	Language    string // a result of caption.ParseLanguage. Default: the room's caption language.
	SpeakersMax int    // see recognize.Options
	Log         *slog.Logger

	// OnLine receives each final line after it was posted, with the speaker's name. Calls are not concurrent.
	OnLine func(line recognize.Line, name string)
}

type captioner struct {
	Options
	pipeline *recognize.Pipeline
	fail     context.CancelCauseFunc // ends Run with an error
	output   sync.Mutex              // serializes OnLine

	mu     sync.Mutex  // guards the fields below
	client *api.Client // for the node of the current socket
	pass   string      // readmits the user to a locked room
	names  map[rotunda.UserID]string
}

// Run captions a room until it ends or ctx does, and then returns nil. It waits for a scheduled room to start.
func Run(ctx context.Context, o Options) error {
	runCtx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	c := &captioner{Options: o, fail: fail, names: map[rotunda.UserID]string{}}
	err := c.prepare(runCtx)
	if err == nil {
		var pipeline sync.WaitGroup
		pipeline.Go(func() { c.pipeline.Run(runCtx) })
		fail(c.receive(runCtx))
		pipeline.Wait()
		err = context.Cause(runCtx)
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case errors.Is(err, errRoomEnded):
		o.Log.Info("the room has ended")
		return nil
	}
	return err
}

// prepare checks the room and the recognizer, creates the pipeline and waits until the room is live.
func (c *captioner) prepare(ctx context.Context) (err error) {
	if c.client, err = api.SignIn(ctx, c.At, ""); err != nil {
		return err
	}
	v, err := c.client.Room(ctx, c.At.Room)
	if err != nil {
		return err
	}
	if v.State == room.Ended {
		return fmt.Errorf("room %s has already ended", v.ID)
	}
	var settings struct{ Language string }
	if err := c.client.Call(ctx, http.MethodGet, api.RoomPath(v.ID, "/captions/settings"), nil, &settings); err != nil {
		return fmt.Errorf("cannot caption room %s: %w", v.ID, err)
	}
	if c.Language == "" && settings.Language != caption.Undetermined {
		c.Language = settings.Language
	}
	if _, onStage := v.Participants[c.client.User]; onStage {
		c.Log.Warn("the token's user is on stage, and their own speech is not captioned: use a token for a separate user", "user", c.client.User)
	}
	if err := recognize.Check(ctx, c.Recognizer, c.Language); err != nil {
		return err
	}
	c.pipeline = recognize.NewPipeline(recognize.Options{
		Recognizer: c.Recognizer, Language: c.Language, SpeakersMax: c.SpeakersMax,
		OnLine: func(l recognize.Line) { c.post(ctx, l) },
		OnError: func(user rotunda.UserID, err error) {
			c.Log.Warn("the recognizer failed", "speaker", user, "err", err)
		},
		OnDrop: func(user rotunda.UserID, d time.Duration) {
			c.Log.Warn("the recognizer is too slow: speech was skipped", "speaker", user, "skipped", d)
		},
	})
	if v.State == room.Live {
		return nil
	}
	c.Log.Info("waiting for the room to start")
	return c.client.Watch(ctx, v.ID, api.Events{Changed: func(v room.View) (more bool, err error) {
		if v.State == room.Ended {
			return false, errRoomEnded
		}
		return v.State != room.Live, nil
	}})
}

// post posts a line at the current node. It retries a final line, which is safe because the line has an ID.
func (c *captioner) post(ctx context.Context, l recognize.Line) {
	for {
		c.mu.Lock()
		client, name := c.client, c.names[l.Speaker]
		c.mu.Unlock()
		attempt, cancel := context.WithTimeout(ctx, postTimeout)
		body := map[string][]caption.Post{"lines": {l.Post(time.Now(), c.Language)}}
		err := client.Call(attempt, http.MethodPost, api.RoomPath(c.At.Room, "/captions"), body, nil)
		cancel()
		switch {
		case err == nil && l.Final:
			c.output.Lock()
			defer c.output.Unlock()
			c.OnLine(l, name)
		case err == nil, ctx.Err() != nil:
		case api.HasStatus(err, http.StatusUnauthorized), api.HasStatus(err, http.StatusForbidden):
			c.fail(fmt.Errorf("cannot post captions: %w", err))
		case !l.Final: // the next line replaces it
		case temporary(err) && time.Since(l.End) < lineAgeMax && wait.Sleep(ctx, retryWait):
			continue
		case ctx.Err() == nil:
			c.Log.Warn("a line could not be posted", "node", client.Base, "err", err)
		}
		return
	}
}

// temporary reports whether a request that failed with err may succeed later.
func temporary(err error) bool {
	refusal, ok := errors.AsType[*api.Error](err)
	return !ok || refusal.Status >= 500 || refusal.Status == http.StatusTooManyRequests
}
