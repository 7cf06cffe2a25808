// Package etcd keeps the rooms' events in etcd: it is an eventlog.Log. It is the only importer of etcd.
//
// The etcd is embedded in this process or an operator's own. Embedded alone it is a folder, and opens no socket at all (the
// client calls the server's functions) unless ListenClient makes it serve other nodes. Embedded in three or five control
// nodes it is a replicated cluster between them, peers and clients over mutual TLS. Whoever is no control node is a client
// of those.
//
// Keys, below the versioned prefix /rotunda/1/; numbers are big-endian:
//
//	entry/<room>/<seq, 16 hex digits>   1 byte   format, 1
//	                                   32 bytes  hash of the entry before
//	                                    1 byte   length of the id
//	                                    n bytes  id
//	                                     rest    data
//	head/<room>                         8 bytes  seq of the last entry
//	                                   32 bytes  its hash
//	summary/<room>                     40 bytes  as head; not there: the room is not in the directory
//	                                     rest    summary
//	base/<room>                         8 bytes  seq of the last entry that is folded; not there: none is
//	                                   32 bytes  its hash
//	segment/<room>/<seq, 16 hex digits> 1 byte   format, 1; seq is that of the position before its first entry
//	                                   40 bytes  that position, as head
//	                                    4 bytes  number of entries
//	                               n × 32 bytes  their digests
//	                                     rest    entries kept whole: 8 bytes seq, 4 bytes length, value as in entry/
//	                                    1 byte   or: format 2, of a room that is over
//	                                   80 bytes  that position, and that after its last entry, as head
//	                                   32 bytes  SHA-256 of all the rest
//	                                     rest    deflated, for each entry that is kept: its number less that of the one before,
//	                                             the length of its id, the id, the length of its data, the data; numbers are varints
//	snapshot/<room>/<seq, 16 hex>       1 byte   format, 1
//	                                   40 bytes  the position that it is of, as head
//	                                   32 bytes  its sum
//	                                     rest    data
//
// An append is one transaction: if head is as the caller says and the next entry does not exist, then the entries, head and
// summary are put. So the directory of all rooms is one watch of summary/. Folding is one transaction too: if base is as it
// was, then base and a segment are put and the entries between removed. The invariant is eventlog's: what this package
// returns has been checked against its hashes first, and what does not fit is ErrBroken.
//
// etcd does not end the process when its disk fails it: it stops, appends fail from then on, and audio goes on.
package etcd

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// TLS names the files that a control node or a client of the log needs: PEM, read again when they change.
type TLS struct {
	CA   string // whom to trust
	Cert string // this node's certificate, for servers and clients
	Key  string
}

// Config says where the log is. With Endpoints it is remote. Without, it is embedded: alone where Peers has no other node,
// else one member of the cluster that Peers lists.
type Config struct {
	Name    string // this node's name; with Peers, its key there
	DataDir string // embedded: where everything is kept; made where it does not exist
	// Peers are the control nodes, name → https://host:port. It must be the same on all of them.
	Peers map[string]string
	// Clients are the client ports of the other nodes in Peers, https://host:port. A node whose DataDir is empty asks there to take the log
	// over, and then counts as one of its members.
	Clients []string
	// Join: the log exists. With an empty DataDir the node waits for the others and never begins a log.
	Join bool
	// Beside are chains that nodes write by themselves: a log that has nothing else is as good as empty.
	Beside       []rotunda.RoomID
	ListenPeer   string // cluster: IP address and port for the other control nodes
	ListenClient string // IP address and port for the nodes that are no control nodes; empty and alone: no port
	// Endpoints are the control nodes' client ports, or an operator's own etcd: https://host:port, or http://host:port in clear. Without a
	// scheme it is TLS where the server speaks it.
	Endpoints []string
	TLS       TLS          // needed for a cluster and for https endpoints
	Logger    *slog.Logger // nil: discards; gets what etcd says from warnings upwards
	// MayBegin says why a node with nothing in DataDir may not begin a log yet, though none of the others serves one; empty: it may. nil: it may.
	MayBegin func() (wait string) `json:"-"`
	// Waits is told why Open waits for the other control nodes, and of "" when it does no more; nil: nobody is.
	Waits func(why string) `json:"-"`

	batch time.Duration                   // instead of batch, for tests
	space int64                           // instead of spaceMax, for tests
	free  func(dir string) (int64, error) // instead of freeSpace, for tests
}

// Log is an eventlog.Log over etcd. All methods may be called concurrently.
type Log struct {
	reader                         // of this Log
	at     atomic.Pointer[session] // where the log is now
	unlock func()                  // of the data folder; nil: remote
	logger *slog.Logger

	pinged  atomic.Int64           // when the leader answered Ping last, in ns since 1970
	id      atomic.Pointer[string] // of the log
	trouble atomic.Pointer[string] // what keeps this node from keeping the log: its disk is full or fails; nil: nothing does
	tending sync.WaitGroup

	closing sync.Once
	closed  chan struct{} // closed by Close
}

var _ eventlog.Log = (*Log)(nil)

const (
	// retryWait is how long to wait before asking again after an error.
	retryWait = 50 * time.Millisecond
	// askMax is how long one server may take to answer a question before another one is asked.
	askMax = time.Second
	// hedgeAfter is how long it may take before another one is asked beside it: longer than a read takes between the ends of the
	// earth, to a server and from there to its leader, so that few are asked twice.
	hedgeAfter = askMax / 3
	// listEvery is how often whoever is told of all rooms compares what they have with the log even though nothing happens.
	listEvery = 5 * time.Minute
	// readyMax is how long Open waits for a cluster to have a leader. It may have to do without: the others may start later.
	readyMax = 3 * time.Second
	// handOverMax is how long Close tries to make one other member the leader.
	handOverMax = 500 * time.Millisecond
	// closeMax is how long Close waits for etcd.
	closeMax = 10 * time.Second
)

// Open opens the log. Alone, it is ready when Open returns; a cluster or a remote log may not be reachable yet, which is
// said in the log and ends by itself.
func Open(ctx context.Context, cfg Config) (*Log, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.Waits == nil {
		cfg.Waits = func(string) {}
	}
	if len(cfg.Endpoints) > 0 {
		return openRemote(cfg)
	}
	return openEmbedded(ctx, cfg)
}

// Close ends the log. Calls that are under way end with an error. An embedded etcd gets closeMax for it.
func (l *Log) Close() error {
	var err error
	l.closing.Do(func() {
		close(l.closed)
		l.tending.Wait()
		if err = l.at.Load().close(l.logger); err == nil && l.unlock != nil {
			l.unlock()
		}
	})
	return err
}

// pause waits before another try; it fails when ctx ends or the log is closed.
func (l *Log) pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-l.closed:
		return errClosed
	case <-t.C:
		return nil
	}
}

var errClosed = errors.New("the log was closed")
