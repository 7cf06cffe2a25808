package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/client/rtc"
)

// namespace is a network namespace, kept by a process that does nothing.
type namespace struct {
	t   *testing.T
	pid string
}

func newNamespace(t *testing.T) namespace {
	t.Helper()
	keeper := exec.Command("unshare", "--net", "--", "cat")
	in, err := keeper.StdinPipe() // cat ends with it
	if err != nil {
		t.Fatal(err)
	}
	if err := keeper.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = in.Close(); _ = keeper.Wait() })
	n := namespace{t, fmt.Sprint(keeper.Process.Pid)}
	ours, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	until(t, "the namespace is there", func() bool {
		theirs, err := os.Readlink("/proc/" + n.pid + "/ns/net")
		return err == nil && theirs != ours
	})
	n.ip("link set lo up")
	return n
}

// command is one that runs there.
func (n namespace) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--target", n.pid, "--net", "--"}, args...)...)
}

func (n namespace) ip(line string) {
	n.t.Helper()
	if out, err := n.command(append([]string{"ip"}, strings.Fields(line)...)...).CombinedOutput(); err != nil {
		n.t.Fatalf("ip %s: %v %s", line, err, out)
	}
}

// islands is a mesh whose nodes each have a network namespace: they reach each other through a switch, and the test reaches each
// by a cable of its own, so that those who speak and listen stay connected when the nodes are cut off from each other.
type islands struct {
	*mesh
	here, hub namespace
	nodes     []namespace
}

func startIslands(t *testing.T) *islands {
	t.Helper()
	here := namespace{t, fmt.Sprint(os.Getpid())}
	m := &islands{mesh: &mesh{data: t.TempDir(), output: &lines{}, again: map[int]<-chan struct{}{}}, here: here, hub: newNamespace(t)}
	here.ip("link set lo up")
	m.hub.ip("link add hub type bridge")
	m.hub.ip("link set hub up")
	m.make(t, "certs", "init", "--dir", ".")
	m.make(t, "keygen", "token")
	m.make(t, "keygen", "gossip")
	var control, seeds []string
	for i, region := range regions {
		address := fmt.Sprintf("10.77.0.%d", i+1)
		m.ids = append(m.ids, region+"-1")
		control = append(control, fmt.Sprintf("{id: %s-1, peer: '%s:2380', client: '%s:2379'}", region, address, address))
		seeds = append(seeds, "'"+address+":7946'")
		m.make(t, "certs", "node", region+"-1", "--dir", ".", "--region", region, "--host", address)
	}
	for i, region := range regions {
		node := newNamespace(t)
		m.nodes = append(m.nodes, node)
		here.ip(fmt.Sprintf("link add mesh netns %s type veth peer name port%d netns %s", node.pid, i, m.hub.pid))
		here.ip(fmt.Sprintf("link add desk%d type veth peer name desk netns %s", i, node.pid))
		here.ip(fmt.Sprintf("addr add 10.78.%d.1/24 dev desk%d", i, i))
		here.ip(fmt.Sprintf("link set desk%d up", i))
		m.hub.ip(fmt.Sprintf("link set port%d master hub up", i))
		node.ip(fmt.Sprintf("addr add 10.77.0.%d/24 dev mesh", i+1))
		node.ip("link set mesh up")
		node.ip(fmt.Sprintf("addr add 10.78.%d.2/24 dev desk", i))
		node.ip("link set desk up")
		config := fmt.Sprintf(`id: %[1]s-1
region: %[1]s
data: %[1]s
http: {listen: '10.78.%[2]d.2:8080', url: 'http://10.78.%[2]d.2:8080'}
media: {listen: '10.78.%[2]d.2:8081'}
admin: {listen: '10.78.%[2]d.2:9090'}
cascade: {listen: '10.77.0.%[3]d:7443'}
gossip: {listen: '10.77.0.%[3]d:7946', key_file: gossip.key, label: islands, seeds: [%[4]s]}
log: {control: [%[5]s], listen_peer: '10.77.0.%[3]d:2380', listen_client: '10.77.0.%[3]d:2379'}
tls: {ca: ca.crt, cert: %[1]s-1.crt, key: %[1]s-1.key}
tokens: {signing_key: token.key, guests: true}
`, region, i, i+1, strings.Join(seeds, ", "), strings.Join(control, ", "))
		file := filepath.Join(m.data, region+".yaml")
		if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		run := node.command(builtBinary(t), "node", "--config", file)
		run.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROTUNDA_") }) // to a node they are its configuration
		run.Stdout, run.Stderr = m.output, m.output
		if err := run.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = run.Process.Signal(syscall.SIGTERM)
			_ = run.Wait()
		})
		m.urls = append(m.urls, fmt.Sprintf("http://10.78.%d.2:8080", i))
		fmt.Fprintf(m.output, "%s-1 %s %s 10.78.%d.2:9090 %d\n", region, region, m.urls[i], i, run.Process.Pid) // as rotunda up does
	}
	t.Cleanup(func() {
		if t.Failed() {
			keepOutput(t, m.output)
		}
	})
	m.wait(t, nil) // the nodes end with the test
	return m
}

