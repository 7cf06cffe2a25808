package meshtest_test

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/identity/autoscale"
	"rotunda/node/joins"
	"rotunda/node/meshtest"
)

const poolRegion = "eu-west"

// edgePool is one permanent node that admits autoscaled nodes.
type edgePool struct {
	*meshtest.Mesh
	t         *testing.T
	permanent *meshtest.Node
	config    config.Config // of the permanent node, without defaults
}

func startEdgePool(t *testing.T, certLife time.Duration) *edgePool {
	t.Helper()
	p := &edgePool{t: t}
	p.Mesh = meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
		dir := filepath.Dir(c.TLS.CA)
		ca, err := identity.LoadAuthority(dir)
		noError(t, err)
		_, err = ca.CreateIssuer(dir, poolRegion, 365*24*time.Hour, time.Now())
		noError(t, err)
		noError(t, os.Remove(filepath.Join(dir, "ca.key"))) // it stays offline
		c.Autoscale = config.Autoscale{Issuers: []string{filepath.Join(dir, poolRegion+identity.IssuerSuffix)}, CertLife: certLife}
		c.Gossip.Advertise = "192.0.2.1:7946" // the first host; memberlist would resolve a seed's name outside the virtual network
		c.Gossip.Seeds = []string{c.Gossip.Advertise}
		p.config = *c
	}}, poolRegion)
	p.permanent = p.Node(poolRegion)
	return p
}

func (p *edgePool) admin(method, path string, body, into any) {
	p.t.Helper()
	noError(p.t, p.permanent.Admin().Call(p.t.Context(), method, path, body, into))
}

func (p *edgePool) createToken(life string) (created joins.CreatedToken) {
	p.t.Helper()
	p.admin(http.MethodPost, "/v1/join-tokens", map[string]string{"region": poolRegion, "life": life}, &created)
	return created
}

// member returns the permanent node's entry for the address of n, or the zero Member.
func (p *edgePool) member(n *meshtest.Process) rotunda.Member {
	p.t.Helper()
	var all []rotunda.Member
	p.admin(http.MethodGet, "/v1/members", nil, &all)
	for _, m := range all {
		if m.Addresses.Gossip == n.Host().IP().String()+":7946" {
			return m
		}
	}
	return rotunda.Member{}
}

// awaitServing waits until n is ready and the permanent node lists it as such.
func (p *edgePool) awaitServing(n *meshtest.Process) {
	p.t.Helper()
	n.AwaitReady()
	p.Await(string(n.ID)+" is listed", func() bool { m := p.member(n); return m.ID == n.ID && m.State == rotunda.Alive && !m.Health.NotReady })
	noError(p.t, n.Admin().Call(p.t.Context(), http.MethodGet, "/readyz", nil, nil))
}

func wantErrorText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// Five nodes join with one token, serve listeners, and leave together on SIGTERM. No frame is lost and no alert fires.
func TestAutoscaledNodesJoinAndLeave(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := startEdgePool(t, 0)
		token := p.createToken("1h").Token
		var edges []*meshtest.Process
		for i := range 5 {
			edges = append(edges, p.AddInstance(fmt.Sprint("vm-", i), poolRegion).Join(p.permanent, token))
		}
		for _, n := range edges {
			p.awaitServing(n)
			if m := p.member(n); !m.Ephemeral || m.Control || m.Region != poolRegion {
				t.Errorf("member = %+v, want an ephemeral node in %s", m, poolRegion)
			}
		}
		ada := p.permanent.Guest("ada")
		room := ada.CreateRoom()
		speakSweep(t, ada, room)
		var listeners []oggListener
		for i, n := range edges {
			listeners = append(listeners, listenToOgg(n.Guest(fmt.Sprint("listener-", i)), room, 0))
		}
		time.Sleep(time.Second)

		for _, n := range edges {
			n.Terminate()
		}
		for _, n := range edges {
			if noError(t, n.Wait()); n.Logged("msg=empty") == 0 {
				t.Errorf("%s stopped before it was empty", n.ID)
			}
		}
		time.Sleep(time.Second)
		for _, l := range listeners {
			s := l.Stop()
			wantGapless(t, s, 100)
			l.wantSweep(t, 0)
			if s.Sessions < 2 || s.Node != string(p.permanent.ID) {
				t.Errorf("a listener had %d sessions and ended at %s, want a move to %s", s.Sessions, s.Node, p.permanent.ID)
			}
		}
		p.wantAllLeft(edges)
	})
}

