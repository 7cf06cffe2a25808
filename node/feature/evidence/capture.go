package evidence

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"path"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/report"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// copies is the number of nodes that store a report's evidence.
	copies = 2
	// snapshotTimeout limits the reads for a snapshot. It is shorter than peerTimeout, so that a slow log costs no audio.
	snapshotTimeout = 2 * time.Second
	// eventsMax is how many moderation events a snapshot keeps.
	eventsMax = 50
)

// order asks a node to store the evidence of a report.
type order struct {
	User      rotunda.UserID `json:"user"`
	Name      string         `json:"name,omitempty"`      // of User in the room
	Avatar    avatar.Hash    `json:"avatar,omitempty"`    // of User on stage
	Seq       uint64         `json:"seq,omitempty"`       // of the room
	WholeRoom bool           `json:"wholeRoom,omitempty"` // the report is about the room or its replay, and User is its owner
	Audio     bool           `json:"audio,omitempty"`
	Moderator bool           `json:"moderator,omitempty"` // the reporter is the host or a co-host
	By        rotunda.UserID `json:"by,omitempty"`        // the reporter
	Danger    bool           `json:"danger,omitempty"`
	Text      *room.Text     `json:"text,omitempty"` // as the reporter's node had it; releases up to 0.9.0 omit and ignore it
}

// keep has two nodes store the evidence of a new report. state is nil if the report has no room. The report stands even if that fails.
func (s *service) keep(ctx context.Context, state *room.State, r report.Report, audible bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*peerTimeout)
	defer cancel()
	o := order{User: cmp.Or(r.User, r.Owner, r.Host), Name: cmp.Or(r.Name, r.OwnerName), Seq: r.Seq, WholeRoom: r.User == "", By: r.By, Danger: r.Urgent()}
	if state != nil {
		o.Name, o.Audio = cmp.Or(state.NameOf(o.User), o.Name), audible && r.User != "" && r.User != r.By
		o.Text = new(state.Text())
		o.Moderator = r.By == state.Host || state.Role(r.By).Rank() >= rotunda.Cohost.Rank()
		if p, _ := state.Participant(o.User); p.Avatar != nil && *p.Avatar != "" {
			o.Avatar = avatar.Hash(path.Base(*p.Avatar))
		}
	}
	q := query{Room: r.Room, Report: s.host.People.Reports.QueuedID(ctx, r), Keep: &o}
	key, slots := fmt.Sprint(q.Report, o.Moderator, o.Audio), s.captures
	if o.Danger && o.Audio { // other users' reports must not displace it
		key, slots = key+string(o.By), s.urgent
	}
	if s.Allow(s.repeats, key) != nil {
		return // an equal report has just captured the same moment
	}
	if !o.Moderator { // a flood of reports must not delay a moderator's
		if !wait.Send(ctx, slots, struct{}{}) {
			s.host.Logger.Warn("too many reports at once; one has no evidence", "report", q.Report)
			return
		}
		defer func() { <-slots }()
	}
	stored := 0
	for nodes := s.holders(state, q.Report); stored < copies && len(nodes) > 0 && ctx.Err() == nil; {
		n := min(copies-stored, len(nodes))
		responses, _ := s.ask(ctx, nodes[:n], q)
		stored, nodes = stored+len(responses), nodes[n:]
	}
	if stored == 0 {
		s.host.Logger.Warn("no node has stored the evidence of a report", "report", q.Report)
	}
}

// holders returns the nodes that may store a report's evidence, best first. The home and the standby have the audio.
func (s *service) holders(state *room.State, report string) []rotunda.NodeID {
	var fence rotunda.Fence
	if state != nil {
		fence = state.Fence
	}
	rank := func(id rotunda.NodeID) uint32 {
		if state != nil && (id == state.Home || id == state.Standby.Node) {
			return 0
		}
		h := fnv.New32a()
		_, _ = h.Write([]byte(string(id) + report)) // writing to a hash never fails
		return h.Sum32() | 1
	}
	up, _ := s.cores(fence)
	slices.SortFunc(up, func(a, b rotunda.NodeID) int { return cmp.Compare(rank(a), rank(b)) })
	return up
}

// capture stores the evidence of a report on this node.
func (s *service) capture(ctx context.Context, q query) (err error) {
	o := q.Keep
	c := capture{Report: q.Report, Room: q.Room, User: o.User, At: s.host.Mesh.Now()}
	if o.Audio {
		audio, err := s.host.Rooms.LastWords(q.Room, o.User)
		if err != nil {
			s.host.Logger.Warn("cannot encode the audio of a report", "report", q.Report, "error", err)
		}
		c.ogg, c.clip = audio.Ogg, clip{
			At: c.At, From: audio.From.UTC(), Until: audio.Until.UTC(), Expires: c.At.Add(clipLife), By: o.By, Moderator: o.Moderator, Danger: o.Danger,
		}
	}
	if _, known := s.store.get(q.Report); !known {
		var snap snapshot
		snap, c.avatar = s.snapshot(ctx, q.Room, *o)
		if c.snapshot, err = json.Marshal(snap); err != nil {
			return err
		}
	}
	return s.store.add(c)
}

// snapshot reads a user's profile and picture, and the moderation events that concern the report.
func (s *service) snapshot(ctx context.Context, id rotunda.RoomID, o order) (snap snapshot, picture []byte) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	var eventsErr error
	var reading sync.WaitGroup
	if id != "" {
		reading.Go(func() { snap.Events, eventsErr = s.events(ctx, id, o) })
	}
	err := s.host.People.Load(ctx, o.User)
	p, _ := s.host.People.Profile(o.User)
	for _, h := range []avatar.Hash{o.Avatar, p.Avatar} { // the stage keeps showing the picture with which the user came
		if h != "" && picture == nil && s.host.Avatars != nil {
			picture, err = s.host.Avatars.Get(ctx, h)
		}
	}
	reading.Wait()
	snap.Name, snap.NameInRoom, snap.Bio, snap.Incomplete = p.Name, o.Name, p.Bio, err != nil || eventsErr != nil
	snap.Room = o.Text
	return snap, picture
}

// events returns the last moderation events before a report. If the report is about a user, it returns only those that involve them.
func (s *service) events(ctx context.Context, id rotunda.RoomID, o order) (all []evidenceEvent, err error) {
	if !wait.Send(ctx, s.snapshots, struct{}{}) {
		return nil, ctx.Err()
	}
	defer func() { <-s.snapshots }()
	state, err := s.host.Control.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	if o.WholeRoom {
		o.User = ""
	}
	events, err := s.host.Control.LatestRecord(ctx, id, o.Seq, o.User, eventsMax)
	for _, e := range events {
		all = append(all, eventOf(state, e.View()))
	}
	return all, err
}

func eventOf(s *room.State, e room.ViewEvent) evidenceEvent {
	out := evidenceEvent{
		Seq: e.Seq, At: e.At, Type: e.Type, By: e.By, ByName: cmp.Or(e.ByName, s.NameOf(e.By)),
		User: e.User, Name: cmp.Or(e.Name, s.NameOf(e.User)), Role: e.Role, Ban: e.Ban, Hold: e.Hold, Reason: e.Reason,
	}
	if e.Details != nil {
		out.Title = e.Details.Title
	}
	return out
}
