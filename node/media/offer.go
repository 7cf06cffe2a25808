package media

import (
	"bytes"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/sdp/v3"

	"rotunda"
	"rotunda/node/media/egress"
)

// The bounds of an offer.
const (
	// OfferMax is the longest offer that is read, in bytes.
	OfferMax   = 32 << 10
	linesMax   = 1500
	mediaMax   = 8               // m-lines of any kind
	tracksMax  = egress.SlotsMax // audio m-lines
	midMax     = 32              // bytes of a=mid
	opusFormat = "minptime=10;useinbandfec=1;usedtx=1"
	// opusUsual is the payload type that nearly all clients use for Opus.
	opusUsual = 111
	// audioLevelURI is the header extension with the level of a packet (RFC 6464 §4).
	audioLevelURI = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"
)

// payloadTypes are an offer's numbers for the formats of one track; 0: not offered.
type payloadTypes struct {
	opus, red uint8
	level     uint8 // the id of the header extension
}

// offerFacts are what an offer asks for.
type offerFacts struct {
	sections    []section
	tracks      []payloadTypes // of the audio sections, in order
	fingerprint fingerprint
	frames      int  // frames that may share a packet
	gives       bool // sends audio and receives none
	passive     bool // the peer waits for our ClientHello, as ffmpeg does
}

// section is one m-line.
type section struct {
	media, protocol, mid string
	audio                bool
	// A carrier is a video section whose transport the audio uses (the offerer-tagged section of RFC 8843 §7.2). The answer accepts
	// it as inactive, with this format and its attributes, because some clients close the transport of a rejected section.
	carrier    bool
	format     string
	attributes []sdp.Attribute
}

// fingerprint is that of the peer's certificate (RFC 8122 §5).
type fingerprint struct {
	hash string
	sum  string // in bytes
}

// of reports whether it is the fingerprint of a certificate.
func (f fingerprint) of(der []byte) bool {
	var sum []byte
	switch f.hash {
	case "sha-256":
		s := sha256.Sum256(der)
		sum = s[:]
	case "sha-384":
		s := sha512.Sum384(der)
		sum = s[:]
	case "sha-512":
		s := sha512.Sum512(der)
		sum = s[:]
	}
	return len(sum) > 0 && bytes.Equal(sum, []byte(f.sum))
}

func readFingerprint(value string) (fingerprint, bool) {
	hash, text, ok := strings.Cut(value, " ")
	hash = strings.ToLower(hash)
	sizes := map[string]int{"sha-256": sha256.Size, "sha-384": sha512.Size384, "sha-512": sha512.Size}
	sum, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(text), ":", ""))
	return fingerprint{hash, string(sum)}, ok && err == nil && len(sum) > 0 && len(sum) == sizes[hash]
}

var (
	errLite        = errors.New("the client must use full ICE, because the server is ICE-lite")
	errSetup       = errors.New("a=setup must be actpass, active or passive")
	errNoAudio     = errors.New("the offer has no audio track")
	errOneAudio    = errors.New("a publisher must offer exactly one audio track")
	errManyAudio   = fmt.Errorf("the offer has more than %d audio tracks", tracksMax)
	errManyMedia   = fmt.Errorf("the offer has more than %d media sections", mediaMax)
	errNoOpus      = errors.New("an audio track does not offer Opus at 48 kHz")
	errNoMux       = errors.New("a=rtcp-mux is required")
	errNoBundle    = errors.New("multiple tracks require a=group:BUNDLE and an a=mid for each track")
	errFingerprint = errors.New("the certificate does not match the offer's fingerprint")
	errNoPrint     = errors.New("a=fingerprint with sha-256, sha-384 or sha-512 is required")
	errNoICE       = errors.New("a=ice-ufrag and a=ice-pwd are required")
)

// readOffer reads an offer to receive or to send audio. Its errors wrap ErrOffer. It ignores candidates: nothing is sent to an
// address that has not been proved.
func readOffer(offer string, gives bool) (f offerFacts, err error) {
	defer func() {
		if p := recover(); p != nil { // the parser may panic on an unexpected offer
			err = fmt.Errorf("%w: the SDP cannot be parsed", ErrOffer)
		} else if err != nil {
			err = fmt.Errorf("%w: %w", ErrOffer, err)
		}
	}()
	if len(offer) > OfferMax {
		return f, fmt.Errorf("the SDP is longer than %d bytes", OfferMax)
	}
	if strings.Count(offer, "\n") > linesMax {
		return f, fmt.Errorf("the SDP has more than %d lines", linesMax)
	}
	var d sdp.SessionDescription
	if err := d.UnmarshalString(offer); err != nil {
		return f, err
	}
	if _, lite := d.Attribute("ice-lite"); lite {
		return f, errLite
	}
	if len(d.MediaDescriptions) > mediaMax {
		return f, errManyMedia
	}
	f.frames, f.gives = egress.MergeMax, gives
	for _, m := range d.MediaDescriptions {
		if err := f.read(&d, m); err != nil {
			return f, err
		}
	}
	switch {
	case len(f.tracks) == 0:
		return f, errNoAudio
	case gives && len(f.tracks) > 1:
		return f, errOneAudio
	case len(f.tracks) > tracksMax:
		return f, errManyAudio
	case f.fingerprint.hash == "":
		return f, errNoPrint
	}
	return f, f.bundled(&d)
}

// either returns an attribute of a section, or else of the session.
func either(d *sdp.SessionDescription, m *sdp.MediaDescription, name string) (value string, ok bool) {
	if value, ok = m.Attribute(name); !ok {
		value, ok = d.Attribute(name)
	}
	return value, ok
}

