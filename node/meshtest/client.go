package meshtest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/room"
	"rotunda/internal/network"
	"rotunda/internal/network/memnet"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
	"rotunda/node/env"
)

// User is a guest with a machine of their own. The embedded client calls the user's node.
type User struct {
	*api.Client
	HTTP     *http.Client // on the same machine; it adds no headers
	Pass     string       // the pass into a locked room that WHEPURL includes
	Language string       // the interpretation channel that WHEPURL requests

	mesh *Mesh
	name string
}

// Guest signs in a new guest at n, from a new machine in n's region.
func (n *Node) Guest(name string) *User {
	n.mesh.t.Helper()
	return n.signIn(n.mesh.addClientMachine(name, n.Region), name, "")
}

// signIn returns the user of a token, or a new guest if the token is empty.
func (n *Node) signIn(on clientMachine, name, token string) *User {
	m := n.mesh
	m.t.Helper()
	c, err := api.SignIn(m.t.Context(), api.Target{Base: n.URL, Token: token, Network: on.network}, name)
	m.check(err)
	return &User{Client: c, HTTP: on.http, mesh: m, name: name}
}

// Bearer returns a client of n that sends any token, or none if it is empty. It runs on the region's shared machine.
func (n *Node) Bearer(token string) *User {
	on := n.mesh.sharedMachine(n.Region)
	return &User{Client: api.Connect(api.Target{Base: n.URL, Token: token, Network: on.network}), HTTP: on.http, mesh: n.mesh, name: "a client"}
}

// clientMachine is a machine on which clients run.
type clientMachine struct {
	network network.Network
	http    *http.Client
}

// addClientMachine adds a machine. If the name is in use, it appends a number.
func (m *Mesh) addClientMachine(name string, region rotunda.Region) clientMachine {
	if use := m.nextUse("machine " + name); use > 1 {
		name = fmt.Sprint(name, "#", use)
	}
	on := m.networkOf(m.AddHost(name, region))
	return clientMachine{on, &http.Client{Transport: network.Transport(on)}}
}

// sharedMachine returns the machine of those clients in a region that need none of their own.
func (m *Mesh) sharedMachine(region rotunda.Region) clientMachine {
	if _, ok := m.shared[region]; !ok {
		m.shared[region] = m.addClientMachine("clients", region)
	}
	return m.shared[region]
}

// networkOf returns h, or the real network if Options.System is set.
func (m *Mesh) networkOf(h *memnet.Host) network.Network {
	if m.opts.System {
		return env.System().Network
	}
	return h
}

// Client returns the HTTP client of the first region's shared machine.
func (m *Mesh) Client() *http.Client { return m.sharedMachine(m.logRegion).http }

// Network returns the network of the first region's shared machine.
func (m *Mesh) Network() network.Network { return m.sharedMachine(m.logRegion).network }

// Browser adds a machine in n's region, and returns a function that signs in as a guest at n. Its calls share cookies.
func (n *Node) Browser(machine string) (signIn func(name string) *User) {
	m := n.mesh
	m.t.Helper()
	jar, err := cookiejar.New(nil)
	m.check(err)
	host := m.AddHost(machine, n.Region)
	browser := api.New(n.URL, &http.Client{Jar: jar, Transport: network.Transport(host)})
	return func(name string) *User {
		m.t.Helper()
		var guest struct{ Token string }
		m.check(browser.Call(m.t.Context(), http.MethodPost, "/v1/guests", map[string]string{"name": name}, &guest))
		c, err := api.SignIn(m.t.Context(), api.Target{Base: n.URL, Token: guest.Token, Network: host}, name)
		m.check(err)
		return &User{Client: c, HTTP: &http.Client{Transport: network.Transport(host)}, mesh: m, name: name}
	}
}

// At returns the same user on the same machine, connected to another node. The user trusts that node with their token.
func (u *User) At(n *Node) *User {
	u.Trust(n.URL)
	other := *u
	other.Client = u.Client.At(n.URL)
	return &other
}

// AtNth is like At, for the node with an index in Mesh.Nodes.
func (u *User) AtNth(i int) *User { return u.At(u.mesh.Nth(i)) }

// ID returns the user's ID as a string, for use in paths.
func (u *User) ID() string { return string(u.User) }

// Mesh returns the user's mesh.
func (u *User) Mesh() *Mesh { return u.mesh }

// T returns the test that started the user's mesh.
func (u *User) T() *testing.T { return u.mesh.t }

// CreateRoom creates a live room with u as its host. The room's home is u's node, and follows u's microphone.
func (u *User) CreateRoom() rotunda.RoomID {
	u.mesh.t.Helper()
	var v room.View
	u.mesh.check(u.Call(u.mesh.t.Context(), http.MethodPost, "/v1/rooms", map[string]string{"title": u.name + "'s room"}, &v))
	return v.ID
}

