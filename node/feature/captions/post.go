package captions

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/feature"
)

const (
	// captionPostTimeout is how long a node tries to reach the room's home. It covers a takeover by the standby.
	captionPostTimeout = 5 * time.Second
	// captionRetry is the first delay between attempts. It doubles up to captionHeartbeat.
	captionRetry = 10 * time.Millisecond
	// historyPage is the approximate limit of the entries in one response, in bytes.
	historyPage = peercall.ResponseMax / 8
)

// The timeout of captionCall allows for three round trips.
var captionCall = peercall.Method[captionRequest, captionResponse]{Protocol: peercall.Captions, Timeout: 2 * time.Second}

// captionRequest posts lines or, if it has none, reads the history.
type captionRequest struct {
	Room   rotunda.RoomID  `json:"room"`
	Posts  []caption.Post  `json:"posts,omitempty"`
	URL    caption.URLPost `json:"url,omitzero"`     // with Posts: their origin; without: read only this URL's last number
	Device bool            `json:"device,omitempty"` // Posts has one line, from the device of its speaker
	After  uint64          `json:"after,omitempty"`  // read the entries after this Seq
}

type captionResponse struct {
	OK      bool            `json:"ok"` // false: the node is not the home, or not yet
	Limited bool            `json:"limited,omitempty"`
	TooMuch bool            `json:"tooMuch,omitempty"` // see errTooMuchText
	Entries []caption.Entry `json:"entries,omitempty"`
	URLSeq  uint64          `json:"urlSeq,omitempty"`
	More    bool            `json:"more,omitempty"` // with Entries: later ones did not fit
}

// post validates up to caption.BatchMax lines and publishes them in a live room. It may be called at any node
// in the room's regions, and returns when the room's home has accepted the lines. It does not check permissions.
// Errors wrap caption.ErrInvalid, caption.ErrRate, caption.ErrUnavailable or a refusal of package room.
func (sv *service) post(ctx context.Context, id rotunda.RoomID, posts []caption.Post) error {
	return sv.submit(ctx, id, captionRequest{Posts: posts})
}

// submit is like post, for a request that may name the origin of its lines. Its error may also be errTooMuchText.
func (sv *service) submit(ctx context.Context, id rotunda.RoomID, q captionRequest) error {
	sv.host.Rooms.KeepLoaded(id) // keeps the room loaded between posts
	c, release, err := sv.hold(ctx, id)
	if err != nil {
		return err
	}
	defer release()
	result := "refused"
	defer func(lines int) { sv.host.Metrics.CaptionLines.With(result).Add(float64(lines)) }(len(q.Posts))
	if q.Posts, err = c.prepare(ctx, q.Posts, q.Device); err != nil {
		return err
	}
	response, err := c.callHome(ctx, q)
	switch {
	case err != nil:
		result = "failed"
		return err
	case response.Limited:
		return caption.ErrRate
	case response.TooMuch:
		return errTooMuchText
	}
	result = "accepted"
	return nil
}

// lastURLSeq returns the sequence number of the latest post to a live room's caption URL, or 0.
func (sv *service) lastURLSeq(ctx context.Context, id rotunda.RoomID, keyHash string) (uint64, error) {
	c, release, err := sv.hold(ctx, id)
	if err != nil {
		return 0, err
	}
	defer release()
	response, err := c.callHome(ctx, captionRequest{URL: caption.URLPost{KeyHash: keyHash}})
	return response.URLSeq, err
}