func (f *offerFacts) read(d *sdp.SessionDescription, m *sdp.MediaDescription) error {
	mid, _ := m.Attribute("mid")
	if len(mid) > midMax || len(m.MediaName.Formats) == 0 {
		return errors.New("a media section has no formats, or its a=mid is too long")
	}
	s := section{media: m.MediaName.Media, protocol: strings.Join(m.MediaName.Protos, "/"), mid: mid}
	if s.media != "audio" { // video or a data channel
		if len(f.sections) == 0 && carries(d, m) {
			s.carrier, s.format = true, m.MediaName.Formats[0]
			s.attributes = slices.DeleteFunc(slices.Clone(m.Attributes), func(a sdp.Attribute) bool {
				return a.Key != "rtpmap" && a.Key != "fmtp" || !strings.HasPrefix(a.Value, s.format+" ") || strings.ContainsAny(a.Value, "\r\n")
			})
		}
		f.sections = append(f.sections, s)
		return nil
	}
	s.audio = true
	f.sections = append(f.sections, s)
	if err := f.direction(d, m); err != nil {
		return err
	}
	switch setup, ok := either(d, m, "setup"); {
	case setup == "passive":
		f.passive = true
	case ok && setup != "actpass" && setup != "active":
		return errSetup
	}
	if _, ok := m.Attribute("rtcp-mux"); !ok {
		return errNoMux
	}
	ufrag, _ := either(d, m, "ice-ufrag")
	pwd, _ := either(d, m, "ice-pwd")
	if ufrag == "" || pwd == "" {
		return errNoICE
	}
	if value, ok := either(d, m, "fingerprint"); ok && f.fingerprint.hash == "" {
		if f.fingerprint, ok = readFingerprint(value); !ok {
			return errNoPrint
		}
	}
	if longest, ok := m.Attribute("maxptime"); ok {
		ms, err := strconv.Atoi(strings.TrimSpace(longest))
		if err == nil {
			f.frames = max(1, min(f.frames, ms/int(rotunda.FrameDuration.Milliseconds())))
		}
	}
	types, ok := typesOf(m)
	if !ok {
		return errNoOpus
	}
	f.tracks = append(f.tracks, types)
	return nil
}

// direction checks that the section receives, or sends, audio.
func (f *offerFacts) direction(d *sdp.SessionDescription, m *sdp.MediaDescription) error {
	want := "recvonly"
	if f.gives {
		want = "sendonly"
	}
	for _, attributes := range [][]sdp.Attribute{m.Attributes, d.Attributes} {
		for _, a := range attributes {
			switch a.Key {
			case want, "sendrecv":
				return nil
			case "recvonly", "sendonly", "inactive":
				return fmt.Errorf("audio is %s, want %s", a.Key, want)
			}
		}
	}
	return nil // sendrecv, RFC 8866 §6.7
}

// typesOf finds the numbers for Opus, redundant Opus and the audio level.
func typesOf(m *sdp.MediaDescription) (t payloadTypes, ok bool) {
	named := map[string]string{} // formats of rtpmap, by payload type
	parameters := map[string]string{}
	for _, a := range m.Attributes {
		number, value, _ := strings.Cut(a.Value, " ")
		switch a.Key {
		case "rtpmap":
			named[number] = strings.ToLower(strings.TrimSpace(value))
		case "fmtp":
			parameters[number] = strings.TrimSpace(value)
		case "extmap":
			id, _, _ := strings.Cut(number, "/")
			uri, _, _ := strings.Cut(value, " ")
			if n, err := strconv.Atoi(id); err == nil && n >= 1 && n <= 14 && uri == audioLevelURI {
				t.level = uint8(n)
			}
		}
	}
	find := func(formats ...string) (uint8, string) {
		for _, number := range m.MediaName.Formats {
			if n, err := strconv.Atoi(number); err == nil && n > 0 && n < 128 && slices.Contains(formats, named[number]) {
				return uint8(n), number
			}
		}
		return 0, ""
	}
	opus, number := find("opus/48000/2")
	if opus == 0 { // RFC 7587 §7 requires that spelling, but GStreamer copies whatever the pipeline's author has written
		opus, number = find("opus/48000", "opus/48000/1", "x-gst-opus-draft-spittka-00/48000", "x-gst-opus-draft-spittka-00/48000/2")
	}
	if opus == 0 {
		return t, false
	}
	t.opus = opus
	if red, name := find("red/48000/2"); red != 0 && strings.HasPrefix(parameters[name], number+"/"+number) {
		t.red = red
	}
	return t, true
}

// bundled checks that all audio uses one transport.
func (f *offerFacts) bundled(d *sdp.SessionDescription) error {
	if len(f.tracks) == 1 {
		return nil
	}
	for _, s := range f.sections {
		if s.audio && !slices.Contains(bundleOf(d), s.mid) {
			return errNoBundle
		}
	}
	return nil
}

// carries reports whether m is a video section whose transport the other sections cannot do without. They say so with bundle-only, except in
// GStreamer's max-compat policy, which marks m with rtcp-mux-only. Other clients move the bundle to the audio section if m is rejected.
func carries(d *sdp.SessionDescription, m *sdp.MediaDescription) bool {
	mid, _ := m.Attribute("mid")
	_, needed := m.Attribute("rtcp-mux-only")
	for _, other := range d.MediaDescriptions {
		_, only := other.Attribute("bundle-only")
		needed = needed || only
	}
	mids := bundleOf(d)
	return needed && m.MediaName.Media == "video" && m.MediaName.Port.Value != 0 && len(mids) > 1 && mids[0] == mid
}

// bundleOf returns the mids of the sections that share a transport.
func bundleOf(d *sdp.SessionDescription) []string {
	group, _ := d.Attribute("group")
	if words := strings.Fields(group); len(words) > 0 && words[0] == "BUNDLE" {
		return words[1:]
	}
	return nil
}
