package media

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/pion/sdp/v3"

	"rotunda/node/media/ingest"
)

func audio(lines ...string) string {
	return "m=audio 9 UDP/TLS/RTP/SAVPF 111\r\n" + strings.Join(append([]string{"a=rtpmap:111 opus/48000/2", "a=rtcp-mux"}, append(lines, "")...), "\r\n")
}

const credentialsOffered = "a=ice-ufrag:abcd\r\na=ice-pwd:0123456789012345678901\r\n" +
	"a=fingerprint:sha-256 D4:30:86:F4:3B:46:E9:C5:F5:60:56:74:D4:58:BD:24:85:A1:7F:B5:06:2C:12:6A:88:07:12:E4:44:B1:DB:E9\r\n"

func TestReadOffer(t *testing.T) {
	head := offerHead + credentialsOffered
	bundle := strings.Replace(head, "t=0 0\r\n", "t=0 0\r\na=group:BUNDLE 0 1 2 3\r\n", 1)
	four := ""
	for _, mid := range []string{"0", "1", "2", "3"} {
		four += audio("a=recvonly", "a=mid:"+mid)
	}
	for _, c := range []struct {
		name, offer, why string
		gives            bool
		tracks, frames   int
	}{
		{name: "one", offer: head + audio("a=recvonly"), tracks: 1, frames: 5},
		{name: "both ways", offer: head + audio("a=sendrecv"), tracks: 1, frames: 5},
		{name: "no direction is both ways", offer: head + audio(), tracks: 1, frames: 5},
		{name: "direction of the session", offer: head + "a=recvonly\r\n" + audio(), tracks: 1, frames: 5},
		{name: "four", offer: bundle + four, tracks: 4, frames: 5},
		{name: "with video", offer: head + "m=video 9 UDP/TLS/RTP/SAVPF 96\r\n" + audio("a=recvonly"), tracks: 1, frames: 5},
		{name: "40 ms at most", offer: head + audio("a=recvonly", "a=maxptime:40"), tracks: 1, frames: 2},
		{name: "10 ms at most", offer: head + audio("a=recvonly", "a=maxptime:10"), tracks: 1, frames: 1},
		{name: "60 ms at most", offer: head + audio("a=recvonly", "a=maxptime:60"), tracks: 1, frames: 3},
		{name: "120 ms at most", offer: head + audio("a=recvonly", "a=maxptime:120"), tracks: 1, frames: 5},
		{name: "Opus without channels", offer: head + strings.Replace(audio(), "opus/48000/2", "OPUS/48000", 1), tracks: 1, frames: 5},
		{name: "Opus with one channel", offer: head + strings.Replace(audio(), "opus/48000/2", "Opus/48000/1", 1), tracks: 1, frames: 5},
		{name: "Opus at another rate", offer: head + strings.Replace(audio(), "48000", "16000", 1), why: "Opus at 48 kHz"},
		{name: "bare line feeds", offer: strings.ReplaceAll(head+audio("a=recvonly"), "\r", ""), tracks: 1, frames: 5},

		{name: "empty", why: "no audio"},
		{name: "no sdp", offer: "hello", why: "sdp"},
		{name: "only video", offer: head + "m=video 9 UDP/TLS/RTP/SAVPF 96\r\n", why: "no audio"},
		{name: "data channel", offer: head + audio() + "m=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\n", tracks: 1, frames: 5},
		{name: "the wrong way", offer: head + audio("a=sendonly"), why: "audio is sendonly, want recvonly"},
		{name: "inactive", offer: head + audio("a=inactive"), why: "audio is inactive"},
		{name: "five", offer: strings.Replace(bundle, "3\r\n", "3 4\r\n", 1) + four + audio("a=recvonly", "a=mid:4"), why: "more than 4 audio tracks"},
		{name: "not bundled", offer: head + four, why: "BUNDLE"},
		{name: "one not bundled", offer: strings.Replace(bundle, " 3\r\n", "\r\n", 1) + four, why: "BUNDLE"},
		{name: "many m-lines", offer: head + audio("a=recvonly") + strings.Repeat("m=video 9 UDP/TLS/RTP/SAVPF 96\r\n", 8), why: "more than 8 media"},
		{name: "lite peer", offer: head + "a=ice-lite\r\n" + audio(), why: "ICE-lite"},
		{name: "peer that waits", offer: head + audio("a=setup:passive"), tracks: 1, frames: 5},
		{name: "peer of no role", offer: head + audio("a=setup:holdconn"), why: "a=setup"},
		{name: "a microphone", offer: head + audio("a=sendonly"), gives: true, tracks: 1, frames: 5},
		{name: "a microphone, both ways", offer: head + audio(), gives: true, tracks: 1, frames: 5},
		{name: "a microphone, the wrong way", offer: head + audio("a=recvonly"), gives: true, why: "audio is recvonly, want sendonly"},
		{name: "two microphones", offer: bundle + audio("a=sendonly", "a=mid:0") + audio("a=sendonly", "a=mid:1"), gives: true, why: "exactly one audio track"},
		{name: "no Opus", offer: head + "m=audio 9 UDP/TLS/RTP/SAVPF 0\r\na=rtcp-mux\r\na=rtpmap:0 PCMU/8000\r\n", why: "Opus"},
		{name: "two ports", offer: head + strings.Replace(audio("a=recvonly"), "a=rtcp-mux\r\n", "", 1), why: "rtcp-mux"},
		{name: "no password", offer: strings.Replace(head, "a=ice-pwd", "a=ice-x", 1) + audio(), why: "ice-pwd"},
		{name: "no fingerprint", offer: strings.Replace(head, "a=fingerprint", "a=x", 1) + audio(), why: "fingerprint"},
		{name: "weak fingerprint", offer: strings.Replace(head, "sha-256", "sha-1", 1) + audio(), why: "fingerprint"},
		{name: "short fingerprint", offer: strings.Replace(head, "D4:30:", "", 1) + audio(), why: "fingerprint"},
		{name: "too long", offer: head + audio() + strings.Repeat("a=x:y\r\n", OfferMax/7), why: "longer than 32768 bytes"},
		{name: "too many lines", offer: head + audio() + strings.Repeat("a=x\r\n", linesMax), why: "more than 1500 lines"},
		{name: "a long mid", offer: head + audio("a=mid:"+strings.Repeat("x", midMax+1)), why: "mid"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, err := readOffer(c.offer, c.gives)
			switch {
			case c.why == "" && err != nil:
				t.Fatal(err)
			case c.why != "" && (!errors.Is(err, ErrOffer) || !strings.Contains(err.Error(), c.why)):
				t.Fatalf("error %v, want ErrOffer with %q", err, c.why)
			case len(f.tracks) != c.tracks && c.why == "" || f.frames != c.frames && c.why == "":
				t.Errorf("%d tracks, %d frames to a packet, want %d, %d", len(f.tracks), f.frames, c.tracks, c.frames)
			}
		})
	}
}

