package media

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/sdp/v3"
)

// answer makes a session's answer. Its candidates are the server's addresses, wherever the socket is bound.
func (f *offerFacts) answer(n *Session, certificate string) (string, error) {
	d := sdp.SessionDescription{
		Origin:           sdp.Origin{Username: "-", SessionID: rand.Uint64() >> 2, SessionVersion: 2, NetworkType: "IN", AddressType: "IP4", UnicastAddress: "0.0.0.0"},
		SessionName:      "-",
		TimeDescriptions: []sdp.TimeDescription{{}},
	}
	var mids []string
	track, direction := 0, "sendonly"
	if f.gives {
		direction = "recvonly"
	}
	for _, s := range f.sections {
		m := &sdp.MediaDescription{
			MediaName:             sdp.MediaName{Media: s.media, Port: sdp.RangedPort{Value: 9}, Protos: strings.Split(s.protocol, "/")},
			ConnectionInformation: &sdp.ConnectionInformation{NetworkType: "IN", AddressType: "IP4", Address: &sdp.Address{Address: "0.0.0.0"}},
		}
		if s.mid != "" {
			m.WithValueAttribute("mid", s.mid)
		}
		switch {
		case s.audio:
			if s.mid != "" {
				mids = append(mids, s.mid)
			}
			f.transport(m.WithPropertyAttribute(direction), n, certificate)
			n.describe(m, track)
			if track++; track == 1 { // the first section has the addresses for all
				n.server.addCandidates(m)
			}
		case s.carrier:
			mids = append(mids, s.mid)
			f.transport(m.WithPropertyAttribute("inactive"), n, certificate)
			m.MediaName.Formats, m.Attributes = []string{s.format}, append(m.Attributes, s.attributes...)
			n.server.addCandidates(m)
		default: // RFC 3264 §6: the format of a rejected section means nothing, but pion needs a known one for all but 0
			m.MediaName.Port.Value, m.MediaName.Formats = 0, []string{"0"}
			f.transport(m.WithPropertyAttribute("inactive"), n, certificate) // GStreamer requires this in every section
		}
		d.MediaDescriptions = append(d.MediaDescriptions, m)
	}
	if len(mids) > 0 {
		d.WithValueAttribute("group", "BUNDLE "+strings.Join(mids, " "))
	}
	d.WithPropertyAttribute("ice-lite")
	b, err := d.Marshal()
	return string(b), err
}

// transport writes the transport part of a section.
func (f *offerFacts) transport(m *sdp.MediaDescription, n *Session, certificate string) {
	setup := "passive"
	if f.passive {
		setup = "active"
	}
	m.WithPropertyAttribute("rtcp-mux")
	// Without reduced-size RTCP (RFC 5506), a listener sends a receiver report with each NACK. Congestion is then
	// detected within seconds; browsers otherwise report only every five seconds.
	if f.gives {
		m.WithPropertyAttribute("rtcp-rsize")
	}
	m.WithValueAttribute("ice-ufrag", n.fragment).WithValueAttribute("ice-pwd", n.password)
	m.WithValueAttribute("fingerprint", "sha-256 "+certificate).WithValueAttribute("setup", setup)
}

// describe writes the track part of a section.
func (n *Session) describe(m *sdp.MediaDescription, index int) {
	t := &n.tracks[index]
	number := strconv.Itoa(int(t.payload.opus))
	m.MediaName.Formats = []string{number}
	m.WithValueAttribute("rtpmap", number+" opus/48000/2").WithValueAttribute("fmtp", number+" "+opusFormat)
	m.WithValueAttribute("rtcp-fb", number+" nack") // browsers do not offer it for audio, but Chromium uses it
	if n.mic != nil {                               // the formats that package ingest reads
		m.WithValueAttribute("ptime", "20").WithValueAttribute("maxptime", "60")
	}
	if t.payload.red != 0 {
		red := strconv.Itoa(int(t.payload.red))
		m.MediaName.Formats = append(m.MediaName.Formats, red)
		if n.mic != nil { // a browser sends the format that the answer lists first
			slices.Reverse(m.MediaName.Formats)
		}
		m.WithValueAttribute("rtpmap", red+" red/48000/2").WithValueAttribute("fmtp", red+" "+number+"/"+number)
	}
	if t.payload.level != 0 {
		m.WithValueAttribute("extmap", strconv.Itoa(int(t.payload.level))+" "+audioLevelURI)
	}
	if n.mic == nil {
		// One stream each: tracks of one stream are lip-synced, which would hold all back to the slowest speaker.
		stream := fmt.Sprintf("room%d audio%d", index, index)
		ssrc := strconv.FormatUint(uint64(t.ssrc), 10)
		m.WithValueAttribute("msid", stream)
		m.WithValueAttribute("ssrc", ssrc+" cname:"+cname).WithValueAttribute("ssrc", ssrc+" msid:"+stream)
	}
}

func (s *Server) addCandidates(m *sdp.MediaDescription) {
	for _, c := range s.candidates() {
		m.WithValueAttribute("candidate", c)
	}
	m.WithPropertyAttribute("end-of-candidates")
}

// candidates are the host candidates in order of preference (RFC 8445 §5.1.2.1). TCP candidates are passive (RFC 6544 §4.2,
// direction preference 4).
func (s *Server) candidates() (list []string) {
	addresses := *s.addresses.Load()
	for i, a := range addresses {
		priority := 126<<24 | (65535-i)<<8 | 255
		list = append(list, fmt.Sprintf("%d 1 udp %d %s %d typ host", i+1, priority, a.Addr().Unmap(), a.Port()))
	}
	var tcp []netip.AddrPort
	if s.streams.listener != nil {
		tcp = slices.Clone(addresses)
	}
	for _, a := range *s.tcpAddresses.Load() {
		if !slices.Contains(tcp, a) {
			tcp = append(tcp, a)
		}
	}
	for i, a := range tcp {
		priority := 126<<24 | (4<<13|8191-i)<<8 | 255
		list = append(list, fmt.Sprintf("%d 1 tcp %d %s %d typ host tcptype passive", len(addresses)+i+1, priority, a.Addr().Unmap(), a.Port()))
	}
	return list
}

// describeICE is the fragment that tells a client the session's credentials (RFC 8840 §9). The caller holds Server.mu.
func (n *Session) describeICE() string {
	var b strings.Builder
	fmt.Fprintf(&b, "a=ice-lite\r\nm=audio 9 UDP/TLS/RTP/SAVPF %d\r\n", n.tracks[0].payload.opus)
	if n.mid != "" {
		fmt.Fprintf(&b, "a=mid:%s\r\n", n.mid)
	}
	fmt.Fprintf(&b, "a=ice-ufrag:%s\r\na=ice-pwd:%s\r\n", n.fragment, n.password)
	for _, c := range n.server.candidates() {
		fmt.Fprintf(&b, "a=candidate:%s\r\n", c)
	}
	b.WriteString("a=end-of-candidates\r\n")
	return b.String()
}

// mid is that of the first audio section.
func (f *offerFacts) mid() string {
	for _, s := range f.sections {
		if s.audio {
			return strings.Clone(s.mid) // a substring would keep the whole offer in memory
		}
	}
	return ""
}