// wantAllLeft checks that the nodes are reported as having left, and not in a metric that triggers an alert.
func (p *edgePool) wantAllLeft(edges []*meshtest.Process) {
	t := p.t
	t.Helper()
	p.Await("all autoscaled nodes have left", func() bool {
		return !slices.ContainsFunc(edges, func(n *meshtest.Process) bool { return p.member(n).State != rotunda.Left })
	})
	time.Sleep(2 * time.Second) // the metrics are updated periodically
	if got := p.permanent.Metric(`rotunda_members{region="eu-west",state="left"}`); int(got) != len(edges) {
		t.Errorf("the metrics count %v nodes that left, want %d", got, len(edges))
	}
	res, err := p.permanent.Admin().Send(t.Context(), http.MethodGet, "/metrics", nil, "text/plain")
	noError(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	noError(t, err)
	if lost := regexp.MustCompile(`(?m)^rotunda_(peer_missing|peer_unreachable|members\{.*state="dead").* [1-9].*`).Find(text); lost != nil {
		t.Errorf("the metrics report a lost node: %s", lost)
	}
}

// A node outlives its first certificate, and leaves when its token is revoked. A node that does not renew is removed when
// its certificate expires.
func TestAutoscaledNodesRenewAndAreRevoked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const certLife = 40 * time.Second
		p := startEdgePool(t, certLife)
		token, expired := p.createToken("1h"), p.createToken("1ms")
		first, second, late := p.AddInstance("first", poolRegion), p.AddInstance("second", poolRegion), p.AddInstance("late", poolRegion)
		renewing := first.Join(p.permanent, token.Token)
		cfg, err := second.Enroll(p.permanent, token.Token)
		noError(t, err)
		stale := second.Start(cfg)
		p.awaitServing(renewing)
		p.awaitServing(stale)
		_, err = late.Enroll(p.permanent, expired.Token)
		wantErrorText(t, err, "expired at")

		time.Sleep(certLife + 5*time.Second)
		if m := p.member(stale); m.ID != "" {
			t.Errorf("the node with an expired certificate is still listed: %+v", m)
		}
		p.awaitServing(renewing)
		renewing.Guest("ada").CreateRoom()
		for cert, n := range map[string]*meshtest.Node{"node": renewing.Node, "issuer": p.permanent} {
			expiry := time.Unix(int64(n.Metric(`rotunda_cert_expiry_timestamp_seconds{cert="`+cert+`"}`)), 0)
			if time.Until(expiry) < 300*24*time.Hour {
				t.Errorf("%s reports an expiry at %v, want that of the issuer", n.ID, expiry)
			}
		}

		p.admin(http.MethodDelete, "/v1/join-tokens/"+token.ID, nil, nil)
		if wantErrorText(t, renewing.Wait(), "was revoked"); renewing.Logged("msg=empty") == 0 {
			t.Error("the node did not drain")
		}
		for _, vm := range []*meshtest.Instance{first, late} { // the first still has a valid certificate
			_, err = vm.Enroll(p.permanent, token.Token)
			wantErrorText(t, err, "was revoked")
		}
		var list []autoscale.Info
		p.admin(http.MethodGet, "/v1/join-tokens", nil, &list)
		states := map[string]string{}
		for _, info := range list {
			states[info.ID] = info.State(time.Now())
		}
		if states[token.ID] != "revoked" || states[expired.ID] != "expired" {
			t.Errorf("the tokens are %v, want one revoked and one expired", states)
		}
	})
}

// A copy of a running node refuses to start. After a crash, the same files start at a new address.
func TestDuplicateNodeID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const inUse = " is already in use by the running node at "
		p := startEdgePool(t, 0)
		twin := p.AddInstance("twin", poolRegion)
		for host, gossip := range map[string]string{p.config.Host: p.config.Gossip.Advertise, "twin": ""} {
			cfg := p.config
			cfg.Host, cfg.Gossip.Advertise = host, gossip
			wantErrorText(t, twin.Start(cfg).Wait(), inUse+p.permanent.Host().IP().String())
		}

		token := p.createToken("1h").Token
		original, clone := p.AddInstance("original", poolRegion).Join(p.permanent, token), p.AddInstance("clone", poolRegion)
		p.awaitServing(original)
		synctest.Wait()
		noError(t, os.CopyFS(clone.Data, os.DirFS(original.Data)))
		noError(t, filepath.WalkDir(clone.Data, func(path string, _ fs.DirEntry, _ error) error { return os.Chmod(path, 0o700) }))
		wantErrorText(t, clone.Join(p.permanent, token).Wait(), string(original.ID)+inUse+original.Host().IP().String())
		p.awaitServing(original)
		original.Guest("ada").CreateRoom()

		p.Kill(original.Node)
		moved := clone.Join(p.permanent, token)
		if p.awaitServing(moved); moved.ID != original.ID {
			t.Errorf("restarted as %s, want %s", moved.ID, original.ID)
		}
		moved.Guest("bob").CreateRoom()
	})
}
