package rtc

import (
	"fmt"
	"strings"
	"time"

	"github.com/pion/webrtc/v4"
)

// pion's agent checks every 200 ms whether a path was answered, and then nominates it (RFC 8445 §8.1.1). An ICE-lite server
// sends no checks that would make it look sooner. But the agent also looks when it learns a new candidate. So we give it the
// server's address again under another name: after hurryFirst, twice that, and so on. Each costs one or two more checks to an
// address that is checked anyway.
const (
	hurryFirst = 10 * time.Millisecond
	hurries    = 5
)

// hurry makes the agent look. n counts the calls from 0.
func (c *client) hurry(answer string, n int) {
	again, ok := renamed(answer, n)
	if !ok {
		return // the answer has no address to check
	}
	if err := c.pc.AddICECandidate(webrtc.ICECandidateInit{Candidate: again}); err != nil {
		c.cfg.Logger.Debug("cannot add a duplicate of the server's candidate", "error", err)
	}
}

// renamed returns a description's first candidate under the n-th name: as an address that some server has seen (RFC 8839
// §5.1), with the lowest priority.
func renamed(description string, n int) (candidate string, ok bool) {
	_, rest, ok := strings.Cut(description, "a=candidate:")
	f := strings.Fields(rest)
	if !ok || len(f) < 6 {
		return "", false
	}
	return fmt.Sprintf("candidate:again%d %s %s 1 %s %s typ srflx raddr 0.0.0.0 rport %d", n, f[1], f[2], f[4], f[5], n), true
}