// A microphone is asked for packets that are heard: one of 10 or 120 ms would not be.
func TestAnswerToAMicrophone(t *testing.T) {
	s, _ := still(t, nil, 1)
	_, answer, err := s.Publish(t.Context(), offerHead+credentialsOffered+audio("a=sendonly", "a=mid:0", "a=ptime:120"), ingest.PacketWriterFunc(func(ingest.Packet) {}))
	if err != nil || !strings.Contains(answer, "a=ptime:20\r\na=maxptime:60\r\n") {
		t.Errorf("%v\n%s", err, answer)
	}
}

// The answer to what Chromium offers, line by line but for what is random.
func TestAnswer(t *testing.T) {
	s, _ := still(t, nil, 1)
	n, answer, err := s.Play(t.Context(), s.Room(), offered())
	if err != nil {
		t.Fatal(err)
	}
	cert, _ := s.cert.newest(n.asked)
	_, rest, ok := strings.Cut(answer, "\r\ns=-\r\n")
	if !ok {
		t.Fatal(answer)
	}
	want := "t=0 0\r\na=group:BUNDLE 0\r\na=ice-lite\r\n" +
		"m=audio 9 UDP/TLS/RTP/SAVPF 111 63\r\nc=IN IP4 0.0.0.0\r\na=mid:0\r\na=sendonly\r\na=rtcp-mux\r\n" +
		"a=ice-ufrag:" + n.fragment + "\r\na=ice-pwd:" + n.password + "\r\na=fingerprint:sha-256 " + cert.fingerprint + "\r\na=setup:passive\r\n" +
		"a=rtpmap:111 opus/48000/2\r\na=fmtp:111 minptime=10;useinbandfec=1;usedtx=1\r\na=rtcp-fb:111 nack\r\n" +
		"a=rtpmap:63 red/48000/2\r\na=fmtp:63 111/111\r\na=extmap:1 urn:ietf:params:rtp-hdrext:ssrc-audio-level\r\n" +
		"a=msid:room0 audio0\r\na=ssrc:SSRC cname:rotunda\r\na=ssrc:SSRC msid:room0 audio0\r\n" +
		"a=candidate:1 1 udp 2130706431 192.0.2.1 8081 typ host\r\na=end-of-candidates\r\n"
	_, ssrc, _ := strings.Cut(rest, "a=ssrc:")
	ssrc, _, _ = strings.Cut(ssrc, " ")
	if got := strings.ReplaceAll(rest, "a=ssrc:"+ssrc, "a=ssrc:SSRC"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if _, answer, err := s.Play(t.Context(), s.Room(), offerHead+credentialsOffered+"m=video 9 UDP/TLS/RTP/SAVPF 96 97\r\na=mid:v\r\n"+audio("a=recvonly", "a=mid:a")); err != nil || !strings.Contains(answer, "m=video 0 UDP/TLS/RTP/SAVPF 0\r\n") || !strings.Contains(answer, "a=group:BUNDLE a\r\n") {
		t.Errorf("video is not rejected: %v\n%s", err, answer)
	}
	if _, answer, err := s.Play(t.Context(), s.Room(), offered()+"m=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\na=mid:d\r\n"); err != nil || !strings.Contains(answer, "m=application 0 UDP/DTLS/SCTP 0\r\n") {
		t.Errorf("a data channel is not rejected: %v\n%s", err, answer)
	}
}

// GStreamer needs the transport's attributes in every section, and sends its audio over the transport of the bundle's first section.
func TestAnswerToAnEncoderWithVideo(t *testing.T) {
	s, _ := still(t, nil, 1)
	video := "m=video 9 UDP/TLS/RTP/SAVPF 101 102\r\na=mid:v\r\na=rtpmap:101 H264/90000\r\na=fmtp:101 packetization-mode=1\r\na=rtpmap:102 VP8/90000\r\n"
	for _, c := range []struct {
		bundle, sections string
		want             []string
	}{
		{"a v", audio("a=mid:a") + video, []string{"a=group:BUNDLE a\r\n", "m=video 0 "}},
		{"v a", video + audio("a=mid:a"), []string{"a=group:BUNDLE a\r\n", "m=video 0 "}},
		{"v a", video + "a=rtcp-mux-only\r\n" + audio("a=mid:a"), []string{"a=group:BUNDLE v a\r\n", "m=video 9 "}},
		{"v a", video + audio("a=mid:a", "a=bundle-only"), []string{
			"a=group:BUNDLE v a\r\n", "m=video 9 UDP/TLS/RTP/SAVPF 101\r\n", "a=rtpmap:101 H264/90000\r\na=fmtp:101 packetization-mode=1\r\na=candidate:1 ",
		}},
	} {
		offer := offerHead + "a=group:BUNDLE " + c.bundle + "\r\n" + credentialsOffered + c.sections
		_, answer, err := s.Publish(t.Context(), offer, ingest.PacketWriterFunc(func(ingest.Packet) {}))
		for _, want := range append(c.want, "a=mid:v\r\na=inactive\r\n") {
			if !strings.Contains(answer, want) {
				t.Errorf("BUNDLE %s: error = %v, want %q in\n%s", c.bundle, err, want, answer)
			}
		}
		if strings.Count(answer, "a=fingerprint:") != 2 || strings.Count(answer, "a=ice-pwd:") != 2 {
			t.Errorf("BUNDLE %s: a section has no transport:\n%s", c.bundle, answer)
		}
	}
}

// Whoever comes after the machine's addresses have changed is offered those of now.
func TestNewcomersAreOfferedTodaysAddresses(t *testing.T) {
	s, _ := still(t, nil, 1)
	if err := s.Offer([]netip.AddrPort{netip.MustParseAddrPort("198.51.100.7:8081")}); err != nil {
		t.Fatal(err)
	}
	if err := s.Offer(nil); err == nil {
		t.Error("no address at all is taken")
	}
	_, answer, err := s.Play(t.Context(), s.Room(), offered())
	if err != nil || !strings.Contains(answer, " 198.51.100.7 8081 typ host") || strings.Contains(answer, "192.0.2.1") {
		t.Errorf("%v\n%s", err, answer)
	}
}

// FuzzOffer: whatever is offered is answered or refused, and the answer parses and has no candidates but our own.
func FuzzOffer(f *testing.F) {
	f.Add(false, offered())
	f.Add(false, strings.Replace(offered(), "a=recvonly", "a=sendrecv", 1)+"m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:1\r\na=rtpmap:96 VP8/90000\r\na=sendonly\r\n")
	f.Add(false, offerHead+credentialsOffered+audio("a=mid:\r", "a=rtpmap:111 opus", "a=extmap:99999 "+audioLevelURI, "a=maxptime:-1"))
	f.Add(true, chromiumMicrophone)
	s, _ := still(f, nil, 1)
	r := s.Room()
	f.Fuzz(func(t *testing.T, gives bool, offer string) {
		open := func() (*Session, string, error) { return s.Play(t.Context(), r, offer) }
		if gives {
			open = func() (*Session, string, error) { return s.Publish(t.Context(), offer, nil) }
		}
		n, answer, err := open()
		if err != nil {
			if !errors.Is(err, ErrOffer) {
				t.Fatalf("%v does not wrap ErrOffer", err)
			}
			return
		}
		n.Close()
		s.work()
		var parsed sdp.SessionDescription
		if err := parsed.UnmarshalString(answer); err != nil {
			t.Fatalf("the answer does not parse: %v\n%s", err, answer)
		}
		bundles := min(1, strings.Count(answer, "\nm=video 9 ")) // a carrier repeats the candidates
		if strings.Count(answer, "\na=candidate") != 1+bundles || !strings.Contains(answer, "a=setup:passive") && !strings.Contains(offer, "passive") || !strings.Contains(answer, "a=ice-lite") {
			t.Fatalf("not the answer of a lite agent, passive where it may be:\n%s", answer)
		}
		if len(parsed.MediaDescriptions) > mediaMax {
			t.Fatal("more sections than may be")
		}
	})
}
