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

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.etcd.io/etcd/pkg/v3/featuregate"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	// spaceMax is how large the store may grow, in bytes; at that size etcd refuses appends.
	spaceMax = 8 << 30
	// historyKept is how many changes etcd keeps of values that were overwritten (heads and summaries), so that a watch that
	// was cut off can go on without reading everything again.
	historyKept = "10000"
	// slow is how long a request may take before etcd warns about it: half of what a command waits.
	slow = time.Second
	// election is the election time-out, for members that are up to 100 ms apart; a lost leader is replaced after one to two of
	// them. Who is alone does not wait for it (lead).
	election = time.Second
	// ticks are an election time-out's, the fewest that etcd takes: with each a leader lets its members hear from it, which is
	// most of what a cluster costs while nothing happens.
	ticks = 5
	// leadAgain is how often who is alone looks whether it may lead, until it does.
	leadAgain = 5 * time.Millisecond
	// batch is how long etcd gathers appends, synced in its write-ahead log each, before it writes them into the store's file.
	batch = 500 * time.Millisecond
)

// Etcd's own comparisons between its members: with each compaction, where one that differs raises an alarm, which Ping reports; and
// before a member serves, where one that differs does not start.
const (
	checkLater = "CompactHashCheck=true"
	checkFirst = "InitialCorruptCheck=true"
	// othersWithin is how long another member may take to shake hands. Members that start together, as after a power cut, serve nobody
	// before they have compared, and would wait for each other for a quarter of a minute.
	othersWithin = 500 * time.Millisecond
)

// clusterToken is the name that members of different meshes refuse each other by.
const clusterToken = "rotunda-1"

func openEmbedded(ctx context.Context, cfg Config) (*Log, error) {
	if _, err := cfg.embedded(); err != nil { // before there is a folder
		return nil, fmt.Errorf("control log: %w", err)
	}
	if err := os.MkdirAll(cfg.DataDir, 0o700); err != nil {
		return nil, fmt.Errorf("control log: %w", err)
	}
	unlock, err := lock(filepath.Join(cfg.DataDir, "lock"))
	if err != nil {
		return nil, fmt.Errorf("control log: %s is in use: %w", cfg.DataDir, err)
	}
	s, err := cfg.start(ctx)
	if err != nil {
		unlock()
		return nil, fmt.Errorf("control log: %w", err)
	}
	l := newLog(s, cfg.Logger)
	l.unlock = unlock
	l.tending.Go(func() { l.tend(cfg) })
	return l, nil
}

// start runs an etcd in this process and waits until it takes appends, or for the other members as long as readyMax.
func (c Config) start(ctx context.Context) (*session, error) {
	ec, err := c.embedded()
	if err != nil {
		return nil, err
	}
	s := &session{calls: newCalls(c.Name)}
	remember := endGoroutine{&s.last, len(c.Peers) <= 1}
	ec.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zapTo(c.Logger).WithOptions(zap.WithFatalHook(remember), zap.WithPanicHook(remember)))
	ec.GRPCAdditionalServerOptions = []grpc.ServerOption{grpc.ChainUnaryInterceptor(s.calls.take)}
	err = checkStore(filepath.Join(ec.Dir, "member", "snap", "db"))
	if err == nil && len(c.Peers) > 1 {
		err = c.place(ctx, ec)
	} else if err == nil {
		err = c.mayBeAlone(ec.Dir)
	}
	if err == nil {
		s.server, err = startEtcd(ec)
	}
	if err != nil {
		return nil, c.advise(err)
	}
	s.client = inProcess(s.server.Server)
	if len(c.Peers) <= 1 {
		go lead(s.server.Server)
	}
	if err := s.waitReady(ctx, c); err != nil {
		return nil, c.advise(errors.Join(err, s.close(c.Logger)))
	}
	return s, nil
}

// errDamaged: etcd gave up while starting. Its own words are in the log.
var errDamaged = errors.New("etcd cannot start from what is in the data folder")

