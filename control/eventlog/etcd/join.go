package etcd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"

	"rotunda"
	"rotunda/control/atomicfile"
	"rotunda/internal/wait"
)

// Control nodes join the cluster automatically. A node with an empty data directory joins the other control nodes' log,
// or creates a log with them if none exists. A node that already has data keeps using it, unless the other nodes have a
// different log.

const (
	// joinRetry is the retry interval for joining; the cluster admits one node at a time. createRetry is the retry interval for a node that is
	// waiting to create a log.
	joinRetry, createRetry = time.Second, 100 * time.Millisecond
	// joinWarnEvery is the delay before the first warning about waiting, and the interval between warnings.
	joinWarnEvery = 5 * time.Second
	// joinTimeout is the timeout for one request to the other nodes.
	joinTimeout = 2 * time.Second
	// listedTimeout limits the wait until all other nodes know of a new member.
	listedTimeout = 10 * time.Second
	// patientProbeTimeout replaces peerProbeTimeout where slow peers must not be mistaken for absent ones: a node that had a standalone
	// log would keep running it as a second log, and a joining node would never join.
	patientProbeTimeout = 5 * time.Second
)

// ErrOtherLog means that this node's log contains rooms and the other control nodes have a different log.
var ErrOtherLog = errors.New("the other control nodes have another control log")

// bootstrap configures ec with this node's role in the cluster of c.Peers. It waits until the others admit the node or ctx
// ends.
func (c Config) bootstrap(ctx context.Context, ec *embed.Config) error {
	defer c.OnWait("")
	own, _ := c.ownMembers(ec.Dir) // tryBootstrap reads the members again and reports any error
	for last := time.Now(); ; {
		within := c.RoundTrip.Timeout(peerProbeTimeout)
		if len(own) == 1 || len(own) == 0 && c.Join || c.joining {
			within = patientProbeTimeout
		}
		served := c.othersServe(within)
		reason, err := c.tryBootstrap(ctx, ec, served, within)
		if err == nil && reason == "" && served {
			return choose(ec, checkFirst)
		}
		if err != nil || reason == "" {
			return err
		}
		if c.background {
			return errors.New(reason)
		}
		c.OnWait(reason)
		if time.Since(last) > joinWarnEvery {
			c.Logger.Warn("waiting to join or create the control log", "because", reason)
			last = time.Now()
		}
		again := createRetry
		if served {
			again = joinRetry
		}
		if !wait.Sleep(ctx, again) {
			return ctx.Err()
		}
	}
}

// tryBootstrap makes one attempt to determine this node's role in the cluster. If bootstrap must try again later, the
// result wait gives the reason.
func (c Config) tryBootstrap(ctx context.Context, ec *embed.Config, served bool, within time.Duration) (wait string, err error) {
	own, err := c.ownMembers(ec.Dir)
	if err != nil {
		return "", err
	}
	if empty, err := c.Empty(); err != nil {
		return "", err
	} else if empty && len(own) > 0 {
		own = nil
		if err := c.archive(ec.Dir); err != nil {
			return "", err
		}
	}
	var others []*membership.Member
	if served {
		if others, err = c.otherMembers(within); err != nil && len(own) <= 1 { // an existing cluster member can start without this list
			return err.Error(), nil
		}
	}
	switch {
	case len(others) == 0 && (len(own) == 0 && c.Join || c.joining):
		return "no other control node is responding", nil
	case len(others) == 0 && len(own) == 0 && c.MayCreate != nil:
		return c.MayCreate(), nil
	case len(others) == 0:
		return "", nil
	case len(own) > 0:
		if c.sameLog(own, others) {
			return "", nil
		}
		if err := c.archiveIfStale(ec.Dir, own, others); err != nil {
			return "", err
		}
	}
	return c.join(ctx, ec, others)
}

// Empty reports whether the data directory holds nothing worth keeping: either no log, or a standalone log with only
// the streams in c.AutoStreams.
func (c Config) Empty() (bool, error) {
	dir := filepath.Join(c.DataDir, "etcd")
	own, err := c.ownMembers(dir)
	if err != nil || len(own) == 0 {
		return err == nil, err
	}
	if len(own) > 1 || own[0].Name != c.Name {
		return false, nil
	}
	some, err := hasStreams(filepath.Join(dir, "member", "snap", "db"), c.AutoStreams)
	return !some, err
}

// checkStandalone returns an error if the log in dir has other members. Started without them, this node would wait for
// a quorum forever.
func (c Config) checkStandalone(dir string) error {
	own, err := c.ownMembers(dir)
	if err != nil || len(own) <= 1 {
		return err
	}
	var others []string
	for _, m := range own {
		if m.Name != c.Name {
			others = append(others, cmp.Or(m.Name, m.PeerURLs[0]))
		}
	}
	slices.Sort(others)
	return fmt.Errorf("%s share the log in %s with this node but are not listed in log.control: list them there, or run `rotunda log remove` for each while they are running, "+
		"or empty the directory to continue alone from the local backups", strings.Join(others, " and "), c.DataDir)
}

