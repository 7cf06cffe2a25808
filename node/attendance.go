package node

import (
	"context"
	"errors"
	"net/http"

	"rotunda"
	"rotunda/control"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/feature/attendance"
	"rotunda/node/rooms"
)

// openAttendance creates the service that keeps attendance on this node.
func (n *Node) openAttendance(log *etcd.Log, decisions *control.Control, users *people.Store, here *rooms.Rooms) *attendance.Service {
	s := attendance.New(attendance.Config{
		Node: n.cfg.ID, Rooms: decisions, Table: log.Table, Connected: here.Attendees, Forgotten: users.Forgotten,
		PeersCompatible: n.peersSupport(func(a logAnnouncement) bool { return a.Attendance }), Now: n.mesh.Now, Logger: n.logger,
	})
	n.attendance.Store(s)
	return s
}

// withAttendee returns the context for a request of the HTTP stream. If the request has a valid token for the room, in
// its header or its query, the stream counts towards that user's attendance.
func (n *Node) withAttendee(q *http.Request) context.Context {
	if raw := q.URL.Query().Get("token"); raw != "" && q.Header.Get("Authorization") == "" {
		q = q.Clone(q.Context())
		q.Header.Set("Authorization", "Bearer "+raw)
	}
	c, err := n.door.Load().Authenticate(q)
	if err != nil || c.For(rotunda.RoomID(q.PathValue("room"))) != nil {
		return q.Context()
	}
	return rooms.WithAttendee(q.Context(), c)
}

// pruneRows implements control.Config.PruneRows.
func (n *Node) pruneRows(ctx context.Context, s *room.State) error {
	return errors.Join(n.attendance.Load().Prune(ctx, s), n.transcripts.Load().Prune(ctx, s))
}