// make runs the binary in the mesh's folder.
func (m *islands) make(t *testing.T, args ...string) {
	t.Helper()
	c := exec.Command(builtBinary(t), args...)
	c.Dir = m.data
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("rotunda %v: %v\n%s", args, err, out)
	}
}

// cut takes the cable of node i out of the switch, or puts it back: packets are lost without a word.
func (m *islands) cut(i int, out bool) {
	state := "up"
	if out {
		state = "down"
	}
	m.hub.ip(fmt.Sprintf("link set port%d %s", i, state))
}

// unplug takes the cable away by which those at node i reach it: as a phone in a lift, they say no goodbye.
func (m *islands) unplug(i int) { m.here.ip(fmt.Sprintf("link set desk%d down", i)) }

// chorus is what a listener hears of each speaker.
type chorus struct {
	mu     sync.Mutex // guards what follows
	last   map[rotunda.SSRC]time.Time
	gap    map[rotunda.SSRC]time.Duration // the longest time without
	counts map[rotunda.SSRC]int
}

func (c *chorus) take(r rtc.Received) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for i := range r.Sources.Len() {
		id := r.Sources.At(i)
		if last, ok := c.last[id]; ok {
			c.gap[id] = max(c.gap[id], now.Sub(last))
		}
		c.last[id] = now
		c.counts[id]++
	}
}

// begin begins a measurement.
func (c *chorus) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gap, c.counts = map[rotunda.SSRC]time.Duration{}, map[rotunda.SSRC]int{}
}

// of is how many packets named a speaker since, and the longest time without one, the present one included.
func (c *chorus) of(id rotunda.SSRC) (packets int, gap time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[id], max(c.gap[id], time.Since(c.last[id]))
}

func (c *caller) chorus(room string) *chorus {
	c.t.Helper()
	h := &chorus{last: map[rotunda.SSRC]time.Time{}}
	h.begin()
	c.playTo(room, h.take)
	return h
}

// TestNetworkPartition: speakers and listeners on both sides. Each side goes on hearing its own; when the sides meet again, all
// hear all, and there is one home, without anybody's help.
func TestNetworkPartition(t *testing.T) {
	if os.Getenv("ROTUNDA_URLS") != "" {
		t.Skip("cannot partition the external mesh in ROTUNDA_URLS")
	}
	trials(t, cutInTwo)
}

