package participant

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/url"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/room"
	"rotunda/internal/wait"
)

// positionIn returns the node and the position in its line that a refusal names. The position is 0 for any other error.
func positionIn(err error) (base string, position int) {
	if refusal, ok := errors.AsType[*rtc.HTTPError](err); ok && refusal.Position > 0 {
		return originOf(refusal.URL), refusal.Position
	}
	return "", 0
}

// openInTurn opens a session. If a full node gives the client a position in its line, it retries there until it gets a place or a
// referral. If that node fails, it starts again at the first one. waits is called when the client has a position.
func openInTurn[S any](ctx context.Context, log *slog.Logger, first attempt, open func(context.Context, attempt) (S, error), waits func()) (S, error) {
	var inLineAt time.Time
	for a, told := first, 0; ; {
		session, err := open(ctx, a)
		base, position := positionIn(err)
		switch {
		case position > 0:
			inLineAt, a.base, a.query = time.Now(), base, url.Values{"sent-on": {""}} // the first node may have redirected the request
			maps.Copy(a.query, first.query)
			if position != told {
				log.Info("the node is full: waiting in line", "position", position)
			}
			told = position
			waits()
		case err == nil, permanent(err), errors.As(err, new(*rtc.NoMediaError)), time.Since(inLineAt) > time.Minute+lostMax:
			return session, err
		default:
			a = first
		}
		if !wait.Sleep(ctx, withRetryAfter(time.Second, err)) {
			return session, err
		}
	}
}

// appear follows a room's event feed from the first call of start until stop. That lists a waiting user in the room, so that a host can invite them.
func appear(ctx context.Context, c *api.Client, id rotunda.RoomID) (start, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var feed sync.WaitGroup
	start = sync.OnceFunc(func() {
		feed.Go(func() { _ = c.Watch(ctx, id, api.Events{Changed: func(room.View) (bool, error) { return true, nil }}) }) // waiting does not depend on it
	})
	return start, func() {
		cancel()
		feed.Wait()
	}
}