// prepare validates posts, fills in their defaults and records new languages in the room's log. Posts from a device have their
// own rate limit, so that those which the home refuses do not crowd out other lines.
func (c *roomCaptions) prepare(ctx context.Context, posts []caption.Post, device bool) ([]caption.Post, error) {
	if len(posts) < 1 || len(posts) > caption.BatchMax {
		return nil, fmt.Errorf("%w: a post must have 1 to %d lines", caption.ErrInvalid, caption.BatchMax)
	}
	s := c.snapshot.Load().state
	unknownSpeaker := func(p caption.Post) bool {
		_, known := s.SpeakerName(p.Speaker)
		return p.Speaker != "" && !known
	}
	if newer, err := c.host.Control.Get(ctx, s.ID); err == nil && newer.Seq > s.Seq { // the request has just read the log
		s = newer
		c.update(s)
	}
	switch s.Phase {
	case room.Scheduled:
		return nil, room.ErrNotLive
	case room.Ended:
		return nil, room.ErrEnded
	}
	cleaned := make([]caption.Post, len(posts))
	for i, p := range posts {
		p, err := p.Clean()
		if err != nil {
			return nil, err
		}
		if unknownSpeaker(p) {
			return nil, fmt.Errorf("%w: speaker %s has not been on stage", caption.ErrInvalid, p.Speaker)
		}
		if p.ID == "" {
			p.ID = rand.Text()[:16]
		}
		if p.Language == "" {
			p.Language = s.CaptionLanguage()
		}
		cleaned[i] = p
	}
	if !device && !c.posted.AllowN(time.Now(), len(posts)) {
		return nil, caption.ErrRate
	}
	for _, p := range cleaned {
		if !s.Captions.HasLanguage(p.Language) {
			var err error
			// Clear the request's idempotency key, or the second language would count as a repetition of the first.
			if s, err = c.host.Control.Do(control.WithKey(ctx, ""), s.ID, room.Actor{System: true}, room.AddCaptionLanguage{Language: p.Language}); err != nil {
				return nil, err
			}
			c.update(s)
		}
	}
	return cleaned, nil
}

// callHome sends a request to the room's home. It retries, because the home may be changing. Posts are idempotent.
func (c *roomCaptions) callHome(ctx context.Context, q captionRequest) (captionResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, captionPostTimeout)
	defer cancel()
	backoff := wait.Backoff{Min: captionRetry, Max: captionHeartbeat}
	for {
		snapshot, began := c.snapshot.Load(), time.Now()
		if snapshot.state.Phase == room.Ended {
			return captionResponse{}, room.ErrEnded
		}
		attempt, abandon := context.WithCancel(ctx)
		stop := context.AfterFunc(snapshot.tenure, abandon) // a call to a failed home would otherwise last until its timeout
		response := c.call(attempt, snapshot.state.Home, q)
		stop()
		if abandon(); response.OK {
			return response, nil
		}
		if !backoff.Sleep(ctx) {
			return captionResponse{}, fmt.Errorf("%w: the room's home is unreachable", caption.ErrUnavailable)
		}
		for i := range q.Posts {
			q.Posts[i].DelayMs += int(time.Since(began).Milliseconds())
		}
	}
}

// call sends a request to a node, which may be this one. It returns the zero response if the call fails.
func (c *roomCaptions) call(ctx context.Context, node rotunda.NodeID, q captionRequest) captionResponse {
	if node == c.host.Config.ID {
		return c.serve(q)
	}
	q.Room = c.room.ID()
	response, _ := captionCall.Call(ctx, c.host.Mesh.Call, node, q)
	return response
}

// fetchHistory returns the entries of another node that are newer than this node's, up to the first call that fails.
func (c *roomCaptions) fetchHistory(ctx context.Context, node rotunda.NodeID) (entries []caption.Entry) {
	for after := c.snapshot.Load().history.Last(); ; after = entries[len(entries)-1].Line.Seq {
		response := c.call(ctx, node, captionRequest{After: after})
		if entries = append(entries, response.Entries...); !response.More || len(response.Entries) == 0 {
			return entries
		}
	}
}

// serve answers [peercall.Captions].
func (sv *service) serve(_ context.Context, q captionRequest) (captionResponse, error) {
	if c := sv.find(q.Room); c != nil && len(q.Posts) <= caption.BatchMax {
		return c.serve(q), nil
	}
	return captionResponse{}, caption.ErrInvalid
}

