package access_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/cascade/gossip"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/client/api"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/internal/network"
	"rotunda/internal/peercall"
	"rotunda/internal/wait"
	"rotunda/node/internal/floods"
	"rotunda/node/meshtest"
	"rotunda/node/ops/pki"
)

const secretTitle = "Merger with Contoso"

// thief is a program that has an edge's files, and follows none of the rules.
type thief struct {
	t      *testing.T
	id     *pki.Node
	mesh   *cascade.Mesh
	core   rotunda.Member
	uplink *http.Client
	public *http.Client // reaches the core node's public port, without the edge's credentials

	mu      sync.Mutex
	learned bytes.Buffer // every response and flood
}

// stealEdge enrolls an edge, and joins the mesh with its files. It also returns the content of those files.
func stealEdge(t *testing.T, p *meshtest.EdgePool) (*thief, []byte) {
	t.Helper()
	vm := p.AddInstance("vm", meshtest.PoolRegion)
	cfg, err := vm.Enroll(p.Permanent, p.CreateToken("1h").Token)
	noError(t, err)
	var disk []byte
	noError(t, filepath.WalkDir(vm.Data, func(path string, _ fs.DirEntry, err error) error {
		content, _ := os.ReadFile(path) // a directory has none
		disk = append(disk, content...)
		return err
	}))
	th, host := &thief{t: t}, p.AddHost("thief", meshtest.PoolRegion)
	th.id, err = pki.LoadNode(cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key, time.Now())
	noError(t, err)
	keys, err := pki.LoadGossipKeys(cfg.Gossip.KeyFile)
	noError(t, err)
	conn, err := host.ListenPacket(":7443")
	noError(t, err)
	th.mesh, err = cascade.New(cascade.Config{ // it claims to be a control node
		Self: rotunda.Member{
			ID: cfg.ID, Region: meshtest.PoolRegion, Control: true, Capability: rotunda.CapabilityCurrent,
			Addresses: rotunda.Addresses{Cascade: host.IP().String() + ":7443"},
		},
		Certificate: th.id.Certificate, Roots: th.id.Roots, Conn: conn, Logger: slog.New(slog.DiscardHandler),
		Gossip: gossip.Config{Network: host, Listen: ":7946", Advertise: host.IP().String() + ":7946", Keys: keys, Label: cfg.Gossip.Label, Seeds: cfg.Gossip.Seeds},
		Fence:  func(rotunda.RoomID) (rotunda.Fence, bool) { return nil, true },
	})
	noError(t, err)
	for kind := range floods.Kinds() {
		th.mesh.OnFlood(kind+1, func(_ rotunda.NodeID, payload []byte) { th.learn(payload) })
	}
	var running sync.WaitGroup
	running.Go(func() { _ = th.mesh.Run(t.Context()) })
	t.Cleanup(running.Wait)
	p.Await("the thief has joined", func() bool { return len(th.mesh.Members()) == 2 && p.Permanent.CountAlive() == 2 })
	th.core = th.mesh.Members()[1] // sorted by ID
	link, err := th.mesh.DialUplink(t.Context(), th.core, 2*time.Second)
	noError(t, err)
	t.Cleanup(link.Close)
	th.uplink = &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return link.Open(ctx) },
	}}
	running.Go(func() { // a silent uplink ends
		for wait.Sleep(t.Context(), time.Second) {
			if res, err := th.uplink.Head("http://core/echo"); err == nil {
				res.Body.Close()
			}
		}
	})
	th.public = &http.Client{Timeout: th.uplink.Timeout, Transport: &http.Transport{
		DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return host.Dial(ctx, strings.TrimPrefix(p.Permanent.URL, "http://"), network.DialOptions{})
		},
	}}
	return th, disk
}

func (th *thief) learn(b []byte) {
	th.mu.Lock()
	defer th.mu.Unlock()
	th.learned.Write(b)
}

// send sends a request on the uplink, and returns the response's status and body. A stream ends at the client's timeout.
func (th *thief) send(method, path, body string, header http.Header) (int, string) {
	th.t.Helper()
	status, content := th.request(th.uplink, method, path, body, header)
	th.learn([]byte(content))
	return status, content
}

func (th *thief) request(c *http.Client, method, path, body string, header http.Header) (int, string) {
	th.t.Helper()
	q, err := http.NewRequest(method, "http://core"+path, strings.NewReader(body))
	noError(th.t, err)
	q.Header = header
	res, err := c.Do(q)
	noError(th.t, err)
	defer res.Body.Close()
	content, _ := io.ReadAll(res.Body)
	return res.StatusCode, string(content)
}

// refused checks that a call of the gateway fails.
func (th *thief) refused(name, format string, args ...any) {
	th.t.Helper()
	request := fmt.Sprintf(format, args...)
	if _, body := th.send("POST", "/"+name, request, http.Header{}); !strings.HasPrefix(body, `{"error":`) {
		th.t.Errorf("%s %s returned %.200s, want an error", name, request, body)
	}
}

