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
)

// A control node finds its place by itself. With nothing in its folder it joins the log that the other control nodes have, or begins one with
// them where there is none. Else it goes on with what is there, unless the others have another log.

const (
	// joinAgain is how long a node waits before it asks once more to be taken in: the others take one at a time. beginAgain is the same for one
	// that waits until it may begin a log.
	joinAgain, beginAgain = time.Second, 100 * time.Millisecond
	// joinQuiet is how long a node waits without a word, and between two of them.
	joinQuiet = 5 * time.Second
	// joinAsk bounds one answer of the others.
	joinAsk = 2 * time.Second
	// aloneWithin takes the place of othersWithin for a node that has kept its log alone. If it took slow nodes for absent ones, it would go on
	// with a second log beside theirs.
	aloneWithin = 5 * time.Second
)

// ErrOtherLog: this node's folder has a log with rooms in it, and the other control nodes have another one.
var ErrOtherLog = errors.New("the other control nodes have another control log")

// place says in ec how this node takes part in the cluster of cfg.Peers. It waits until the others take it in, or ctx ends.
func (c Config) place(ctx context.Context, ec *embed.Config) error {
	defer c.Waits("")
	within := othersWithin
	if own, _ := c.ownMembers(ec.Dir); len(own) == 1 { // placeNow reports the error
		within = aloneWithin
	}
	for last := time.Now(); ; {
		served := c.othersServe(within)
		wait, err := c.placeNow(ctx, ec, served, within)
		if err == nil && wait == "" && served {
			return choose(ec, checkFirst)
		}
		if err != nil || wait == "" {
			return err
		}
		c.Waits(wait)
		if time.Since(last) > joinQuiet {
			c.Logger.Warn("this node waits to keep the control log", "because", wait)
			last = time.Now()
		}
		again := beginAgain
		if served {
			again = joinAgain
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(again):
		}
	}
}

// placeNow is one try of place; wait says why there has to be another.
func (c Config) placeNow(ctx context.Context, ec *embed.Config, served bool, within time.Duration) (wait string, err error) {
	own, err := c.ownMembers(ec.Dir)
	if err != nil {
		return "", err
	}
	if empty, err := c.Empty(); err != nil {
		return "", err
	} else if empty && len(own) > 0 {
		own = nil
		if err := c.putAway(ec.Dir); err != nil {
			return "", err
		}
	}
	var others []*membership.Member
	if served {
		if others, err = c.otherMembers(within); err != nil && len(own) <= 1 { // a member of several learns from raft what it is
			return err.Error(), nil
		}
	}
	switch {
	case len(others) == 0 && len(own) == 0 && c.Join:
		return "none of the other control nodes answers", nil
	case len(others) == 0 && len(own) == 0 && c.MayBegin != nil:
		return c.MayBegin(), nil
	case len(others) == 0:
		return "", nil
	case len(own) > 0:
		if c.continues(own, others) {
			return "", nil
		}
		if err := c.setAside(ec.Dir, own, others); err != nil {
			return "", err
		}
	}
	return c.join(ctx, ec, others)
}

// Empty reports whether this node's folder has nothing that anybody would miss: no log, or one that it has kept alone and that has only the
// chains beside.
func (c Config) Empty() (bool, error) {
	dir := filepath.Join(c.DataDir, "etcd")
	own, err := c.ownMembers(dir)
	if err != nil || len(own) == 0 {
		return err == nil, err
	}
	if len(own) > 1 || own[0].Name != c.Name {
		return false, nil
	}
	some, err := written(filepath.Join(dir, "member", "snap", "db"), c.Beside)
	return !some, err
}

// mayBeAlone refuses a log that others keep too: without them it would wait for ever.
func (c Config) mayBeAlone(dir string) error {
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
	return fmt.Errorf("%s keep the log in %s with this node, and log.control does not name them: name them there; or first, while they run, `rotunda log remove` each; "+
		"or, where the log is not wanted any more, empty the folder", strings.Join(others, " and "), c.DataDir)
}

// join has the others take this node in, whose folder is empty.
func (c Config) join(ctx context.Context, ec *embed.Config, others []*membership.Member) (wait string, err error) {
	for _, m := range others {
		if len(m.PeerURLs) == 0 || !strings.HasPrefix(m.PeerURLs[0], "https://") {
			return fmt.Sprintf("%s is not open to other control nodes yet", m.Name), nil
		}
	}
	peer := c.Peers[c.Name]
	i := slices.IndexFunc(others, func(m *membership.Member) bool { return m.Name == c.Name || slices.Contains(m.PeerURLs, peer) })
	if i >= 0 && others[i].Name != "" && len(others[i].ClientURLs) == 0 && c.lists(others) {
		return "", nil // they have begun the log with this node, which has not started since
	}
	if i >= 0 && others[i].Name != "" && begun(ec.Dir) {
		return "", nil
	}
	if i < 0 || others[i].Name != "" {
		log, err := openRemote(Config{Endpoints: c.Clients, TLS: c.TLS, Logger: c.Logger})
		if err != nil {
			return "", err
		}
		defer log.Close()
		if i >= 0 { // it was one of them and has lost what it had: the others forget that one
			c.Logger.Warn("the log folder of this control node is empty: it takes the log over from the others", "folder", c.DataDir)
			if err := log.RemoveMember(ctx, others[i].PeerURLs[0]); err != nil && !errors.Is(err, ErrUnknownMember) {
				return fmt.Sprintf("it has lost what it had, and the others do not let go of that: %v", err), nil
			}
		}
		ctx, cancel := context.WithTimeout(ctx, joinAsk)
		defer cancel()
		resp, err := log.client().MemberAddAsLearner(ctx, []string{peer})
		if err != nil {
			return fmt.Sprintf("the others do not take it in yet: %v", err), nil
		}
		c.joining(ec, resp.Members)
		return "", nil
	}
	var all []*etcdserverpb.Member
	for _, m := range others {
		all = append(all, &etcdserverpb.Member{ID: uint64(m.ID), Name: m.Name, PeerURLs: m.PeerURLs})
	}
	c.joining(ec, all)
	return "", nil
}

