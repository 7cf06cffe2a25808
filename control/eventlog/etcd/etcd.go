// Package etcd implements eventlog.Log on etcd. It is the only package that imports etcd.
//
// etcd is either embedded in this process or run by the operator. A single embedded member needs only a directory and
// opens no sockets (the client calls the server directly) unless ListenClient is set. Three or five control nodes form
// a replicated cluster, with mutual TLS for peers and clients. All other nodes are clients of the control nodes.
//
// Keys, below the versioned prefix /rotunda/1/; numbers are big-endian:
//
//	entry/<room>/<seq, 16 hex digits>   1 byte   format, 1
//	                                   32 bytes  hash of the previous entry
//	                                    1 byte   length of the id
//	                                    n bytes  id
//	                                     rest    data
//	head/<room>                         8 bytes  seq of the last entry
//	                                   32 bytes  its hash
//	summary/<room>                     40 bytes  as head; absent if the room is not in the directory
//	                                     rest    summary
//	base/<room>                         8 bytes  seq of the last compacted entry; absent if there is none
//	                                   32 bytes  its hash
//	segment/<room>/<seq, 16 hex digits> 1 byte   format, 1; seq is that of the position before its first entry
//	                                   40 bytes  that position, as head
//	                                    4 bytes  number of entries
//	                               n × 32 bytes  their digests
//	                                     rest    entries kept whole: 8 bytes seq, 4 bytes length, value as in entry/
//	                                    1 byte   or format 2, for a finished room
//	                                   80 bytes  that position, and that after its last entry, as head
//	                                   32 bytes  SHA-256 of all the rest
//	                                     rest    deflated, for each kept entry: its seq minus the previous one,
//	                                             the length of its id, the id, the length of its data, the data; numbers are varints
//	snapshot/<room>/<seq, 16 hex>       1 byte   format, 1
//	                                   40 bytes  its position, as head
//	                                   32 bytes  its checksum
//	                                     rest    data
//	row/<stream>/<key>                    all    the value of a row in the stream's table; not covered by the hash chain
//
// An append is one transaction: if head matches the caller's position and the next entry does not exist, it writes the
// entries, head and summary. A single watch on summary/ therefore provides the room directory. Compaction is also one
// transaction: if base is unchanged, it writes base and a segment and deletes the compacted entries. As eventlog
// requires, all data is verified against its hashes before it is returned, and a mismatch is ErrBroken.
//
// A disk failure does not terminate the process. etcd stops and appends fail, but audio continues.
package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

// TLS names the PEM files that a control node or a client of the log needs. The certificate and the key are reloaded
// when they change. For the CA, see Log.ReloadTrust.
type TLS struct {
	CA   string // trusted certificate authority
	Cert string // this node's certificate, used as both server and client certificate
	Key  string
	// Newest, if not nil, may replace the certificate from the files by a renewed one.
	Newest func(tls.Certificate) tls.Certificate `json:"-"`
}

// Config configures a Log. If Endpoints is set, the log is remote. Otherwise it is embedded: standalone if Peers lists
// no other node, or else a member of the cluster in Peers.
type Config struct {
	Name    string // this node's name; in a cluster, its key in Peers
	DataDir string // data directory of the embedded etcd; created if missing
	// Peers maps the name of each control node to its peer URL, https://host:port. It must be identical on all control
	// nodes.
	Peers map[string]string
	// Clients are the client URLs of the other nodes in Peers, https://host:port. A node with an empty DataDir uses them to join the cluster, and
	// becomes a voting member once it has replicated the log.
	Clients []string
	// MayJoin, if not nil, makes the log a growing one, and enables Log.Reconfigure. It reports whether this node may become a member,
	// given the names of the current voters. A node that may not is a client.
	MayJoin func(voters []string) bool `json:"-"`
	// RoundTrip scales the timeouts of requests to other nodes.
	RoundTrip eventlog.RoundTrip `json:"-"`
	// Join declares that the log already exists. A node with an empty DataDir then waits for the others and never creates a log.
	Join bool
	// AutoStreams lists the streams that nodes write automatically. A log that contains only these counts as empty.
	AutoStreams  []rotunda.RoomID
	ListenPeer   string // IP address and port on which a cluster member listens for the other control nodes
	ListenClient string // IP address and port for non-control nodes; if empty, a standalone log opens no port
	// Endpoints are the client URLs of the control nodes or of an external etcd: https://host:port, or http://host:port for plaintext. Without a
	// scheme, TLS is used if the server supports it.
	Endpoints []string
	// User and PasswordFile are the credentials for an external etcd, if it requires them.
	User, PasswordFile string
	TLS                TLS          // needed for a cluster and for https endpoints
	Logger             *slog.Logger // receives etcd's warnings and errors; nil disables logging
	// Quota is the quota of the embedded etcd, in bytes. If it is 0, it is 8 GiB.
	Quota int64
	// ExternalQuota is the quota of an external etcd that does not report it, in bytes. If it is 0, etcd's default is assumed.
	ExternalQuota int64
	// Restricted admits clients with limited rights to the embedded etcd.
	Restricted Restricted
	// MayCreate is called when DataDir is empty and no other node serves a log. It returns a reason to wait, or "" to let this node create the log.
	// If MayCreate is nil, the node does not wait.
	MayCreate func() (wait string) `json:"-"`
	// OnWait, if not nil, is called with the reason why Open is waiting for other control nodes, and with "" when the wait ends.
	OnWait func(why string) `json:"-"`

	background bool // the Log is open, so start returns an error instead of waiting for the other nodes
	joining    bool // the node is a client of a growing log, so its data directory may be outdated

	batch time.Duration                   // overrides the batch constant in tests
	free  func(dir string) (int64, error) // overrides freeSpace in tests
}