// Home returns the room's home according to u's node.
func (u *User) Home(id rotunda.RoomID) *Node {
	m := u.mesh
	m.t.Helper()
	home := u.View(id).Home
	n := m.NodeByID(home)
	if n == nil {
		m.t.Fatalf("room %s has the unknown home %q", id, home)
	}
	return n
}

// session returns the configuration of a WHIP or WHEP session, which stays at u's node.
func (u *User) session(id rotunda.RoomID, endpoint string) rtc.ClientConfig {
	return rtc.ClientConfig{URL: u.URL(api.RoomPath(id, endpoint+"?pin")), Token: u.Token(), Network: u.Network}
}

const (
	// toneAmplitude keeps a tone of up to 2 kHz below the loudness ceiling, so that every speaker's packets are forwarded unchanged.
	toneAmplitude = 0.12
	// audibleLevel is the audio level, in -dBov, up to which a frame counts as audio. The tone's level is 21.
	audibleLevel = 38
)

// JoinStage makes u ask to speak, and host approve.
func (u *User) JoinStage(id rotunda.RoomID, host *User) {
	m := u.mesh
	m.t.Helper()
	m.check(u.Call(m.t.Context(), http.MethodPost, api.RoomPath(id, "/requests"), struct{}{}, nil))
	m.check(host.Call(m.t.Context(), http.MethodPost, api.RoomPath(id, "/requests/"+string(u.User)+"/approve"), struct{}{}, nil))
}

// OpenMicrophone connects u through WHIP until the test ends, and sends no audio. u must be on stage.
func (u *User) OpenMicrophone(id rotunda.RoomID) *rtc.Publisher {
	m := u.mesh
	m.t.Helper()
	publisher, err := rtc.DialPublisher(m.t.Context(), u.session(id, "/whip"))
	m.check(err)
	m.t.Cleanup(func() { _ = publisher.Close(context.WithoutCancel(m.t.Context())) }) // fails if the node was killed
	return publisher
}

// Speak opens u's microphone and sends a tone until the test ends. The session does not move to another node.
func (u *User) Speak(id rotunda.RoomID, hertz int) *rtc.Publisher {
	m := u.mesh
	m.t.Helper()
	packets, level, err := EncodeTone(hertz)
	m.check(err)
	publisher := u.OpenMicrophone(id)
	m.background(func(ctx context.Context) {
		tick := time.NewTicker(rotunda.FrameDuration)
		defer tick.Stop()
		for i := 0; publisher.Write(packets[i%len(packets)], rotunda.FrameDuration, level, true) == nil; i++ {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	})
	return publisher
}

// tones caches the results of EncodeTone, by frequency.
var tones sync.Map

// EncodeTone returns one second of a tone, which can be repeated without a discontinuity, and its level in -dBov.
func EncodeTone(hertz int) (packets [][]byte, level uint8, err error) {
	if cached, ok := tones.Load(hertz); ok {
		return cached.(Tone).Packets, cached.(Tone).Level, nil
	}
	encoder, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		return nil, 0, err
	}
	tone := pcm.Tone{Hertz: float64(hertz), Amplitude: toneAmplitude}
	samples, packet := make([]float32, rotunda.FrameTicks), make([]byte, rotunda.PayloadMax)
	for range time.Second / rotunda.FrameDuration {
		tone.Fill(samples)
		n, err := encoder.Encode(samples, packet)
		if err != nil {
			return nil, 0, err
		}
		packets = append(packets, bytes.Clone(packet[:n]))
	}
	tones.Store(hertz, Tone{packets, pcm.Level(samples)})
	return packets, pcm.Level(samples), nil
}

// Listener is a WHEP session. It decodes and records every packet, and its Want methods check the packets that have
// arrived since the previous check.
type Listener struct {
	user   *User
	player *rtc.Player

	mu      sync.Mutex     // guards what follows
	pending []rtc.Received // not decoded yet, because many listeners are never checked
	decoder *opus.Decoder
	samples [opus.SamplesMax]float32
	frames  []frame // begins with an audible frame; empty until one has arrived
}

// frame describes a received packet.
type frame struct {
	arrival   time.Time
	sequence  uint16
	timestamp uint32
	ticks     uint32 // length of the audio; 0 if it cannot be decoded
	audible   bool
}