func cutInTwo(t *testing.T, r *trial) {
	m := startIslands(t)
	ada, bob := newCaller(t, m.urls[0], "Ada"), newCaller(t, m.urls[2], "Bob")
	cyd, dan := newCaller(t, m.urls[1], "Cyd"), newCaller(t, m.urls[2], "Dan")
	room := m.roomWithStandby(t, ada, "Two sides", m.ids[2])
	bob.stage(ada, room)
	terminal(t, "speak", m.urls[0]+"/r/"+room, "--token", ada.Token, "--tone", "660", "--duration", "180s")
	until(t, "Bob's node knows that he is on stage", func() bool { _, on := bob.member(room, bob.User); return on })
	bob.speak(room) // plain WHIP: a client with an event feed would move to the larger side
	here, there := cyd.chorus(room), dan.chorus(room)
	a, b := ada.voice(room, ada.User), ada.voice(room, bob.User)
	hear := func(what string, c *chorus, speakers ...rotunda.SSRC) {
		t.Helper()
		c.begin()
		until(t, what, func() bool {
			for _, id := range speakers {
				if packets, gap := c.of(id); packets < 100 || gap > time.Second {
					if gap > time.Second {
						c.begin()
					}
					return false
				}
			}
			return true
		})
	}
	hear("both are heard on this side", here, a, b)
	hear("both are heard on the other side", there, a, b)
	until(t, "one side has the home and the other one the standby", func() bool { // on a busy machine they may have changed places
		home, standby := cyd.placed(room)
		return standby != "" && (home == m.ids[2] || standby == m.ids[2])
	})

	here.begin()
	there.begin()
	m.cut(2, true)
	own := func(c *chorus, id rotunda.SSRC) func() bool {
		return func() bool { packets, _ := c.of(id); return packets > 150 }
	}
	until(t, "this side hears its own", own(here, a))
	until(t, "the other side hears its own", own(there, b))
	_, gapHere := here.of(a)
	_, gapThere := there.of(b)
	r.within("cut_own_side_gap", gapHere, homeGapMax)
	r.within("cut_other_side_gap", gapThere, homeGapMax)
	here.begin()
	there.begin()
	until(t, "three seconds more on this side", own(here, a))
	until(t, "three seconds more on the other side", own(there, b))
	if packets, _ := here.of(b); packets > 0 {
		t.Errorf("%d packets with Bob's voice crossed the cut", packets)
	}
	if packets, _ := there.of(a); packets > 0 {
		t.Errorf("%d packets with Ada's voice crossed the cut", packets)
	}

	m.cut(2, false)
	healed := time.Now()
	until(t, "the node has rejoined the mesh", func() bool {
		status := get(t, http.DefaultClient, "http://10.78.2.2:9090/readyz").body
		return !strings.Contains(status, "isolated") && !strings.Contains(status, "control log")
	})
	// The cut lasts about as long as gossip needs to declare a node dead. If it did, the majority has ended the node's
	// sessions, and plain WHIP and WHEP clients must reconnect.
	if now, _ := ada.member(room, bob.User); !now.Live {
		until(t, "Bob's node knows that his session has ended", func() bool { there, _ := bob.member(room, bob.User); return !there.Live })
		bob.speak(room)
		there = dan.chorus(room)
		fmt.Println("the cut outlasted the failure detector, so Bob and Dan reconnected")
	}
	hear("both are heard again on this side", here, a, b)
	hear("both are heard again on the other side", there, a, b)
	fmt.Printf("healed_all_hear_all_ms %d\n", time.Since(healed).Milliseconds())
	until(t, "there is one home", func() bool {
		home, _ := cyd.placed(room)
		other, _ := dan.placed(room)
		return home != "" && home == other
	})
	here.begin()
	there.begin()
	for _, c := range []*chorus{here, there} {
		for _, id := range []rotunda.SSRC{a, b} {
			until(t, "three seconds more", own(c, id))
			_, gap := c.of(id)
			r.within("after_the_sides_met_again_gap", gap, homeGapMax)
		}
	}

	eve := newCaller(t, m.urls[2], "Eve") // Bob's terminal would go to another node
	eve.stage(ada, room)
	eve.follow(room)
	m.unplug(2)
	unplugged := time.Now()
	until(t, "Eve is known to be away", func() bool { is, _ := ada.member(room, eve.User); return is.Away != nil })
	r.within("cut_off_person_is_away", time.Since(unplugged), awayMax)
}

// awayMax is how long somebody who was cut off without a word may still count as there: their node hears nothing from them for 20 seconds after it
// last sent them something, which it does every 15.
const awayMax = 40 * time.Second

// follow follows the room's events until the test ends, as a page does.
func (c *caller) follow(room string) {
	c.t.Helper()
	q, err := http.NewRequestWithContext(c.t.Context(), "GET", c.url+"/v1/rooms/"+room+"/events", http.NoBody)
	if err != nil {
		c.t.Fatal(err)
	}
	q.Header.Set("Authorization", "Bearer "+c.Token)
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		c.t.Fatal(err)
	}
	if a.StatusCode != http.StatusOK {
		c.t.Fatalf("following the room: %s", a.Status)
	}
	c.t.Cleanup(func() { _ = a.Body.Close() })
	go func() { _, _ = io.Copy(io.Discard, a.Body) }()
}

// roomWithStandby opens rooms until one has its standby at node: who is named first, by the room's id, stays.
func (m *mesh) roomWithStandby(t *testing.T, host *caller, title, node string) string {
	t.Helper()
	for range 40 {
		room, standby := host.room(title), ""
		until(t, "somebody stands by", func() bool { _, standby = host.placed(room); return standby != "" })
		if standby == node {
			return room
		}
		host.call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	}
	t.Fatalf("%s never stands by", node)
	return ""
}

// voice is the wire identity of somebody on the room's stage.
func (c *caller) voice(room, user string) rotunda.SSRC {
	c.t.Helper()
	var v struct {
		Participants map[string]struct {
			SSRC rotunda.SSRC `json:"ssrc"`
		}
	}
	c.call("GET", "/v1/rooms/"+room, "", http.StatusOK, &v)
	return v.Participants[user].SSRC
}
