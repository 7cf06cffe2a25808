package node

import (
	"rotunda/control"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
	"rotunda/node/feature/push"
)

// openPush creates this node's sender of push notifications.
func (n *Node) openPush(log *etcd.Log, rooms *control.Control, users *people.Store) *push.Notifier {
	var secret []byte
	if len(n.regions.Keys) > 0 {
		secret = n.regions.Keys[0].Bytes()
	}
	return push.New(push.Config{
		Log: log, Table: log.Table(push.KeyStream), Rooms: rooms, People: users, Node: n.cfg.ID, RegionSecret: secret,
		Contact: n.cfg.PushContact(), Services: n.cfg.Push.AllowedServices(), Networks: n.cfg.Push.Prefixes(), StorageMax: int64(n.cfg.Push.StorageMiB) << 20,
		Members: n.mesh.Members, PeersCompatible: func() bool { return n.logs.allAnnounced(n.mesh.Members()) }, Now: n.mesh.Now, Metrics: n.metrics, Logger: n.logger,
	})
}