// A thief has an edge's disk and join response, and tries every peer call, flood, call of the gateway and route. The rooms do
// not change, and the thief learns nothing of the confidential ones. TestAutoscalingCommands covers etcd.
func TestStolenEdge(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := meshtest.StartEdgePool(t, 0)
		th, disk := stealEdge(t, p)
		for _, name := range []string{"token.key", string(p.Permanent.ID) + ".region", string(p.Permanent.ID) + ".key", meshtest.PoolRegion + pki.IssuerSuffix} {
			secret, err := os.ReadFile(filepath.Join(p.Dir(), name))
			if noError(t, err); bytes.Contains(disk, bytes.Split(secret, []byte("\n"))[1]) {
				t.Errorf("the edge has %s", name)
			}
		}
		if n := bytes.Count(disk, []byte("BEGIN PRIVATE KEY")); n != 1 || bytes.Contains(disk, []byte("2379")) {
			t.Errorf("the edge has %d private keys or the address of the log, want only its own key", n)
		}

		ada := p.Permanent.Guest("ada")
		public := ada.CreateRoom()
		confidential := []rotunda.RoomID{
			ada.CreateRoomWith(`{"title":"` + secretTitle + `","visibility":"private"}`),
			ada.CreateRoomWith(`{"title":"` + secretTitle + `","regions":["eu-west"]}`),
		}
		rooms, before := append([]rotunda.RoomID{public}, confidential...), map[rotunda.RoomID]uint64{}
		for _, id := range rooms {
			ada.Speak(id, 440)
			ada.AwaitSpeaker(id, ada)
		}
		time.Sleep(time.Minute) // for the floods of listener counts
		if th.mu.Lock(); strings.Contains(th.learned.String(), string(confidential[0])) {
			t.Error("a flood named the private room")
		}
		th.mu.Unlock()
		for _, id := range rooms {
			before[id] = ada.View(id).Seq
			th.tryPeerCalls(id)
			th.tryAudio(id, ada.View(id))
			th.tryGateway(id, ada.User)
			th.tryRoutes(id, ada)
		}
		th.tryFloods(p)
		th.send("GET", "/feed", "", http.Header{})

		for _, id := range rooms {
			entries, _, err := p.Log().Read(t.Context(), id, eventlog.Position{}, eventlog.ReadMax)
			noError(t, err)
			v := ada.View(id)
			if me := v.Participants[ada.User]; v.Home != p.Permanent.ID || !me.Live || me.Muted || v.State != room.Live {
				t.Errorf("room %s has changed: %+v", id, v)
			}
			for _, e := range entries[before[id]:] {
				if !id.Fenced() && !bytes.Contains(e.Data, []byte(`"type":"spoke"`)) {
					t.Errorf("room %s has the new event %s", id, e.Data)
				}
			}
		}
		if th.mu.Lock(); strings.Contains(th.learned.String(), secretTitle) {
			t.Error("the thief has learned the title of a confidential room")
		}
		th.mu.Unlock()
	})
}

// tryPeerCalls checks that an edge gets only the state of a public room.
func (th *thief) tryPeerCalls(id rotunda.RoomID) {
	for _, p := range peercall.Protocols() {
		answer, err := th.mesh.Call(th.t.Context(), th.core.ID, fmt.Appendf(nil, `{"v":%d,"recording":%d,"room":%q}`, p.Version, p.Recording, id))
		want := p == peercall.RoomState && !id.Confidential()
		if len(answer) > 0 != want || errors.Is(err, peercall.ErrNoResult) == want {
			th.t.Errorf("the call %+v about %s returned %.100q, %v", p, id, answer, err)
		}
	}
}

// tryAudio checks that an edge can subscribe only to a public room.
func (th *thief) tryAudio(id rotunda.RoomID, v room.View) {
	var frames atomic.Int64
	for epoch := range rotunda.Epoch(4) {
		s, err := th.mesh.Subscribe(rotunda.StreamID{Room: id, Track: rotunda.Program, Epoch: epoch + 1}, v.Home, func(*rotunda.Frame) { frames.Add(1) })
		noError(th.t, err)
		defer s.Close()
	}
	if time.Sleep(2 * time.Second); frames.Load() > 0 == id.Confidential() {
		th.t.Errorf("the thief received %d frames of %s", frames.Load(), id)
	}
}

