package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/node/media/whip"
	"rotunda/node/rooms"
)

// open opens a media session, or says where else to ask.
func (n *Node) open(ctx context.Context, q whip.Request) (whip.Session, string, error) {
	select {
	case <-n.ready:
	default:
		return nil, "", fmt.Errorf("%w: the node is starting", whip.ErrBusy)
	}
	if _, draining := n.drain.deadline(); draining {
		return nil, "", n.sentOn(errDraining, q)
	}
	s, answer, err := n.rooms.Load().Open(ctx, q)
	if err != nil {
		return nil, "", n.sentOn(err, q)
	}
	n.logger.Info("media session opened", "kind", q.Kind, "room", q.Room, "user", q.Claims.User, "session", s.ID(), "request", api.RequestID(ctx))
	return s, answer, nil
}

// whyMax is how much of a refusal's reason is logged: some have words of who asked in them.
const whyMax = 200

// refused logs that somebody was not let in, or not near another's session.
func (n *Node) refused(door *api.API, r *http.Request, q whip.Refusal) {
	address, untold, told := door.RefusalTold(r)
	if !told {
		return
	}
	n.logger.Info("media session refused", "kind", q.Kind, "room", q.Room, "user", q.User, "status", q.Status, "why", q.Why[:min(len(q.Why), whyMax)],
		"address", address, "request", api.RequestID(r.Context()), "untold", untold)
}

// errDraining refuses who asks a node that is being emptied.
var errDraining = fmt.Errorf("%w: the node is draining", whip.ErrBusy)

// sentOn makes of a refusal for want of room the way to a node that has some, if there is one.
func (n *Node) sentOn(err error, q whip.Request) error {
	if !errors.Is(err, whip.ErrBusy) {
		return err
	}
	base := n.elsewhere(err, q.Room)
	if base == "" {
		return err
	}
	return &whip.Redirect{URL: base + "/v1/rooms/" + string(q.Room) + "/" + string(q.Kind), Why: err}
}

// elsewhere returns the base URL of a node for a client that was refused with err; "" if there is none.
func (n *Node) elsewhere(err error, id rotunda.RoomID) string {
	if isolated, ok := errors.AsType[*rooms.IsolatedError](err); ok {
		return n.door.Load().Exit(isolated.Exits)
	}
	return n.door.Load().Elsewhere(rand.Int(), id)
}
