package rtc

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"rotunda/node/media"
	"rotunda/node/media/ingest"
)

// recorder is a socket on which nothing ever arrives; it counts what is sent.
type recorder struct {
	at     net.IP
	sent   atomic.Int64
	closed chan struct{}
	once   sync.Once
}

func (r *recorder) ReadFrom([]byte) (int, net.Addr, error) { <-r.closed; return 0, nil, net.ErrClosed }
func (r *recorder) WriteTo(b []byte, _ net.Addr) (int, error) {
	r.sent.Add(1)
	return len(b), nil
}
func (r *recorder) Close() error                     { r.once.Do(func() { close(r.closed) }); return nil }
func (r *recorder) LocalAddr() net.Addr              { return &net.UDPAddr{IP: r.at, Port: 8081} }
func (r *recorder) SetDeadline(time.Time) error      { return nil }
func (r *recorder) SetReadDeadline(time.Time) error  { return nil }
func (r *recorder) SetWriteDeadline(time.Time) error { return nil }

// An offer full of other people's addresses makes the server send nothing at all, and its session ends by itself. Two
// things see to that, each of them enough: candidates are not passed on, and a lite agent starts no checks. The
// socket is bound to all addresses and the answer still names exactly the configured addresses.
func TestNothingGoesToSignalledAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn := &recorder{at: net.IPv6unspecified, closed: make(chan struct{})}
		s, stop := running(t, media.Config{Conn: conn, Addresses: []netip.AddrPort{
			netip.MustParseAddrPort("203.0.113.5:8081"), netip.MustParseAddrPort("127.0.0.1:9"), netip.MustParseAddrPort("[2001:db8::1]:8081"),
		}})
		var hostile strings.Builder
		for range 50 {
			hostile.WriteString("a=candidate:1 1 udp 2113937151 198.51.100.7 53 typ host\r\na=candidate:2 1 UDP 2113937151 2001:db8::53 53 typ srflx raddr 0.0.0.0 rport 0\r\n")
		}
		start := time.Now()
		session, answer, err := s.Publish(t.Context(), chromium+hostile.String(), ingest.PacketWriterFunc(func(ingest.Packet) { t.Error("a packet") }))
		if err != nil {
			t.Fatal(err)
		}
		var offered []string
		for line := range strings.SplitSeq(answer, "\r\n") {
			if c, ok := strings.CutPrefix(line, "a=candidate:"); ok {
				f := strings.Fields(c)
				offered = append(offered, f[4]+" "+f[5])
			}
		}
		if got := strings.Join(offered, ", "); got != "203.0.113.5 8081, 127.0.0.1 9, 2001:db8::1 8081" {
			t.Errorf("candidates offered: %s", got)
		}
		<-session.Done()
		if d := time.Since(start); d > 12*time.Second {
			t.Errorf("a session that nobody connects to ended after %v", d)
		}
		if n := conn.sent.Load(); n != 0 {
			t.Errorf("%d packets were sent to addresses out of an offer", n)
		}
		stop()
	})
}

// rawTrack lets a test send what no well-behaved client would.
type rawTrack struct {
	*webrtc.TrackLocalStaticRTP
	ssrc  uint32
	write webrtc.TrackLocalWriter
}

func (r *rawTrack) Bind(c webrtc.TrackLocalContext) (webrtc.RTPCodecParameters, error) {
	r.ssrc, r.write = uint32(c.SSRC()), c.WriteStream()
	return r.TrackLocalStaticRTP.Bind(c)
}

