package push

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control/delivery/webpush"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

const (
	// messageTTL is how long a push service keeps a message for a device that is offline.
	messageTTL = 15 * time.Minute
	// queuedMax is the number of batches that wait for one service.
	queuedMax = 8
	// unfinishedMax is the number of batches that a service can start beyond one with a message that is being retried.
	unfinishedMax = 4096
	// slowAfter is how long a full queue may delay the other services before its service gets a separate reader.
	slowAfter = 100 * time.Millisecond
)

// errObsolete means that the room is no longer in the state that the notification announces.
var errObsolete = errors.New("the notification is obsolete")

// Payload is the content of a notification. For a room that is restricted to regions it has only Kind, Room and Tag,
// because push services store messages anywhere.
type Payload struct {
	Kind     Kind           `json:"kind"`
	Room     rotunda.RoomID `json:"room"`
	Title    string         `json:"title,omitempty"`
	Host     rotunda.UserID `json:"host,omitempty"`
	HostName string         `json:"hostName,omitempty"`
	StartsAt *time.Time     `json:"startsAt,omitempty"` // only for Soon
	Tag      string         `json:"tag"`                // a notification replaces an earlier one with the same tag
}

func payloadOf(kind Kind, s room.Summary) Payload {
	p := Payload{Kind: kind, Room: s.ID, Tag: string(kind) + "-" + string(s.ID)}
	if s.ID.Fenced() {
		return p
	}
	p.Title, p.Host, p.HostName = s.Title, s.ShowOrHost(), cmp.Or(s.ShowName, s.HostName)
	if kind == Soon {
		p.StartsAt = s.StartsAt
	}
	return p
}

// broadcast sends one notification to its audience. A reader passes batches of recipients to one lane for each push
// service. Each lane has its own cursor.
type broadcast struct {
	*Notifier
	kind      Kind
	summary   room.Summary
	at        time.Time
	followers bool
	signer    *webpush.Signer
	message   webpush.Message
	progress  *progress
	group     *errgroup.Group
}

// recipient is one subscription of a user.
type recipient struct {
	user     rotunda.UserID
	follower bool // the user has no reminder
	webpush.Subscription
}

// batch holds one service's recipients up to a key of the table.
type batch struct {
	recipients []recipient
	last       string
	sent       sync.WaitGroup
}

// lane is the queue of one service. Its reader closes the channel.
type lane struct {
	*service
	batches chan *batch
}

// notify sends a notification to the users after the job's cursors.
func (n *Notifier) notify(ctx context.Context, kind Kind, s room.Summary, at time.Time, p *progress) error {
	signer, err := n.signer(ctx)
	if err != nil {
		return err
	}
	payload := payloadOf(kind, s)
	data, err := json.Marshal(payload)
	if err != nil {
		return err
	}
	g, gctx := errgroup.WithContext(ctx)
	job := p.snapshot()
	b := &broadcast{
		Notifier: n, kind: kind, summary: s, at: at, signer: signer, progress: p, group: g,
		followers: job.Followers && slices.Contains(n.pseudonyms(s), job.Owner), // the room may have a new host since the job began
		message:   webpush.Message{Payload: data, Tag: payload.Tag, TTL: messageTTL},
	}
	byCursor := map[string][]lane{}
	for name, service := range n.services {
		l, cursor := lane{service, make(chan *batch, queuedMax)}, job.Cursors[string(name)]
		byCursor[cursor] = append(byCursor[cursor], l)
		g.Go(func() error { return b.drain(gctx, l) })
	}
	for cursor, lanes := range byCursor {
		g.Go(func() error { return b.read(gctx, cursor, lanes) })
	}
	if err := g.Wait(); !errors.Is(err, errObsolete) {
		return err
	}
	return nil
}

// due returns the room's current summary, or errObsolete.
func (b *broadcast) due() (room.Summary, error) {
	s, _ := b.cfg.Rooms.Directory.Room(b.summary.ID)
	if at, due := dueAt(b.kind, s, b.cfg.Now()); !due || !at.Equal(b.at) {
		return s, errObsolete
	}
	return s, nil
}

// read passes the recipients after a cursor to the lanes. A lane that falls behind gets a reader of its own, so that it
// does not delay the others.
func (b *broadcast) read(ctx context.Context, cursor string, lanes []lane) error {
	defer func() {
		for _, l := range lanes {
			close(l.batches)
		}
	}()
	return b.walk(ctx, audienceOf(b.kind, b.summary, b.followers), cursor, func(keys []string) error {
		recipients, err := b.recipients(ctx, keys)
		if err != nil {
			return err
		}
		from, last := cursor, keys[len(keys)-1]
		for _, l := range slices.Clone(lanes) {
			var slow <-chan time.Time // a nil channel blocks forever
			if len(lanes) > 1 && len(l.batches) == queuedMax {
				slow = time.After(slowAfter)
			}
			select {
			case l.batches <- &batch{recipients: recipients[l.name], last: last}:
			case <-slow:
				lanes = slices.DeleteFunc(lanes, func(other lane) bool { return other == l })
				b.group.Go(func() error { return b.read(ctx, from, []lane{l}) })
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		cursor = last
		return nil
	})
}

// recipients loads the records of the users with the given keys and returns their subscriptions by service.
func (b *broadcast) recipients(ctx context.Context, keys []string) (map[webpush.Service][]recipient, error) {
	if _, err := b.due(); err != nil {
		return nil, err
	}
	state, err := b.cfg.Rooms.Get(ctx, b.summary.ID)
	if err != nil {
		return nil, err
	}
	if b.banned(b.summary.ShowOrHost()) {
		return nil, errObsolete
	}
	rows, err := b.records(ctx, keys)
	if err != nil {
		return nil, err
	}
	barred := b.cfg.Rooms.Directory.BarredBy(b.summary.ShowOrHost())
	out := map[webpush.Service][]recipient{}
	for i, row := range rows {
		u, r := userOf(row.Key), b.current(row)
		reminder, reminded := r.Reminders[state.ID]
		_, follows := r.Hosts[b.summary.ShowOrHost()]
		follower := strings.HasPrefix(keys[i], followerPrefix(b.summary.ShowOrHost()))
		wanted := follower && follows && !reminded || !follower && reminded && b.admitted(state, u, reminder)
		if b.kind == Started && (!wanted || u == b.summary.Host || state.Banned(u) || barred[u]) {
			continue
		}
		for _, d := range r.Devices {
			if service, err := webpush.ServiceOf(b.cfg.Services, d.Endpoint); err == nil { // the list may have changed
				out[service] = append(out[service], recipient{u, follower, d.Subscription})
			}
		}
	}
	return out, nil
}

// drain sends a lane's batches. It advances the lane's cursor past a batch once all messages up to there are finished.
func (b *broadcast) drain(ctx context.Context, l lane) error {
	unfinished := make(chan *batch, unfinishedMax)
	defer close(unfinished)
	ctx, stop := context.WithCancelCause(ctx)
	b.group.Go(func() error {
		defer stop(nil)
		for done := range unfinished {
			if done.sent.Wait(); ctx.Err() == nil {
				b.progress.advance(string(l.name), done.last)
			}
		}
		return context.Cause(ctx)
	})
	for next := range l.batches {
		for _, to := range next.recipients {
			if !wait.Send(ctx, l.slots, struct{}{}) {
				break
			}
			next.sent.Go(func() {
				if err := b.deliver(ctx, l.service, to); err != nil {
					stop(err)
				}
			})
		}
		next.recipients = nil
		if unfinished <- next; ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}
