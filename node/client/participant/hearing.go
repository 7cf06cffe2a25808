package participant

import (
	"bytes"
	"context"
	"errors"
	"net/url"
	"sync"
	"time"

	"rotunda/control/room"
	"rotunda/node/client/api"
	"rotunda/node/client/rtc"
	"rotunda/node/client/sink"
)

// errNobody says that no other node has the room.
var errNobody = errors.New("no other node answers")

// errEnded says that the room has ended.
var errEnded = errors.New("the room has ended")

// errRemoved says that a host removed the listener. They may come back, but the client does not bring them back by itself.
var errRemoved = errors.New("a host has taken you out of the room")

// hearing is one listening session at one node, with the room's event feed there.
type hearing struct {
	at      *api.Client
	title   string // of the room, when the session was opened
	player  *rtc.Player
	came    chan rtc.Received // never closed
	session *sink.Session
	since   time.Time
	stop    context.CancelFunc // of the feeds
	feeds   sync.WaitGroup
}

// removed reports whether a host has removed the listener since the first call.
func (l *listener) removed(v room.View) bool {
	at := v.Removed[l.User].At
	l.removal.CompareAndSwap(nil, &at)
	return !at.Equal(*l.removal.Load())
}

// open opens a session at base. It fails with errEnded if the room has ended, and with errRemoved if a host removed the listener.
func (l *listener) open(ctx context.Context, base string, query url.Values, within time.Duration) (*hearing, error) {
	at := l.Client.At(base)
	dctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	v, err := at.Room(dctx, l.room)
	switch {
	case err != nil:
		return nil, err
	case v.State == room.Ended:
		return nil, errEnded
	case l.removed(v):
		return nil, errRemoved
	}
	select {
	case l.pass = <-l.news.stays:
	default:
	}
	if l.pass != "" {
		query.Set("pass", l.pass)
	}
	whep := at.URL(withQuery(api.RoomPath(l.room, "/whep"), query))
	h := &hearing{at: at, title: v.Title, came: make(chan rtc.Received, receivedMax), since: time.Now()}
	h.player, err = rtc.DialPlayer(dctx, rtc.ClientConfig{URL: whep, Token: at.Token(), Logger: l.log}, func(r rtc.Received) {
		r.Payload = bytes.Clone(r.Payload) // it is kept past this call
		select {
		case h.came <- r:
		default:
		}
	})
	if err != nil {
		return nil, err
	}
	if err := checkPin(query, base, h.player.NodeURL()); err != nil {
		return nil, errors.Join(err, h.player.Close(dctx))
	}
	h.at = at.At(originOf(h.player.NodeURL())) // the node may have redirected the session
	fctx, stop := context.WithCancel(ctx)
	h.stop = stop
	h.feeds.Go(func() { l.news.follow(fctx, h.at, l.room) }) // names come by it, audio does not
	h.feeds.Go(func() { l.news.relist(fctx, h.at, l.room) })
	return h, nil
}

// close ends the session at the node and frees it.
func (h *hearing) close() {
	ctx, cancel := context.WithTimeout(context.Background(), goodbye)
	defer cancel()
	h.stop()
	_ = h.player.Close(ctx) // the node notices
	h.feeds.Wait()
}