// serve answers a request. Any node returns its history, but only the home accepts posts.
func (c *roomCaptions) serve(q captionRequest) captionResponse {
	c.mu.Lock()
	defer c.mu.Unlock()
	response := captionResponse{OK: true}
	switch {
	case len(q.Posts) == 0 && q.URL.KeyHash == "":
		size := 0
		for _, e := range c.history.After(q.After) {
			if size += len(e.JSON); size > historyPage {
				response.More = true
				break
			}
			response.Entries = append(response.Entries, *e)
		}
	case c.pub == nil || c.state.Home != c.host.Config.ID || c.state.Phase != room.Live:
		response.OK = false
	case len(q.Posts) == 0:
		response.URLSeq = c.history.LastURLSeq(q.URL.KeyHash)
	case q.Device && c.history.Redundant(q.Posts[0], c.room.Time(time.Now())):
	case q.Device && !c.spend(q.Posts[0]):
		response.TooMuch = true
	case !c.accepted.AllowN(time.Now(), len(q.Posts)):
		response.Limited = true
	default:
		if q.URL.KeyHash != "" {
			q.Posts, q.URL = c.history.Continue(q.Posts[0], q.URL, c.room.Time(time.Now()))
		}
		for _, p := range q.Posts {
			c.accept(p, q.URL)
		}
		c.share()
	}
	return response
}

// spend reports whether the room has heard enough of a speaker for a line from their device.
func (c *roomCaptions) spend(p caption.Post) bool {
	c.activityMu.Lock()
	defer c.activityMu.Unlock()
	return c.allowance.Spend(p, time.Now())
}

// finishPaused makes the lines final whose source will not do so. The caller holds c.mu, and c.pub is set.
func (c *roomCaptions) finishPaused() {
	for p, from := range c.history.Paused(c.room.Time(time.Now())) {
		c.accept(p, from)
		c.share()
	}
}

// accept orders a post, attributes it and publishes it. The caller holds c.mu, and c.pub is set.
func (c *roomCaptions) accept(p caption.Post, from caption.URLPost) {
	now := time.Now()
	roomNow := c.room.Time(now)
	line, ok := c.history.Compose(p, roomNow)
	if !ok {
		return
	}
	speakers := []rotunda.UserID{p.Speaker}
	if p.Speaker == "" {
		var likely rotunda.UserID
		likely, speakers = c.attribute(now.Add(line.Start.Sub(roomNow)), now.Add(line.End.Sub(roomNow)))
		if line.Speaker == "" {
			line.Speaker = likely
		} else if !slices.Contains(speakers, line.Speaker) { // a correction keeps its speaker
			speakers = append(speakers, line.Speaker)
		}
	}
	line.Name, _ = c.state.SpeakerName(line.Speaker)
	if profile, ok := c.host.People.Profile(line.Speaker); ok && profile.Name != "" {
		line.Name = profile.Name
	}
	entry := caption.Entry{Line: line, URL: from, Timed: c.history.Timed(p)}
	c.add(c.history.Route(entry, c.state.FallbackLanguages()))
	if transcripts, ok := feature.Find[feature.Transcripts](c.host.Features); ok && line.Final {
		transcripts.AddCaption(feature.Caption{State: c.state, Line: line, Speakers: speakers, Timed: entry.Timed})
	}
}

// attribute returns the likely speaker between two readings of time.Now, and all users who may have spoken then. If the
// mixer saw no speech, it falls back on the microphones of the stage. The caller holds c.mu.
func (c *roomCaptions) attribute(start, end time.Time) (likely rotunda.UserID, all []rotunda.UserID) {
	c.activityMu.Lock()
	all = c.activity.Speakers(start, end)
	c.activityMu.Unlock()
	if len(all) > 0 {
		return all[0], all
	}
	var open []rotunda.UserID
	for _, p := range c.state.Stage() {
		if c.state.Interprets(p.User) != "" {
			continue
		}
		if p.Epoch > 0 {
			all = append(all, p.User)
		}
		if p.Live && !p.Muted {
			open = append(open, p.User)
		}
	}
	if len(open) == 1 {
		likely = open[0]
	}
	return likely, all
}

// spoke records that u is audible in the program's frame at time now.
func (c *roomCaptions) spoke(u rotunda.UserID, now time.Time) {
	c.activityMu.Lock()
	defer c.activityMu.Unlock()
	c.activity.Add(u, now)
	c.allowance.Add(u, now)
}
