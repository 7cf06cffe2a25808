package etcd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"rotunda/control/eventlog"
)

// concatenate replaces a file by the contents of others.
func concatenate(t *testing.T, to string, from ...string) {
	t.Helper()
	var all []byte
	for _, name := range from {
		text, err := os.ReadFile(name)
		noError(t, err)
		all = append(all, text...)
	}
	noError(t, os.WriteFile(to+".new", all, 0o600))
	noError(t, os.Rename(to+".new", to))
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// watchAll follows one room at each log. It returns a function that appends through a log, and waits until all have received the entry.
func watchAll(t *testing.T, logs ...*Log) (write func(*Log)) {
	seen := make(chan uint64, len(logs))
	var following sync.WaitGroup
	t.Cleanup(following.Wait)
	for _, l := range logs {
		following.Go(func() { // an early end shows as a missing entry
			_ = eventlog.Follow(t.Context(), l, "watched", eventlog.Position{}, func(e eventlog.Entry) error { seen <- e.Seq; return nil })
		})
	}
	var at eventlog.Position
	return func(l *Log) {
		t.Helper()
		at = appendUntilKept(t, l, "watched", at, fmt.Sprint("after-", at.Seq))
		for range logs {
			select {
			case seq := <-seen:
				if seq != at.Seq {
					t.Fatalf("a watch received entry %d, want %d", seq, at.Seq)
				}
			case <-time.After(20 * time.Second):
				t.Fatalf("a watch has not received entry %d", at.Seq)
			}
		}
	}
}

func TestReloadTrust(t *testing.T) {
	t.Parallel()
	cases := [][2]int{{1, 0}, {2, 0}}
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		cases = append(cases, [2]int{3, 0}, [2]int{3, 1})
	}
	for _, c := range cases {
		t.Run(fmt.Sprintf("%d members, %d late", c[0], c[1]), func(t *testing.T) {
			t.Parallel()
			rotateAuthority(t, c[0], c[1])
		})
	}
}

// rotateAuthority replaces the CA of a cluster and two clients. One client and some members miss all steps but the last.
func rotateAuthority(t *testing.T, members, lateMembers int) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c, next := newCluster(t, members), newAuthority(t)
	oldCA, newCA := filepath.Join(c.authority.dir, "ca.pem"), filepath.Join(next.dir, "ca.pem")
	withOwnCA := func(files TLS) TLS {
		files.CA = files.Cert + ".ca"
		concatenate(t, files.CA, oldCA)
		return files
	}
	connect := func(name string) *Log {
		return open(t, Config{Name: name, Endpoints: c.endpoints, TLS: withOwnCA(c.authority.node(t, name))})
	}
	trust := func(l *Log, authorities ...string) {
		t.Helper()
		if concatenate(t, l.config.Load().TLS.CA, authorities...); !l.TrustStale() {
			t.Fatal("a changed CA file is not reported")
		}
		began := time.Now()
		noError(t, l.ReloadTrust(ctx))
		t.Logf("%s reloaded in %v", l.config.Load().Name, time.Since(began))
		s := l.session.Load()
		if noError(t, l.ReloadTrust(ctx)); l.TrustStale() || l.session.Load() != s || (s.server == nil) != (l.unlock == nil) {
			t.Fatal("the log is still stale, has restarted twice, or has changed its role")
		}
	}
	certify := func(l *Log) {
		cfg := l.config.Load()
		files := next.node(t, cfg.Name)
		concatenate(t, cfg.TLS.Cert, files.Cert)
		concatenate(t, cfg.TLS.Key, files.Key)
	}
	for i := range c.configs {
		c.configs[i].TLS = withOwnCA(c.configs[i].TLS)
	}
	logs := c.open(t)
	late, prompt := append([]*Log{connect("late")}, logs[:lateMembers]...), append([]*Log{connect("client")}, logs[lateMembers:]...)
	write, stolen := watchAll(t, prompt...), connect("stolen")
	for _, l := range append(prompt, stolen) {
		write(l)
		trust(l, oldCA, newCA)
	}
	first := logs[0].server().Server // the worst leader is a late one
	noError(t, first.MoveLeader(ctx, first.Lead(), uint64(first.MemberID())))
	for _, l := range prompt {
		certify(l)
	}
	for _, l := range prompt {
		trust(l, newCA)
		write(l)
	}
	for _, l := range late {
		certify(l)
		trust(l, newCA)
		write(l)
	}
	concatenate(t, logs[0].config.Load().TLS.CA)
	if logs[0].ReloadTrust(ctx) == nil {
		t.Error("an empty CA file was accepted")
	}
	write(logs[0])
	brief, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	if _, err := stolen.Head(brief, "watched"); err == nil {
		t.Error("a client with a certificate of the old CA can still read")
	}
}
