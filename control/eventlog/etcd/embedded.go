package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"expvar"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/pkg/v3/featuregate"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	// spaceMax is the store's quota in bytes. At that size etcd rejects appends.
	spaceMax = 8 << 30
	// historyKept is the number of revisions of overwritten values (heads and summaries) that etcd retains, so that an interrupted watch can
	// resume without rereading everything.
	historyKept = "10000"
	// slow is the request duration above which etcd logs a warning. It is half of a command's timeout.
	slow = time.Second
	// election is the election timeout, chosen for members up to 100 ms apart. A lost leader is replaced after one to two timeouts. A sole member
	// does not wait for it; see lead.
	election = time.Second
	// ticks is the number of ticks per election timeout, the minimum that etcd accepts. The leader sends heartbeats on every tick, which is most
	// of the cost of an idle cluster.
	ticks = 5
	// leadAgain is how often a sole member checks whether it can campaign, until it is the leader.
	leadAgain = 5 * time.Millisecond
	// batch is how long etcd buffers appends before committing them to the store's file. Each is synced to the write-ahead log first.
	batch = 500 * time.Millisecond
)

// etcd's consistency checks between members. checkLater runs at each compaction, and a mismatch raises an alarm that
// Ping reports. checkFirst runs before a member serves, and a mismatch prevents it from starting.
const (
	checkLater = "CompactHashCheck=true"
	checkFirst = "InitialCorruptCheck=true"
	// peerProbeTimeout is the timeout for a TLS handshake with another member. Members do not serve until checkFirst is done, so those that start
	// together, as after a power failure, would otherwise wait 15 seconds for each other.
	peerProbeTimeout = 500 * time.Millisecond
	// probeFallback is when a probe also tries the other address family. The default would use up most of peerProbeTimeout.
	probeFallback = 10 * time.Millisecond
)

// clusterToken is etcd's initial cluster token. Members with different tokens reject each other.
const clusterToken = "rotunda-1"

func openEmbedded(ctx context.Context, cfg Config) (*Log, error) {
	if _, err := cfg.embedded(); err != nil && len(cfg.Endpoints) == 0 { // validate before creating the directory
		return nil, err
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return nil, err
	}
	unlock, err := lock(filepath.Join(cfg.DataDir, "lock"))
	if err != nil {
		return nil, fmt.Errorf("%s is in use: %w", cfg.DataDir, err)
	}
	start := cfg.start
	if cfg.grows() {
		start = cfg.startGrowing
	}
	s, err := start(ctx)
	if err != nil {
		unlock()
		return nil, err
	}
	l := newLog(s, cfg)
	l.unlock = unlock
	return l, nil
}

// start runs an embedded etcd and waits until it accepts appends. In a cluster it waits at most readyTimeout for the other
// members.
func (c Config) start(ctx context.Context) (*session, error) {
	ec, err := c.embedded()
	if err != nil {
		return nil, err
	}
	s := &session{calls: newCalls(c.Name)}
	remember := endGoroutine{&s.fatal, len(c.Peers) <= 1}
	ec.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zapTo(c.Logger).WithOptions(zap.WithFatalHook(remember), zap.WithPanicHook(remember)))
	ec.GRPCAdditionalServerOptions = []grpc.ServerOption{grpc.ChainUnaryInterceptor(s.calls.take), grpc.ChainStreamInterceptor(s.calls.stream)}
	err = checkStore(filepath.Join(ec.Dir, "member", "snap", "db"))
	if err == nil && len(c.Peers) > 1 {
		err = c.bootstrap(ctx, ec)
	} else if err == nil && !c.grows() {
		err = c.checkStandalone(ec.Dir)
	}
	if err == nil && len(c.Peers) <= 1 {
		err = checkWAL(c.DataDir)
	}
	if err == nil && len(ec.ListenClientUrls) > 0 { // the CAs may have changed while bootstrap waited
		s.trusted = c.TLS.authorities()
		if _, err = c.readableCA(); err == nil {
			err = c.admitRestricted(ec)
		}
	}
	if err == nil {
		s.server, err = startEtcd(ec)
	}
	if err != nil {
		return nil, c.advise(err)
	}
	s.client = inProcess(s.server.Server, s.calls)
	s.server.Server.GoAttach(func() { // a removed member stops by itself, and waits for this function before it closes its store
		<-s.server.Server.StoppingNotify()
		s.calls.end()
	})
	if len(c.Peers) <= 1 {
		go lead(s.server.Server)
	}
	if err := s.waitReady(ctx, c); err != nil {
		return nil, c.advise(errors.Join(err, s.close(c)))
	}
	return s, nil
}

