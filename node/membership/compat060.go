package membership

import (
	"math/rand/v2"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/compat060"
	"rotunda/node/internal/floods"
)

// announceToOld floods this node's announcement if a node of release 0.6.0 makes that necessary.
func (p *Peers) announceToOld(logID string, info rotunda.NodeInfo, members []rotunda.Member) {
	a := compat060.Announcement{
		Log: logID, StoresLog: info.StoresLog, EmptyLog: info.EmptyLog, Rooms: info.Rooms, Started: p.began.UnixMilli(),
		Capability: rotunda.CapabilityCurrent, Recognizer: compat060.Recognizers[info.Recognizer], Metrics: info.Metrics,
	}
	if logID != "" {
		a.Section = p.section
	}
	if a, due := p.old.Next(a, members, time.Now(), rand.Float64()); due {
		if err := p.cfg.Floods.Send(floods.Announcement, a); err != nil {
			p.cfg.Logger.Warn("cannot announce this node's control log to the other nodes", "error", err)
		}
	}
}

// infoFromOld returns what a node has flooded.
func (p *Peers) infoFromOld(node rotunda.NodeID) rotunda.NodeInfo {
	a := p.old.Of(node)
	return rotunda.NodeInfo{
		Log: hashLogID(a.Log), StoresLog: a.StoresLog, EmptyLog: a.EmptyLog, Rooms: a.Rooms, Metrics: a.Metrics,
		Recognizer: uint8(max(slices.Index(compat060.Recognizers, a.Recognizer), 0)),
	}
}
