package etcd

import (
	"log/slog"
	"testing"

	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// etcd can drop entries from raft's storage before raft knows that they were applied. The only member of a cluster must
// still become leader in that case. A member of a larger cluster stops.
func TestSoleMemberLeadsAfterEntriesDropped(t *testing.T) {
	for _, alone := range []bool{true, false} {
		hook := endGoroutine{alone: alone}
		store := raft.NewMemoryStorage()
		id, term, commit := uint64(1), uint64(1), uint64(120)
		var entries []*raftpb.Entry
		for i := uint64(1); i <= commit; i++ {
			entries = append(entries, &raftpb.Entry{Term: &term, Index: &i})
		}
		if err := store.Append(entries); err != nil {
			t.Fatal(err)
		}
		if err := store.SetHardState(&raftpb.HardState{Term: &term, Commit: &commit}); err != nil {
			t.Fatal(err)
		}
		node, err := raft.NewRawNode(&raft.Config{
			ID: id, ElectionTick: 10, HeartbeatTick: 1, Storage: store, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 8,
			Logger: etcdserver.NewRaftLoggerZap(zapTo(slog.New(slog.DiscardHandler)).WithOptions(zap.WithPanicHook(hook))),
		})
		if err != nil {
			t.Fatal(err)
		}
		node.Ready() // etcd applies these entries and drops the first
		node.ApplyConfChange(&raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: &id})
		if err := store.Compact(1); err != nil {
			t.Fatal(err)
		}
		leads, done := false, make(chan struct{})
		go func() {
			defer close(done)
			if err := node.Campaign(); err == nil {
				leads = node.BasicStatus().RaftState != raft.StateFollower
			}
		}()
		if <-done; leads != alone {
			t.Errorf("alone=%v: got leader=%v, want %v", alone, leads, alone)
		}
	}
}
