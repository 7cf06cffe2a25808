package rtc

import (
	"strings"
	"time"

	"github.com/pion/webrtc/v4"
)

// udpHeadStart delays the first connection attempt over TCP. pion nominates the first candidate pair that succeeds.
// Without the delay it would sometimes choose TCP, which performs worse under packet loss.
const udpHeadStart = 500 * time.Millisecond

// splitTCP returns a session description without its TCP candidates, and those candidates.
func splitTCP(description string) (rest string, tcp []string) {
	var b strings.Builder
	for line := range strings.Lines(description) {
		if f := strings.Fields(line); strings.HasPrefix(line, "a=candidate:") && len(f) > 2 && strings.EqualFold(f[2], "tcp") {
			tcp = append(tcp, strings.TrimSpace(strings.TrimPrefix(line, "a=")))
			continue
		}
		b.WriteString(line)
	}
	return b.String(), tcp
}

// tryTCP adds the server's ICE-TCP candidates (RFC 6544), unless ICE has already connected.
func (c *client) tryTCP(candidates []string) {
	if c.pc.ICEConnectionState() == webrtc.ICEConnectionStateConnected {
		return
	}
	for _, candidate := range candidates {
		if err := c.pc.AddICECandidate(webrtc.ICECandidateInit{Candidate: candidate}); err != nil {
			c.cfg.Logger.Debug("TCP candidate refused", "error", err)
		}
	}
}