// ErrDamaged means that the files of the embedded etcd are damaged. etcd's own error has been logged.
var ErrDamaged = errors.New("etcd cannot start from the data directory")

// startEtcd starts etcd in a separate goroutine, because on corrupt files etcd either panics or logs a fatal error,
// which ends the goroutine.
func startEtcd(ec *embed.Config) (server *embed.Etcd, err error) {
	done := make(chan struct{})
	err = ErrDamaged
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("%w: %v", ErrDamaged, describePanic(p))
			}
		}()
		server, err = embed.StartEtcd(ec)
	}()
	<-done
	if err != nil {
		return nil, err
	}
	return server, nil
}

// waitReady waits until etcd accepts appends. A cluster member may become ready only after waitReady has returned.
func (s *session) waitReady(ctx context.Context, c Config) error {
	var late <-chan time.Time
	timeout := readyTimeout
	if c.joining {
		timeout = catchUpTimeout
	}
	if len(c.Peers) > 1 {
		t := time.NewTimer(timeout)
		defer t.Stop()
		late = t.C
	}
	err := ErrDamaged
	select {
	case <-s.server.Server.ReadyNotify():
		return nil
	case <-late:
		c.Logger.Warn("control log is waiting for the other control nodes", "after", timeout)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case err = <-s.server.Err():
	case <-s.server.Server.StopNotify():
	}
	if len(c.Peers) > 1 && s.wasRemoved() {
		return nil // the monitor handles the removal
	}
	return err
}

// lead makes the only member of a cluster campaign immediately, using raft's TimeoutNow as in a leadership transfer. No
// other member could win, so there is no need to wait. Raft must first know that all its entries are applied. Until
// then it scans for membership changes in entries that etcd may drop from memory, and stops permanently if they are
// gone. Only raft's own status shows this, and etcd exposes it only for the last member opened in the process. Earlier
// members win after the election timeout.
func lead(s *etcdserver.EtcdServer) {
	id := uint64(s.MemberID())
	for again := time.NewTicker(leadAgain); s.Leader() == 0; {
		select {
		case <-again.C:
		case <-s.StoppingNotify():
			return
		}
		own, ok := expvar.Get("raft.status").(expvar.Func).Value().(raft.Status)
		if ok && own.ID == id && own.Applied >= own.GetCommit() {
			_ = s.Process(context.Background(), &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &id, To: &id}) // on failure, it wins after the election timeout
		}
	}
}

// embedded returns the configuration of the embedded etcd.
func (c Config) embedded() (*embed.Config, error) {
	if c.Name == "" || c.DataDir == "" {
		return nil, fmt.Errorf("name %q and data directory %q must both be set", c.Name, c.DataDir)
	}
	ec := embed.NewConfig()
	ec.Name, ec.Dir = c.Name, filepath.Join(c.DataDir, "etcd")
	ec.InitialClusterToken = clusterToken
	ec.AutoCompactionMode, ec.AutoCompactionRetention = embed.CompactorModeRevision, historyKept
	ec.SnapshotCount, ec.MaxWalFiles = snapshotEvery, 0 // see purgeWAL
	ec.CompactionBatchLimit = 250                       // a compaction reads every key, and writes wait for each batch
	ec.BackendBatchInterval = cmp.Or(c.batch, batch)
	ec.TickMs, ec.ElectionMs = uint(election/ticks/time.Millisecond), uint(election/time.Millisecond)
	ec.QuotaBackendBytes = spaceMax
	if c.Quota > 0 {
		ec.QuotaBackendBytes = c.Quota
	}
	if err := choose(ec, checkLater); err != nil {
		return nil, err
	}
	ec.EnableGRPCGateway = false
	ec.WarningApplyDuration, ec.WarningUnaryRequestDuration = slow, slow
	if !c.listensForPeers() {
		return ec, c.alone(ec)
	}
	return ec, c.member(ec)
}

// choose sets an etcd feature gate.
func choose(ec *embed.Config, feature string) error {
	gate, ok := ec.ServerFeatureGate.(featuregate.MutableFeatureGate)
	if !ok {
		return errors.New("cannot set etcd's feature gates")
	}
	return gate.Set(feature)
}