// Listen connects u through WHEP, and returns when the first audio has arrived. The session lasts until the test ends.
func (u *User) Listen(id rotunda.RoomID) *Listener {
	m := u.mesh
	m.t.Helper()
	decoder, err := opus.NewDecoder()
	m.check(err)
	l := &Listener{user: u, decoder: decoder}
	l.player = u.Play(id, "?pin", l.receive)
	m.Await(u.name+" receives audio", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.decode()
		return len(l.frames) > 0
	})
	return l
}

func (l *Listener) receive(r rtc.Received) {
	r.Payload = bytes.Clone(r.Payload)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = append(l.pending, r)
}

// decode turns the pending packets into frames, in the order of their arrival. Like a player, it decodes them in the order of their
// sequence numbers, because a tone cancels itself when packets are swapped. The caller holds mu.
func (l *Listener) decode() {
	const overtakenMax = 50
	order, frames := make([]int, len(l.pending)), make([]frame, len(l.pending))
	for i, r := range l.pending {
		at := i
		for ; at > 0 && l.pending[order[at-1]].Sequence-r.Sequence-1 < overtakenMax; at-- {
			order[at] = order[at-1]
		}
		order[at] = i
	}
	for _, i := range order {
		r := l.pending[i]
		frames[i] = frame{arrival: r.Arrival, sequence: r.Sequence, timestamp: r.Timestamp}
		if n, err := l.decoder.Decode(r.Payload, l.samples[:]); err == nil {
			frames[i].ticks, frames[i].audible = uint32(n), pcm.Level(l.samples[:n]) <= audibleLevel
		}
	}
	for _, f := range frames {
		if f.audible || len(l.frames) > 0 {
			l.frames = append(l.frames, f)
		}
	}
	l.pending = nil
}

// take returns the frames since the previous check, preceded by the last audible frame before it.
func (l *Listener) take() []frame {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.decode()
	frames := slices.Clone(l.frames)
	for i, f := range slices.Backward(frames) {
		if f.audible {
			l.frames = l.frames[i:]
			break
		}
	}
	return frames
}

// jitterMax is the longest interval between two packets that WantNoLoss accepts. A player buffers this much.
const jitterMax = 60 * time.Millisecond

// overtakenMax limits the wait for frames that arrive out of order.
const overtakenMax = 200 * time.Millisecond

// WantNoLoss checks that every frame has arrived exactly once and contained audio, and that the stream never paused.
// Frames may arrive out of order, as they do when the cascade switches to a shorter path.
func (l *Listener) WantNoLoss() {
	l.user.mesh.t.Helper()
	l.WantNoLossWithPause(jitterMax)
}

// WantNoLossWithPause is like WantNoLoss, with another limit for the interval between two packets.
func (l *Listener) WantNoLossWithPause(limit time.Duration) {
	t := l.user.mesh.t
	t.Helper()
	frames := l.take()
	first := frames[0].sequence
	offset := func(f frame) int { return int(int16(f.sequence - first)) }
	if slices.ContainsFunc(frames, func(f frame) bool { return offset(f) >= len(frames) }) { // the missing frames may be on the longer path
		time.Sleep(overtakenMax)
		frames = append(frames, l.take()[1:]...)
	}
	l.checkGap(frames, limit)
	frames = slices.DeleteFunc(frames, func(f frame) bool { return offset(f) < 0 })
	slices.SortStableFunc(frames, func(a, b frame) int { return offset(a) - offset(b) })
	for i, f := range frames[1:] {
		if before := frames[i]; !f.audible || f.sequence != before.sequence+1 || f.timestamp != before.timestamp+before.ticks {
			t.Errorf("%s lost audio: received %v, and then %v", l.user.name, before, f)
		}
	}
}

// WantGapAtMost checks the longest time without audio, including the time since the last audible frame.
func (l *Listener) WantGapAtMost(limit time.Duration) {
	l.user.mesh.t.Helper()
	l.checkGap(l.take(), limit)
}

func (l *Listener) checkGap(frames []frame, limit time.Duration) {
	t := l.user.mesh.t
	t.Helper()
	var longest time.Duration
	var after frame
	last := frames[0]
	for _, f := range slices.Concat(frames[1:], []frame{{arrival: time.Now(), audible: true}}) {
		if !f.audible {
			continue
		}
		if gap := f.arrival.Sub(last.arrival); gap > longest {
			longest, after = gap, last
		}
		last = f
	}
	t.Logf("%s received %d frames, with a longest gap of %v", l.user.name, len(frames)-1, longest)
	if longest > limit {
		t.Errorf("%s received no audio for %v after %v, want at most %v", l.user.name, longest, after, limit)
	}
}

func (f frame) String() string {
	return fmt.Sprintf("packet %d at %s (timestamp %d, %d ticks, audible %t)", f.sequence, f.arrival.Format("15:04:05.000"), f.timestamp, f.ticks, f.audible)
}