// startEtcd starts etcd in a goroutine of its own: on files that it cannot make sense of it logs something fatal, which ends
// the goroutine, or panics.
func startEtcd(ec *embed.Config) (server *embed.Etcd, err error) {
	done := make(chan struct{})
	err = errDamaged
	go func() {
		defer close(done)
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("%w: %v", errDamaged, p)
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

// waitReady waits until etcd takes appends. A cluster may come to that later.
func (s *session) waitReady(ctx context.Context, c Config) error {
	var late <-chan time.Time
	if len(c.Peers) > 1 {
		t := time.NewTimer(readyMax)
		defer t.Stop()
		late = t.C
	}
	err := errDamaged
	select {
	case <-s.server.Server.ReadyNotify():
		return nil
	case <-late:
		c.Logger.Warn("control log waits for the other control nodes", "after", readyMax)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case err = <-s.server.Err():
	case <-s.server.Server.StopNotify():
	}
	if len(c.Peers) > 1 && s.expelled() {
		return nil // tend joins anew
	}
	return err
}

// lead has the only member of a cluster stand for election at once, as a leader that goes has its successor do (raft's TimeoutNow):
// nobody else could win, so there is nobody to wait for. Raft must have noticed before that all it has is applied: until then it looks
// for changes of members in entries that etcd drops from memory meanwhile, and ends for good where it does not find them. Only raft
// itself knows, and etcd shows that for the member that the process opened last; an earlier one wins by the time-out.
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
			_ = s.Process(context.Background(), &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), From: &id, To: &id}) // or it wins by the time-out
		}
	}
}

// embedded is the configuration of the embedded etcd.
func (c Config) embedded() (*embed.Config, error) {
	if c.Name == "" || c.DataDir == "" {
		return nil, fmt.Errorf("name %q and data folder %q are both needed", c.Name, c.DataDir)
	}
	ec := embed.NewConfig()
	ec.Name, ec.Dir = c.Name, filepath.Join(c.DataDir, "etcd")
	ec.InitialClusterToken = clusterToken
	ec.AutoCompactionMode, ec.AutoCompactionRetention = embed.CompactorModeRevision, historyKept
	ec.BackendBatchInterval = cmp.Or(c.batch, batch)
	ec.TickMs, ec.ElectionMs = uint(election/ticks/time.Millisecond), uint(election/time.Millisecond)
	ec.QuotaBackendBytes = spaceMax
	if c.space > 0 {
		ec.QuotaBackendBytes = c.space
	}
	if err := choose(ec, checkLater); err != nil {
		return nil, err
	}
	ec.EnableGRPCGateway = false
	ec.WarningApplyDuration, ec.WarningUnaryRequestDuration = slow, slow
	if len(c.Peers) <= 1 {
		return ec, c.alone(ec)
	}
	return ec, c.member(ec)
}

// choose sets one of etcd's features.
func choose(ec *embed.Config, feature string) error {
	gate, ok := ec.ServerFeatureGate.(featuregate.MutableFeatureGate)
	if !ok {
		return errors.New("etcd's features cannot be chosen")
	}
	return gate.Set(feature)
}

// alone makes a cluster of one. It listens nowhere, unless other nodes are to use it as clients. Its peer URL is a name and
// is never connected to.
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
	ec.ClientTLSInfo, ec.TlsMinVersion = c.TLS.info(), "TLS1.3"
	return nil
}

// member makes one member of the cluster of c.Peers.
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
	ec.PeerTLSInfo, ec.ClientTLSInfo = c.TLS.info(), c.TLS.info()
	ec.TlsMinVersion = "TLS1.3"
	return nil
}

// othersServe reports whether another member does, with which this one can compare what it has.
func (c Config) othersServe(within time.Duration) bool {
	config, err := c.TLS.info().ClientConfig()
	if err != nil {
		return false // which keeps this one from starting as well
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
			conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", u.Host)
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

// info is mutual TLS. Whoever has a certificate of the CA is a node, wherever it calls from: addresses change on the way.
func (t TLS) info() transport.TLSInfo {
	return transport.TLSInfo{CertFile: t.Cert, KeyFile: t.Key, TrustedCAFile: t.CA, ClientCertAuth: true, SkipClientSANVerify: true}
}

// zapTo is a zap logger that passes warnings and errors on. etcd ends the process with it when its disk fails; here only
// the goroutine that met the failure ends, the log hangs from then on, and Ping says so.
func zapTo(logger *slog.Logger) *zap.Logger {
	return zap.New(&bridge{logger: logger.With("from", "etcd"), told: &told{at: map[string]time.Time{}}}, zap.WithFatalHook(endGoroutine{}), zap.WithPanicHook(endGoroutine{}))
}
