package participant

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
)

const (
	// firstMediaTimeout is the wait for a media connection before another node is tried.
	firstMediaTimeout = 5 * time.Second
	// firstAlternativesMax limits the other nodes that are tried, because the fault may be in the client's own network.
	firstAlternativesMax = 3
)

// attempt describes one attempt to open a session.
type attempt struct {
	base   string
	query  url.Values
	within time.Duration
	media  time.Duration // limits the wait for the media connection; 0: only within does
}

// openFirst opens a client's first session. If the node responds but no media connection comes up, it tries other nodes,
// and finally the first one again with a longer timeout.
func openFirst[S any](ctx context.Context, c *api.Client, room rotunda.RoomID, pinned bool, log *slog.Logger, open func(attempt) (S, error)) (S, error) {
	own := func(media time.Duration) (S, error) {
		return open(attempt{c.Base, sessionQuery(pinned, healthy, "", c.Base), connectTimeout, media})
	}
	if pinned {
		return own(0)
	}
	session, err := own(firstMediaTimeout)
	blocked, ok := errors.AsType[*rtc.NoMediaError](err)
	if !ok || ctx.Err() != nil {
		return session, err
	}
	failed := originOf(blocked.Node)          // the first node may have redirected the session
	edges, _ := c.At(failed).Edges(ctx, room) // on error, only this node is known
	others := slices.DeleteFunc(origins(basesOf(edges)), func(base string) bool { return base == failed })
	for _, base := range others[:min(len(others), firstAlternativesMax)] {
		log.Warn("no media connection came up: trying another node", "node", base)
		if session, err := open(attempt{base, sessionQuery(false, lost, failed, base), connectTimeout, firstMediaTimeout}); err == nil {
			return session, nil
		}
	}
	return own(0)
}
