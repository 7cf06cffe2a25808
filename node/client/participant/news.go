package participant

import (
	"context"
	"math/rand/v2"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/client/api"
)

const (
	// pingMax is how long a node may take to say that it lives.
	pingMax = 400 * time.Millisecond
	// relistEvery is how often a client lists the room's nodes. Each client adds up to a third of its own.
	relistEvery = 36 * time.Second
)

// news carries what nodes say about the room to the goroutine that owns the sessions. Each channel holds the newest value only and is
// never closed.
type news struct {
	views chan room.View
	moves chan []string   // where to go on, from a node that is being emptied
	lost  chan string     // the node whose event feed broke off
	edges chan []api.Edge // the nodes that serve the room, listed afresh
	stays chan string     // the pass that lets the person into their locked room at another node
}

func newNews() news {
	return news{make(chan room.View, 1), make(chan []string, 1), make(chan string, 1), make(chan []api.Edge, 1), make(chan string, 1)}
}

// newest puts v into c and drops the older value. Each session has one sender at a time.
func newest[T any](c chan T, v T) {
	select {
	case <-c:
	default:
	}
	select {
	case c <- v:
	default: // another session was as quick
	}
}

// follow reads the room's event feed at c's node until ctx ends, the room ends, or the node refuses.
func (n news) follow(ctx context.Context, c *api.Client, id rotunda.RoomID) {
	_ = c.Watch(ctx, id, api.Events{ // audio comes without a feed too
		Changed: func(v room.View) (bool, error) {
			newest(n.views, v)
			return v.State != room.Ended, nil
		},
		Moved:  func(to []api.Edge) { newest(n.moves, basesOf(to)) },
		Pass:   func(pass string) { newest(n.stays, pass) },
		Broken: func() { newest(n.lost, c.Base) },
	})
}

// relist lists the room's nodes at once, and then regularly until ctx ends. A client must know them in advance, because a dead node cannot be asked.
func (n news) relist(ctx context.Context, c *api.Client, id rotunda.RoomID) {
	for ok := true; ok; ok = wait(ctx, relistEvery+rand.N(relistEvery/3)) {
		if edges, err := c.Edges(ctx, id); err == nil {
			newest(n.edges, edges)
		}
	}
}

// alive reports whether the node answers within pingMax.
func alive(ctx context.Context, c *api.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, pingMax)
	defer cancel()
	return c.Call(ctx, http.MethodGet, "/v1/ping", nil, nil) == nil
}