// join asks the other members to admit this node, whose data directory is empty.
func (c Config) join(ctx context.Context, ec *embed.Config, others []*membership.Member) (wait string, err error) {
	for _, m := range others {
		if len(m.PeerURLs) == 0 || !strings.HasPrefix(m.PeerURLs[0], "https://") {
			return fmt.Sprintf("%s is not listening for other control nodes yet", m.Name), nil
		}
	}
	peer := c.Peers[c.Name]
	i := slices.IndexFunc(others, func(m *membership.Member) bool { return m.Name == c.Name || slices.Contains(m.PeerURLs, peer) })
	if c.grows() && !c.MayJoin(voterNames(others)) {
		return "", errNoPlace
	}
	if c.grows() && i < 0 && slices.ContainsFunc(others, isLearner) {
		return "another node is joining", nil
	}
	if i >= 0 && others[i].Name != "" && len(others[i].ClientURLs) == 0 && c.matchesPeers(others) {
		return "", nil // this node is a founding member that has not started yet
	}
	if i >= 0 && others[i].Name != "" && hasStarted(ec.Dir) {
		return "", nil
	}
	if i < 0 || others[i].Name != "" {
		log, err := openRemote(Config{Endpoints: c.Clients, TLS: c.TLS, Logger: c.Logger})
		if err != nil {
			return "", err
		}
		defer log.Close()
		if i >= 0 { // a former member that lost its data; remove the old membership
			c.Logger.Warn("this control node's log directory is empty; replicating the log from the other control nodes", "folder", c.DataDir)
			ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
			defer cancel()
			if err := log.RemoveMember(ctx, others[i].PeerURLs[0]); err != nil && !errors.Is(err, ErrUnknownMember) {
				return fmt.Sprintf("this node lost its data and cannot remove its old membership: %v", err), nil
			}
			if c.grows() { // MayJoin must decide again
				return "this node has removed its old membership", nil
			}
		}
		addCtx, cancel := context.WithTimeout(ctx, c.RoundTrip.Timeout(joinTimeout))
		defer cancel()
		resp, err := log.client().MemberAddAsLearner(addCtx, []string{peer})
		if err != nil {
			return fmt.Sprintf("the cluster has not accepted this node yet: %v", err), nil
		}
		awaitListed(ctx, resp.Member.ID, c.otherURLs(), func(url string) ([]*membership.Member, error) {
			return c.membersAt(c.RoundTrip.Timeout(peerProbeTimeout), url)
		})
		c.configureJoin(ec, resp.Members)
		return "", nil
	}
	var all []*etcdserverpb.Member
	for _, m := range others {
		all = append(all, &etcdserverpb.Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: m.PeerURLs})
	}
	c.configureJoin(ec, all)
	return "", nil
}

func isLearner(m *membership.Member) bool { return m.IsLearner }

func voterNames(members []*membership.Member) (names []string) {
	for _, m := range members {
		if !m.IsLearner {
			names = append(names, cmp.Or(m.Name, cmp.Or(m.PeerURLs...)))
		}
	}
	return names
}

// awaitListed waits until each of the peers that respond lists the new member id, for at most listedTimeout. A starting etcd
// asks one of them, and fails if that one has not applied the addition yet.
func awaitListed(ctx context.Context, id uint64, peers []string, membersAt func(url string) ([]*membership.Member, error)) {
	ctx, cancel := context.WithTimeout(ctx, listedTimeout)
	defer cancel()
	for _, url := range peers {
		for ctx.Err() == nil {
			members, err := membersAt(url)
			if err != nil || slices.ContainsFunc(members, func(m *membership.Member) bool { return uint64(m.ID) == id }) {
				break
			}
			wait.Sleep(ctx, createRetry)
		}
	}
}

// hasStarted reports whether a member has ever started in dir. Its store lists no members until the first batch is
// committed; a member killed before then recovers from its write-ahead log.
func hasStarted(dir string) bool {
	for _, file := range []string{"snap/db", "wal/*.wal"} {
		if found, err := filepath.Glob(filepath.Join(dir, "member", file)); err != nil || len(found) == 0 {
			return false
		}
	}
	return true
}

// matchesPeers reports whether members are exactly the nodes in c.Peers.
func (c Config) matchesPeers(members []*membership.Member) bool {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return slices.Equal(slices.Sorted(slices.Values(urls)), slices.Sorted(maps.Values(c.Peers)))
}

