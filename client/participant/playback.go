package participant

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/client/sink"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// errNoNode means that no other node has the room.
var errNoNode = errors.New("no other node answers")

// errEnded means that the room has ended.
var errEnded = errors.New("the room has ended")

// errRemoved means that a host removed the listener. The user may rejoin, but the client does not do so automatically.
var errRemoved = errors.New("a host removed you from the room")

// playback is one WHEP session at one node, together with the room's event feed from that node.
type playback struct {
	at      *api.Client
	title   string // the room's title when the session was opened
	player  *rtc.Player
	packets chan rtc.Received // never closed
	session *sink.Session
	since   time.Time
	stop    context.CancelFunc // stops the feeds
	feeds   sync.WaitGroup
}

// removed reports whether the view v shows that a host has removed the listener since it joined. The first call records
// the time of any earlier removal, so that later calls can ignore it, and returns false.
func (l *listener) removed(v room.View) bool {
	at := v.Removed[l.User].At
	l.removal.CompareAndSwap(nil, &at)
	return !at.Equal(*l.removal.Load())
}

// open opens a session. It fails with errEnded if the room has ended, and with errRemoved if a host removed the
// listener.
func (l *listener) open(ctx context.Context, a attempt) (*playback, error) {
	at := l.Client.At(a.base)
	dctx, cancel := context.WithTimeout(ctx, a.within)
	defer cancel()
	var h *playback
	var v room.View
	var err error
	if l.removal.Load() == nil { // the first offer does not depend on the room's state
		var read sync.WaitGroup
		var readErr error
		read.Go(func() {
			if v, readErr = l.readRoom(dctx, at); readErr != nil {
				cancel()
			}
		})
		h, err = l.dial(dctx, at, a, l.language)
		read.Wait()
		err = cmp.Or(readErr, err)
	} else if v, err = l.readRoom(dctx, at); err == nil {
		language := l.language
		if l.opened && !hasChannel(v, language) { // only the first session reports an unknown language
			language = ""
		}
		h, err = l.dial(dctx, at, a, language)
	}
	if err == nil {
		err = checkPin(a.query, a.base, h.player.NodeURL())
	}
	if err != nil {
		if h != nil {
			_ = h.player.Close(ctx) // on failure, the node times the session out
		}
		return nil, err
	}
	h.title, l.opened = v.Title, true
	fctx, stop := context.WithCancel(ctx)
	h.stop = stop
	h.feeds.Go(func() { l.updates.follow(fctx, h.at, l.room) }) // the feed carries room state, not audio
	h.feeds.Go(func() { l.updates.relist(fctx, h.at, l.room) })
	return h, nil
}

// readRoom returns the room's state, or errEnded or errRemoved.
func (l *listener) readRoom(ctx context.Context, at *api.Client) (room.View, error) {
	v, err := at.Room(ctx, l.room)
	switch {
	case err != nil:
		return v, err
	case v.State == room.Ended:
		return v, errEnded
	case l.removed(v):
		return v, errRemoved
	}
	return v, nil
}

// dial connects a session. Its offer uses an open HTTP connection of at, if there is one.
func (l *listener) dial(ctx context.Context, at *api.Client, a attempt, language string) (*playback, error) {
	select {
	case l.pass = <-l.updates.passes:
	default:
	}
	if l.pass != "" {
		a.query.Set("pass", l.pass)
	}
	if language != "" {
		a.query.Set("lang", language)
	}
	whep := at.URL(withQuery(api.RoomPath(l.room, "/whep"), a.query))
	cfg := rtc.ClientConfig{URL: whep, Token: at.Token(), HTTP: at.HTTP(), Network: at.Network, Logger: l.log, MediaTimeout: a.media}
	packets, since := make(chan rtc.Received, receivedMax), time.Now()
	player, err := rtc.DialPlayer(ctx, cfg, func(r rtc.Received) {
		r.Payload = bytes.Clone(r.Payload) // the payload outlives this call
		wait.TrySend(packets, r)
	})
	if err != nil {
		return nil, err
	}
	return &playback{at: at.At(originOf(player.NodeURL())), player: player, packets: packets, since: since}, nil // the node may have redirected the session
}

// hasChannel reports whether a room has an interpretation channel for a language.
func hasChannel(v room.View, language string) (ok bool) {
	if v.Interpretation != nil {
		_, ok = caption.MatchLanguage(language, v.Interpretation.Languages)
	}
	return ok
}

// close ends the session at the node and frees it.
func (h *playback) close() {
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	h.stop()
	_ = h.player.Close(ctx) // on failure, the node times the session out
	h.feeds.Wait()
}
