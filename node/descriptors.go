package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"rotunda/node/config"
	"rotunda/node/internal/fdlimit"
)

// refusalsReportedFor is how long health checks report a refused connection. A refusal is logged only if there was none
// in this period.
const refusalsReportedFor = time.Minute

// reserveDescriptors wraps a public listener so that it refuses connections when file descriptors run low. The
// remaining descriptors are reserved for the control log and recordings.
func (n *Node) reserveDescriptors(l net.Listener, http bool, secure *tls.Config) *fdlimit.Listener {
	return fdlimit.New(l, fdlimit.Config{Limit: fdlimit.Limit(), HTTP: http, TLS: secure, Refused: n.noteRefusal})
}

func (n *Node) noteRefusal() {
	now := time.Now()
	if last := n.sockets.lastRefusal.Swap(&now); last == nil || now.Sub(*last) > refusalsReportedFor {
		n.logger.Warn(n.descriptorWarning())
	}
}

// descriptorWarning returns a warning if a connection was recently refused for lack of file descriptors, or "".
func (n *Node) descriptorWarning() string {
	if last := n.sockets.lastRefusal.Load(); last == nil || time.Since(*last) > refusalsReportedFor {
		return ""
	}
	return fmt.Sprintf("new connections were refused because the limit of %d open files is nearly reached: %s", fdlimit.Limit(), raiseLimitHint)
}

const raiseLimitHint = "raise it with LimitNOFILE (systemd), --ulimit nofile (Docker) or ulimit -Hn"

// sufficientFileLimit is the open file limit at which CheckDescriptors stops warning. Few nodes reach the default
// connection limits.
const sufficientFileLimit = 16384

// CheckDescriptors returns an error if the open file limit is low and allows fewer connections than the configuration
// does.
func CheckDescriptors(cfg config.Config) error { return checkDescriptors(cfg, fdlimit.Limit()) }

func checkDescriptors(cfg config.Config, limit int) error {
	wanted := cfg.Limits.Streams + cfg.Limits.Players
	if admitted := fdlimit.Admitted(limit); limit > 0 && limit < sufficientFileLimit && admitted < wanted {
		return fmt.Errorf("the limit of %d open files allows fewer than %d connections, but limits.streams and limits.players allow %d: %s", limit, admitted, wanted, raiseLimitHint)
	}
	return nil
}