// configureJoin configures ec to join an existing cluster of the given members, which include this node.
func (c Config) configureJoin(ec *embed.Config, members []*etcdserverpb.Member) {
	var initial []string
	for _, m := range members {
		name := m.Name
		switch {
		case slices.Contains(m.PeerURLs, c.Peers[c.Name]):
			name = c.Name
		case name == "" || name == c.Name: // any unique name works, because only this node uses it
			name = fmt.Sprintf("member-%x", m.ID)
		}
		for _, u := range m.PeerURLs {
			initial = append(initial, name+"="+u)
		}
	}
	ec.InitialCluster, ec.ClusterState = strings.Join(initial, ","), embed.ClusterStateFlagExisting
}

// sameLog reports whether this node's data belongs to the same log as the other control nodes' data. That is the case
// if this node's entry in own, its stored member list, also appears in others, the list that those nodes report.
func (c Config) sameLog(own, others []*membership.Member) bool {
	return slices.ContainsFunc(own, func(m *membership.Member) bool {
		return m.Name == c.Name && slices.ContainsFunc(others, func(o *membership.Member) bool { return sameMember(m, o) })
	})
}

// sameMember reports whether a and b are the same member. It also compares names, because all nodes that started standalone
// have the same ID.
func sameMember(a, b *membership.Member) bool {
	return a.ID == b.ID && (a.Name == b.Name || a.Name == "" || b.Name == "")
}

// archiveIfStale archives this node's data if it is a stale copy of the log that the other members have continued. If
// the data belongs to a different log, archiveIfStale leaves it in place and returns ErrOtherLog.
func (c Config) archiveIfStale(dir string, own, others []*membership.Member) error {
	left := slices.ContainsFunc(own, func(m *membership.Member) bool {
		return m.Name != c.Name && slices.ContainsFunc(others, func(o *membership.Member) bool { return sameMember(m, o) })
	})
	formerMember := c.joining && (len(own) > 1 || own[0].Name != c.Name) // all members that it knew may have been replaced
	if !left && !formerMember {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Peers)), func(name string) bool { return name == c.Name })
		return fmt.Errorf("%w, and this node's log contains rooms: to keep the rooms, stop %s, empty %s there, and start this node first; to discard them, empty %s here",
			ErrOtherLog, strings.Join(names, " and "), filepath.Base(c.DataDir), c.DataDir)
	}
	return c.archive(dir)
}

// archive renames dir to dir.old, replacing any earlier copy.
func (c Config) archive(dir string) error {
	old := dir + ".old"
	c.Logger.Warn("moving this node's copy of the log aside; it has no data that the other control nodes lack", "folder", old)
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	return new(atomicfile.Disk).Move(dir, old)
}

// errFound stops a walk early.
var errFound = errors.New("found")

// hasStreams reports whether a store file contains any stream or table that is not listed in ignored.
func hasStreams(file string, ignored []rotunda.RoomID) (bool, error) {
	err := walkFile(file, "key", func(_, value []byte) error {
		if key, _, ok := keyValue(value); ok && (strings.HasPrefix(string(key), headPrefix) || strings.HasPrefix(string(key), rowPrefix)) && !slices.Contains(ignored, streamOf(string(key))) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// ownMembers returns the cluster members recorded in this node's store. It returns none if there is no store.
func (c Config) ownMembers(dir string) (members []*membership.Member, err error) {
	err = walkFile(filepath.Join(dir, "member", "snap", "db"), "members", func(_, value []byte) error {
		m := new(membership.Member)
		if err := json.Unmarshal(value, m); err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		members = append(members, m)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return members, err
}

// walkFile calls fn with each key and value in a bucket of a store file.
func walkFile(file, bucket string, fn func(key, value []byte) error) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	b, err := newBolt(f, info.Size())
	if err != nil {
		return err
	}
	return b.bucket(bucket, fn)
}

// otherURLs returns the peer URLs of the other control nodes.
func (c Config) otherURLs() (urls []string) {
	for _, name := range slices.Sorted(maps.Keys(c.Peers)) {
		if name != c.Name {
			urls = append(urls, c.Peers[name])
		}
	}
	return urls
}

// otherMembers fetches the member list from the other control nodes.
func (c Config) otherMembers(within time.Duration) ([]*membership.Member, error) {
	return c.membersAt(within, c.otherURLs()...)
}

// membersAt fetches the member list from the first of the peer URLs that responds.
func (c Config) membersAt(within time.Duration, urls ...string) ([]*membership.Member, error) {
	config, err := c.TLS.clientConfig()
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		TLSClientConfig: config, DialContext: (&net.Dialer{Timeout: within, FallbackDelay: probeFallback}).DialContext,
		TLSHandshakeTimeout: within, ResponseHeaderTimeout: joinTimeout, DisableKeepAlives: true,
	}
	cluster, err := etcdserver.GetClusterFromRemotePeers(nil, urls, transport)
	if err != nil {
		return nil, fmt.Errorf("cannot fetch the member list from the other control nodes: %w", err)
	}
	return cluster.Members(), nil
}