// begun reports whether a member has started in the folder. Its store names no members for as long as batch; where it was killed before that, it goes on
// from its write-ahead log.
func begun(dir string) bool {
	for _, file := range []string{"snap/db", "wal/*.wal"} {
		if found, err := filepath.Glob(filepath.Join(dir, "member", file)); err != nil || len(found) == 0 {
			return false
		}
	}
	return true
}

// lists reports whether these members are those of cfg.Peers.
func (c Config) lists(members []*membership.Member) bool {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return slices.Equal(slices.Sorted(slices.Values(urls)), slices.Sorted(maps.Values(c.Peers)))
}

// joining says in ec who the members are, this node among them.
func (c Config) joining(ec *embed.Config, members []*etcdserverpb.Member) {
	var initial []string
	for _, m := range members {
		name := m.Name
		switch {
		case slices.Contains(m.PeerURLs, c.Peers[c.Name]):
			name = c.Name
		case name == "" || name == c.Name: // the name counts only here
			name = fmt.Sprintf("member-%x", m.ID)
		}
		for _, u := range m.PeerURLs {
			initial = append(initial, name+"="+u)
		}
	}
	ec.InitialCluster, ec.ClusterState = strings.Join(initial, ","), embed.ClusterStateFlagExisting
}

// continues reports whether this node's folder belongs to the log that the others have.
func (c Config) continues(own, others []*membership.Member) bool {
	return slices.ContainsFunc(own, func(m *membership.Member) bool {
		return m.Name == c.Name && slices.ContainsFunc(others, func(o *membership.Member) bool { return same(m, o) })
	})
}

// same reports whether two nodes mean the same member. Every node that began by itself has given itself the same number.
func same(a, b *membership.Member) bool {
	return a.ID == b.ID && (a.Name == b.Name || a.Name == "" || b.Name == "")
}

// setAside makes the folder empty of a log that the others go on with without this node. Any other log with rooms in it stays.
func (c Config) setAside(dir string, own, others []*membership.Member) error {
	left := slices.ContainsFunc(own, func(m *membership.Member) bool {
		return m.Name != c.Name && slices.ContainsFunc(others, func(o *membership.Member) bool { return same(m, o) })
	})
	if !left {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.Peers)), func(name string) bool { return name == c.Name })
		return fmt.Errorf("%w, and this node has rooms in its own: to keep these, stop %s, empty %s there, start this node and then those; to go on without them, empty %s here",
			ErrOtherLog, strings.Join(names, " and "), filepath.Base(c.DataDir), c.DataDir)
	}
	return c.putAway(dir)
}

// putAway makes the folder empty. What was in it is kept beside it until the next time.
func (c Config) putAway(dir string) error {
	old := dir + ".old"
	c.Logger.Warn("this control node's copy of the log has nothing that the others lack: set aside", "folder", old)
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	return os.Rename(dir, old)
}

// errFound ends a walk.
var errFound = errors.New("found")

// written reports whether a store has any chain but those beside.
func written(file string, beside []rotunda.RoomID) (bool, error) {
	err := walkFile(file, "key", func(_, value []byte) error {
		if key, _, ok := keyValue(value); ok && strings.HasPrefix(string(key), headPrefix) && !slices.Contains(beside, chainOf(string(key))) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// ownMembers are the members of the cluster that this node's folder belongs to; none: there is nothing in it.
func (c Config) ownMembers(dir string) (members []*membership.Member, err error) {
	err = walkFile(filepath.Join(dir, "member", "snap", "db"), "members", func(_, value []byte) error {
		m := new(membership.Member)
		if err := json.Unmarshal(value, m); err != nil {
			return fmt.Errorf("%w: %w", errDamaged, err)
		}
		members = append(members, m)
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return members, err
}

// walkFile calls fn with what a bucket of a store's file has.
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

// otherMembers asks the other control nodes who keeps the log.
func (c Config) otherMembers(within time.Duration) ([]*membership.Member, error) {
	config, err := c.TLS.info().ClientConfig()
	if err != nil {
		return nil, err
	}
	var urls []string
	for _, name := range slices.Sorted(maps.Keys(c.Peers)) {
		if name != c.Name {
			urls = append(urls, c.Peers[name])
		}
	}
	transport := &http.Transport{
		TLSClientConfig: config, DialContext: (&net.Dialer{Timeout: within}).DialContext, TLSHandshakeTimeout: within, ResponseHeaderTimeout: joinAsk,
		DisableKeepAlives: true,
	}
	cluster, err := etcdserver.GetClusterFromRemotePeers(nil, urls, transport)
	if err != nil {
		return nil, fmt.Errorf("the other control nodes do not say who keeps the log: %w", err)
	}
	return cluster.Members(), nil
}
