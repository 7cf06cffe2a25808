package rtc

import (
	"errors"
	"io"
	"net"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/webrtc/v4"
)

// Time limits. A client checks its path every two seconds. A node that is silent for 7 s is in trouble, and after 10 s it is
// gone (RFC 7675 §5.1 is slower).
const (
	disconnectedAfter = 7 * time.Second
	failedAfter       = 3 * time.Second // after the time above
	keepaliveEvery    = 2 * time.Second
)

const (
	// datagramMax is the longest datagram that a client uses: an Ethernet frame.
	datagramMax = 1500
	// readErrorsMax is how many packets in a row may be unreadable before the stream ends.
	readErrorsMax = 1000
	// resendWindow is the number of packets that a publisher keeps for retransmission.
	resendWindow = 32
	// audioLevelURI is the header extension with the level of a packet (RFC 6464 §4).
	audioLevelURI = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"
)

var (
	opus         = webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2, SDPFmtpLine: "minptime=10;useinbandfec=1;usedtx=1", RTCPFeedback: []webrtc.RTCPFeedback{{Type: webrtc.TypeRTCPFBNACK}}}
	srtpProfiles = []dtls.SRTPProtectionProfile{dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80}
)

// mediaEngine knows Opus and the audio level extension only.
func mediaEngine() (*webrtc.MediaEngine, error) {
	m := &webrtc.MediaEngine{}
	if err := m.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: opus, PayloadType: 111}, webrtc.RTPCodecTypeAudio); err != nil {
		return nil, err
	}
	level := webrtc.RTPHeaderExtensionCapability{URI: audioLevelURI}
	if err := m.RegisterHeaderExtension(level, webrtc.RTPCodecTypeAudio); err != nil {
		return nil, err
	}
	return m, nil
}

// untilClosed calls read until its stream is closed. It skips unreadable packets, within bounds.
func untilClosed(read func() error) {
	for failed := 0; failed < readErrorsMax; failed++ {
		switch err := read(); {
		case err == nil:
			failed = -1
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrClosedPipe), errors.Is(err, net.ErrClosed):
			return
		}
	}
}