func (th *thief) tryGateway(id rotunda.RoomID, host rotunda.UserID) {
	if id.Confidential() {
		th.refused("read", `{"room":%q,"limit":100}`, id)
		th.refused("snapshots", `{"room":%q,"tickets":["AAAA"]}`, id)
		if _, body := th.send("POST", "/admit", fmt.Sprintf(`{"room":%q,"address":"192.0.2.99:1"}`, id), http.Header{}); strings.Contains(body, `"ticket"`) {
			th.t.Errorf("a client without credentials gets a ticket for %s", id)
		}
	}
	for _, stream := range []string{"_people", "_join-tokens", "_audit", "_regions"} {
		th.refused("read", `{"room":%q,"limit":100}`, stream)
	}
	th.refused("renew", `"e30.e30.e30"`)
	th.refused("rows", `["report/1"]`)
	for _, cmd := range []room.Command{
		room.Publish{}, room.Unpublish{}, room.Unmute{}, room.Claim{}, room.Mute{}, room.MuteAll{}, room.Lock{}, room.Deny{}, room.Remove{},
		room.Present{}, room.Absent{}, room.SetBot{}, room.Restart{}, room.StandBy{}, room.HandOver{}, room.Speaking{}, room.Lost{},
		room.Withdraw{}, room.Decline{}, room.Tick{}, room.TakeHome{}, room.End{}, room.ReportRun{},
	} {
		for _, node := range []rotunda.NodeID{th.id.ID, th.core.ID} {
			for _, token := range []string{"", "e30.e30.e30"} {
				if _, own := cmd.(room.Unpublish); own && node == th.id.ID && token == "" && !id.Confidential() {
					token = "x" // an edge may close its own microphones, of which it has none
				}
				th.refused("command", `{"room":%q,"name":%q,"token":%q,"command":{"User":%q,"Node":%q,"By":%[5]q,"Epoch":1}}`, id, cmd.Name(), token, host, node)
			}
		}
	}
	for epoch := range 4 { // none of them belongs to a replaced standby
		th.refused("command", `{"room":%q,"name":"take_home","command":{"Node":%q,"Epoch":%d}}`, id, th.core.ID, epoch)
	}
}

// tryRoutes sends every operation of the API on the uplink, without a token. None may achieve or reveal more than it does for a
// stranger at the public port. Such a stranger can read a restricted room that is not private, at a node in its regions.
func (th *thief) tryRoutes(id rotunda.RoomID, host *meshtest.User) {
	var document struct{ Paths map[string]map[string]any }
	noError(th.t, json.Unmarshal([]byte(host.Expect(http.StatusOK, "GET", "/v1/openapi.json", "")), &document))
	header := http.Header{"Rotunda-Client": {"192.0.2.99:1"}, "Content-Type": {"application/json"}}
	fill := strings.NewReplacer("{room}", string(id), "{user}", string(host.User), "{node}", string(th.core.ID), "{", "", "}", "")
	for path, methods := range document.Paths {
		for method := range methods {
			method, path := strings.ToUpper(method), fill.Replace(path)
			status, body := th.request(th.uplink, method, path, "{}", header)
			reveals := strings.Contains(body, secretTitle)
			if status >= http.StatusBadRequest && !reveals {
				continue
			}
			wantStatus, wantBody := th.request(th.public, method, path, "{}", header)
			if status != wantStatus || reveals && !strings.Contains(wantBody, secretTitle) || id.Private() && strings.Contains(path, string(id)) {
				th.t.Errorf("%s %s returned %d %.100s; a stranger gets %d %.100s", method, path, status, body, wantStatus, wantBody)
			}
		}
	}
	if status, _ := th.send("GET", api.RoomPath(id, ""), "", http.Header{"Rotunda-Client": {"x"}}); status != http.StatusBadRequest {
		th.t.Errorf("a request with an invalid client address returned %d", status)
	}
}

// tryFloods signs a message of every kind. It has the fields of a drain order.
func (th *thief) tryFloods(p *meshtest.EdgePool) {
	sender := floods.Floods{Mesh: th.mesh, Identity: func() *pki.Node { return th.id }}
	order := map[string]any{"node": th.core.ID, "given": time.Now(), "until": time.Now().Add(time.Second)}
	for kind := range floods.Kinds() {
		noError(th.t, sender.Send(kind+1, order))
	}
	time.Sleep(10 * time.Second)
	if rejected := p.Permanent.Logged("may not send this message"); rejected != 0 {
		th.t.Errorf("%d floods of the edge reached the core node's signature check, want none", rejected)
	}
	if !p.Permanent.Running() || p.Permanent.Logged("drain order received")+p.Permanent.Logged("more than one control log") > 0 {
		th.t.Error("the core node obeyed a flood of the edge")
	}
}

func TestNewCAEndsAStolenUplink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, ca := meshtest.StartEdgePool(t, 0), certtest.NewCA()
		th, _ := stealEdge(t, p)
		time.Sleep(2 * time.Second) // the node loads its certificate files once more after its start, which would restore the old CA
		th.send(http.MethodHead, "/echo", "", nil)
		noError(t, p.Permanent.Parts().Mesh.SetIdentity(ca.Node(th.core.Region, th.core.ID), ca.Roots()))
		time.Sleep(2 * time.Second)
		if res, err := th.uplink.Head("http://core/echo"); err == nil {
			res.Body.Close()
			t.Error("the uplink works although its CA is no longer trusted")
		}
	})
}
