package media

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"
	"time"

	"rotunda"
	"rotunda/node/media/ingest"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

// testPublisher is a speaker on a still server, and the other end's keys.
type testPublisher struct {
	t    testing.TB
	n    *Session
	at   netip.AddrPort
	own  *srtp.Sender
	hum  srtp.Sent
	ssrc uint32
}

func speak(t testing.TB, s *Server, sink func(ingest.Packet)) *testPublisher {
	t.Helper()
	n, _, err := s.Publish(t.Context(), chromiumMicrophone, ingest.PacketWriterFunc(sink))
	if err != nil {
		t.Fatal(err)
	}
	key, salt := make([]byte, srtp.KeyLen), make([]byte, srtp.GCM.SaltLen())
	m := &testPublisher{t: t, n: n, ssrc: 77, at: netip.MustParseAddrPort("198.51.100.8:8")}
	var errs [4]error
	m.own, errs[0] = srtp.NewSender(srtp.GCM, key, salt)
	sender, err := srtp.NewSender(srtp.GCM, key, salt)
	receiver, err2 := srtp.NewReceiver(srtp.GCM, key, salt)
	audio, err3 := srtp.NewStream(srtp.GCM, key, salt)
	errs[1], errs[2], errs[3] = err, err2, err3
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	if !s.prove(n, origin{at: m.at}) {
		t.Fatal("no session")
	}
	n.to.Store(s.socket.peer(origin{at: m.at}))
	n.connectedNow(sender, &secrets{receiver: receiver, audio: audio})
	s.work()
	return m
}

var chromiumMicrophone = offerHead + credentialsOffered + audio("a=sendonly", "a=extmap:1 "+audioLevelURI)

// packet is a packet of theirs, sealed.
func (m *testPublisher) packet(dst []byte, sequence uint16, timestamp uint32, payload []byte) []byte {
	var sources rotunda.Sources
	h := rtp.Header{PayloadType: 111, Sequence: sequence, Timestamp: timestamp, SSRC: m.ssrc, Sources: &sources, LevelID: 1, Level: 33}
	var head [rtp.HeaderMax]byte
	b, err := m.own.RTP(dst, head[:h.Put(head[:])], payload, &m.hum)
	if err != nil {
		m.t.Fatal(err)
	}
	return b
}

// A speaker is told once a second how their packets arrive, as RFC 3550 has it: how many are missing, of all and lately, and how evenly they come.
func TestSpeakerIsTold(t *testing.T) {
	s, _ := still(t, nil, 1)
	taken := 0
	m := speak(t, s, func(p ingest.Packet) {
		if taken++; !p.HasLevel || p.Level != 33 || p.Voice || string(p.Payload) != "opus" {
			t.Errorf("%+v", p)
		}
	})
	start := time.Now()
	buf := make([]byte, 200)
	for i := range 100 {
		sequence := uint16(65500 + i) // over a wrap
		late := time.Duration(i%2) * 10 * time.Millisecond
		if b := m.packet(buf, sequence, uint32(i)*rotunda.FrameTicks, []byte("opus")); i%10 != 5 {
			s.received(start.Add(time.Duration(i)*rotunda.FrameDuration+late), b, origin{at: m.at})
		}
	}
	if taken != 90 {
		t.Errorf("%d packets were taken, want 90", taken)
	}
	report := m.own.RTCP(nil, rtp.AppendSenderReport(nil, rtp.SenderReport{SSRC: 77, NTP: 0x1111222233334444}, ""))
	now := start.Add(2 * time.Second)
	s.received(now.Add(-500*time.Millisecond), report, origin{at: m.at})
	read := func(b []byte) (r rtp.Report, ok bool) {
		p, _, _ := rtp.Next(b)
		return p.Report(0)
	}
	r, ok := read(m.n.mic.tell(nil, now, 5))
	if !ok || r.SSRC != 77 || r.LostInAll != 10 || r.Lost != 25 || r.HighestIndex != 65599 || r.LastReport != 0x22223333 || r.SinceReport != 32768 {
		t.Errorf("%+v, %v", r, ok)
	}
	if r.Jitter < 400 || r.Jitter > 480 { // each comes 10 ms sooner or later than the one before
		t.Errorf("a jitter of %d ticks, want nearly 480", r.Jitter)
	}
	if _, ok := read(m.n.mic.tell(nil, now.Add(toldEvery), 5)); ok {
		t.Error("got a report although no audio has arrived since the last one")
	}
	s.received(now, m.packet(buf, 64, 100*rotunda.FrameTicks, []byte("opus")), origin{at: m.at})
	m.n.mic.forwarder = forwarding(false)
	if _, ok := read(m.n.mic.tell(nil, now.Add(toldEvery), 5)); ok {
		t.Error("got a report although the audio is discarded")
	}
	m.n.mic.forwarder = forwarding(true)
	if _, ok := read(m.n.mic.tell(nil, now.Add(toldEvery/2), 5)); ok {
		t.Error("got the next report too early")
	}
	if r, ok := read(m.n.mic.tell(nil, now.Add(toldEvery), 5)); !ok || r.Lost != 0 || r.LostInAll != 10 {
		t.Errorf("nothing was lost since: %+v, %v", r, ok)
	}
}