func dialRaw(t *testing.T, url string) (*rawTrack, *client) {
	t.Helper()
	track, err := webrtc.NewTrackLocalStaticRTP(opus, "a", "b")
	if err != nil {
		t.Fatal(err)
	}
	raw := &rawTrack{TrackLocalStaticRTP: track}
	c, err := dial(t.Context(), ClientConfig{URL: url}, func(c *client) error {
		_, err := c.pc.AddTransceiverFromTrack(raw, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.close(context.Background()) })
	return raw, c
}

// Packets that no publisher should send, properly encrypted: each is dropped, and the next good one arrives.
func TestHostilePackets(t *testing.T) {
	noLeaks(t)
	s := loopback(t)
	got := make(chan string, 64)
	e := serve(t, func(ctx context.Context, offer string) (*media.Session, string, error) {
		return s.Publish(ctx, offer, ingest.PacketWriterFunc(func(p ingest.Packet) { got <- string(p.Payload) }))
	})
	raw, _ := dialRaw(t, e.URL)
	session := await(t, e.sessions, "session")
	seq := uint16(100)
	send := func(h rtp.Header, payload string) {
		seq++
		h.Version, h.SequenceNumber, h.Timestamp = 2, seq, uint32(seq)*960
		if h.SSRC == 0 {
			h.SSRC = raw.ssrc
		}
		if h.PayloadType == 0 {
			h.PayloadType = 111
		}
		if _, err := raw.write.WriteRTP(&h, []byte(payload)); err != nil {
			t.Fatalf("%q: %v", payload, err)
		}
	}
	for _, bad := range []struct {
		name string
		rtp.Header
		payload string
	}{
		{name: "unknown payload type", PayloadType: 99, payload: "bad"},
		{name: "padding longer than the packet (CVE-2025-49140)", Padding: true, payload: "bad\xff"},
		{name: "padding of no length (CVE-2025-49140)", Padding: true, payload: "bad\x00"},
		{name: "nothing but padding", Padding: true, payload: "\x00\x00\x03"},
		{name: "two-byte extensions", Extension: true, ExtensionProfile: rtp.ExtensionProfileTwoByte, payload: "two"},
		{name: "full CSRC list", CSRC: make([]uint32, 15), payload: "csrc"},
	} {
		t.Run(bad.name, func(t *testing.T) {
			send(bad.Header, bad.payload)
			send(rtp.Header{}, "good")
			for {
				switch p := await(t, got, "the good packet"); p {
				case "good":
					return
				case "bad", "bad\xff", "bad\x00":
					t.Fatalf("%q reached the sink", p)
				}
			}
		})
	}
	send(rtp.Header{SSRC: 5}, "restarted") // it has the session's key, so it comes from the speaker's restarted encoder
	send(rtp.Header{SSRC: 5}, "good")
	for _, want := range []string{"restarted", "good"} {
		if p := await(t, got, want); p != want {
			t.Errorf("%q reached the sink, want %q", p, want)
		}
	}
	select {
	case <-session.Done():
		t.Error("the session has ended")
	default:
	}
}

// inProcess is an HTTP transport without a network, for bubbles.
type inProcess struct{ http.Handler }

func (h inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	res := w.Result()
	res.Request = r
	return res, nil
}

const head = "v=0\r\no=- 1 2 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\n"

// chromium is what Chromium 156 offers to publish a microphone, shortened to one spare codec.
const chromium = head +
	"a=group:BUNDLE 0\r\na=extmap-allow-mixed\r\na=msid-semantic: WMS x\r\n" +
	"m=audio 50112 UDP/TLS/RTP/SAVPF 111 63\r\nc=IN IP4 192.0.2.9\r\na=rtcp:9 IN IP4 0.0.0.0\r\n" +
	"a=candidate:1 1 udp 2113937151 f1.local 50112 typ host generation 0 network-cost 999\r\n" +
	"a=ice-ufrag:Xo3f\r\na=ice-pwd:0Zs3m2rhcPcJjWqGkP9mLbWk\r\na=ice-options:trickle\r\n" +
	"a=fingerprint:sha-256 D4:30:86:F4:3B:46:E9:C5:F5:60:56:74:D4:58:BD:24:85:A1:7F:B5:06:2C:12:6A:88:07:12:E4:44:B1:DB:E9\r\n" +
	"a=setup:actpass\r\na=mid:0\r\na=extmap:1 urn:ietf:params:rtp-hdrext:ssrc-audio-level\r\n" +
	"a=extmap:4 urn:ietf:params:rtp-hdrext:sdes:mid\r\na=sendrecv\r\na=msid:x y\r\na=rtcp-mux\r\na=rtcp-rsize\r\n" +
	"a=rtpmap:111 opus/48000/2\r\na=rtcp-fb:111 transport-cc\r\na=fmtp:111 minptime=10;useinbandfec=1\r\n" +
	"a=rtpmap:63 red/48000/2\r\na=fmtp:63 111/111\r\na=ssrc:7 cname:c\r\na=ssrc:7 msid:x y\r\na=ssrc:8 cname:c\r\n"