// alone configures a single-member cluster. It opens no port unless ListenClient is set. Its peer URL is only an
// identifier and is never dialed.
func (c Config) alone(ec *embed.Config) error {
	self := url.URL{Scheme: "http", Host: "localhost:2380"}
	ec.ListenPeerUrls, ec.ListenClientUrls, ec.AdvertiseClientUrls = nil, nil, nil
	ec.AdvertisePeerUrls = []url.URL{self}
	ec.InitialCluster = c.Name + "=" + self.String()
	if c.ListenClient == "" {
		return nil
	}
	if c.TLS.CA == "" || c.TLS.Cert == "" || c.TLS.Key == "" {
		return fmt.Errorf("serving other nodes needs a CA, a certificate and a key")
	}
	client, err := listenURL("client", c.ListenClient)
	if err != nil {
		return err
	}
	ec.ListenClientUrls, ec.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	ec.TlsMinVersion = "TLS1.3"
	ec.ClientTLSInfo, err = c.serverInfo()
	return err
}

// member configures a member of the cluster in c.Peers.
func (c Config) member(ec *embed.Config) error {
	var initial []string
	for _, name := range slices.Sorted(maps.Keys(c.Peers)) {
		u, err := url.Parse(c.Peers[name])
		if err != nil || u.Scheme != "https" || u.Port() == "" {
			return fmt.Errorf("control node %s at %q: want https://host:port", name, c.Peers[name])
		}
		initial = append(initial, name+"="+u.String())
	}
	own, ok := c.Peers[c.Name]
	if !ok {
		return fmt.Errorf("%s is not among the control nodes", c.Name)
	}
	peer, err := listenURL("peer", c.ListenPeer)
	if err != nil {
		return err
	}
	client, err := listenURL("client", c.ListenClient)
	if err != nil {
		return err
	}
	if c.TLS.CA == "" || c.TLS.Cert == "" || c.TLS.Key == "" {
		return fmt.Errorf("a cluster needs a CA, a certificate and a key")
	}
	advertised, _ := url.Parse(own)
	ec.InitialCluster = strings.Join(initial, ",")
	ec.ListenPeerUrls, ec.AdvertisePeerUrls = []url.URL{peer}, []url.URL{*advertised}
	ec.ListenClientUrls = []url.URL{client}
	ec.AdvertiseClientUrls = []url.URL{{Scheme: "https", Host: net.JoinHostPort(advertised.Hostname(), client.Port())}}
	ec.TlsMinVersion = "TLS1.3"
	ec.PeerTLSInfo, err = c.serverInfo()
	ec.ClientTLSInfo = ec.PeerTLSInfo
	return err
}

// othersServe reports whether another member is serving, so that this one can compare its data with it.
func (c Config) othersServe(within time.Duration) bool {
	config, err := c.TLS.clientConfig()
	if err != nil {
		return false // the same error prevents this member from starting
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	served := make(chan bool, len(c.Peers))
	for name, peer := range c.Peers {
		u, err := url.Parse(peer)
		if name == c.Name || err != nil {
			served <- false
			continue
		}
		asking.Go(func() {
			conn, err := (&tls.Dialer{Config: config, NetDialer: &net.Dialer{FallbackDelay: probeFallback}}).DialContext(ctx, "tcp", u.Host)
			if err == nil {
				conn.Close()
			}
			served <- err == nil
		})
	}
	for range c.Peers {
		if <-served {
			return true
		}
	}
	return false
}

func listenURL(what, address string) (url.URL, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return url.URL{}, fmt.Errorf("listen address for %ss %q: %w", what, address, err)
	}
	host = cmp.Or(host, "0.0.0.0")
	if net.ParseIP(host) == nil {
		return url.URL{}, fmt.Errorf("listen address for %ss %q: want an IP address", what, address)
	}
	return url.URL{Scheme: "https", Host: net.JoinHostPort(host, port)}, nil
}

// zapTo returns a zap logger that forwards warnings and errors. etcd normally exits through its logger when the disk
// fails. With this one only the failing goroutine ends; the log then hangs, and Ping reports it.
func zapTo(logger *slog.Logger) *zap.Logger {
	return zap.New(&bridge{logger: logger.With("from", "etcd"), told: &told{at: map[string]time.Time{}}}, zap.WithFatalHook(endGoroutine{}), zap.WithPanicHook(endGoroutine{}))
}