type forwarding bool

func (f forwarding) Forwards() bool { return bool(f) }

// A restarted encoder is accepted at once. Neither a forged packet nor a replayed one takes its place.
func TestSpeakerChangesSSRC(t *testing.T) {
	s, _ := still(t, nil, 1)
	var got []uint16
	m := speak(t, s, func(p ingest.Packet) { got = append(got, p.Sequence) })
	now := time.Now()
	seal := func(sequence uint16) []byte { return m.packet(make([]byte, 200), sequence, 0, []byte("opus")) }
	send := func(b []byte) {
		now = now.Add(time.Second)
		s.received(now, slices.Clone(b), origin{at: m.at})
	}
	first, second := seal(30000), seal(30001)
	send(first)
	m.ssrc, m.hum = 78, srtp.Sent{}
	send(seal(5))
	forged := seal(6)
	forged[11]++
	send(forged)
	send(first)
	send(seal(7))
	send(second)
	if want := []uint16{30000, 5, 7, 30001}; !slices.Equal(got, want) {
		t.Errorf("got packets %v, want %v", got, want)
	}
}

func TestSpokenAllocatesNothing(t *testing.T) {
	s, _ := still(t, nil, 1)
	got := 0
	m := speak(t, s, func(ingest.Packet) { got++ })
	now, sequence, buf, payload := time.Now(), uint16(0), make([]byte, 200), make([]byte, 80)
	if n := testing.AllocsPerRun(200, func() {
		sequence++
		s.received(now, m.packet(buf, sequence, uint32(sequence)*960, payload), origin{at: m.at})
	}); n != 0 {
		t.Errorf("%v allocations a packet", n)
	}
	if got != 201 {
		t.Errorf("%d packets, want 201", got)
	}
}

// FuzzSpoken: whatever a speaker seals, no more gets out of a packet than is in it, and the session goes on.
func FuzzSpoken(f *testing.F) {
	f.Add([]byte("\x90\x6f\x00\x01\x00\x00\x00\x02\x00\x00\x00\x03\xbe\xde\x00\x01\x10\x85\x00\x00opus"))
	f.Add([]byte("\xa0\x6f\x00\x01\x00\x00\x00\x02\x00\x00\x00\x03opus\xff"))
	s, _ := still(f, nil, 1)
	longest := 0
	m := speak(f, s, func(p ingest.Packet) {
		if len(p.Payload) > longest || p.Level > 127 || !p.HasLevel && (p.Voice || p.Level != 0) {
			panic("more than there is")
		}
	})
	f.Fuzz(func(t *testing.T, b []byte) {
		packet, ok := rtp.Parse(b)
		if !ok || len(b) > rotunda.PayloadMax {
			s.received(time.Now(), b, origin{at: m.at})
			return
		}
		binary.BigEndian.PutUint16(b[2:], m.hum.Next(1))
		longest = len(b) - packet.Len
		sealed, err := m.own.RTP(make([]byte, len(b)+srtp.Overhead), b[:packet.Len], b[packet.Len:], &m.hum)
		if err != nil {
			t.Fatal(err)
		}
		s.received(time.Now(), sealed, origin{at: m.at})
		if m.n.ended.Load() {
			t.Fatal("the session has ended")
		}
	})
}