// Log is an eventlog.Log backed by etcd. It is safe for concurrent use.
type Log struct {
	reader                          // implements the read methods on top of this Log
	session atomic.Pointer[session] // the current session
	config  atomic.Pointer[Config]  // replaced by Reconfigure
	unlock  func()                  // unlocks the data directory; nil if remote
	logger  *slog.Logger

	pinged     atomic.Pointer[time.Time] // time of the last Ping that the leader answered; may be nil
	id         atomic.Pointer[string]    // the log's ID
	storageErr atomic.Pointer[string]    // why this node cannot store the log (full or failing disk); nil if it can
	monitoring sync.WaitGroup
	reloading  atomic.Bool   // set by ReloadTrust, and cleared by the monitor when it has replaced the session
	wake       chan struct{} // capacity 1; makes the monitor run at once; never closed

	reserveChecked atomic.Pointer[time.Time]      // when keepReserve last found nothing to do; may be nil
	remoteSpace    atomic.Pointer[eventlog.Space] // of the server that answered the last Ping

	closing sync.Once
	closed  chan struct{} // closed by Close
}

var _ eventlog.Log = (*Log)(nil)

const (
	// retryWait is the delay before a retry after an error.
	retryWait = 50 * time.Millisecond
	// readTimeout is the timeout for one attempt to read. A read can take over a second when the client, the server and
	// the leader are on three continents, because etcd first finishes the round of reads that is in progress.
	readTimeout = 2 * time.Second
	// hedgeAfter is how long a read may take before it is also sent to another server. It is longer than an
	// intercontinental round trip to the leader, so few reads are duplicated.
	hedgeAfter = time.Second / 3
	// resyncEvery is how often a watcher of all rooms resynchronizes with the log, even if nothing has changed.
	resyncEvery = 5 * time.Minute
	// readyTimeout is how long Open waits for the cluster to elect a leader. Open then continues, because other members may start later.
	readyTimeout = 3 * time.Second
	// transferTimeout is the timeout for each of Close's attempts to transfer leadership.
	transferTimeout = 500 * time.Millisecond
	// closeTimeout is how long Close waits for etcd.
	closeTimeout = 10 * time.Second
)

// Open opens the log. A standalone log is ready when Open returns. A cluster or remote log may not be reachable yet;
// the Log then connects in the background.
func Open(ctx context.Context, cfg Config) (*Log, error) {
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if cfg.OnWait == nil {
		cfg.OnWait = func(string) {}
	}
	if len(cfg.Endpoints) > 0 && !cfg.grows() {
		return openRemote(cfg)
	}
	return openEmbedded(ctx, cfg)
}

// Close closes the log. In-flight calls return an error. Close waits up to closeTimeout for an embedded etcd to stop.
func (l *Log) Close() error {
	var err error
	l.closing.Do(func() {
		close(l.closed)
		l.monitoring.Wait()
		if err = l.session.Load().close(*l.config.Load()); err == nil && l.unlock != nil {
			l.unlock()
		}
	})
	return err
}

// Timeout scales a timeout by the distance to the control nodes; see eventlog.Timeout.
func (l *Log) Timeout(near time.Duration) time.Duration {
	return l.config.Load().RoundTrip.Timeout(near)
}

// pause sleeps before a retry. It returns an error if ctx ends or the log is closed.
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
