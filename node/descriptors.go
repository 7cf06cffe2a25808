package node

import (
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"rotunda/node/config"
	"rotunda/node/internal/fdlimit"
)

// refusalsReportedFor is how long health checks mention a refused connection, and how often the log does.
const refusalsReportedFor = time.Minute

// reserveDescriptors makes a public listener refuse connections that would take the descriptors of the log and of recordings.
func (n *Node) reserveDescriptors(l net.Listener, http bool, secure *tls.Config) *fdlimit.Listener {
	return fdlimit.New(l.(*net.TCPListener), fdlimit.Config{Limit: fdlimit.Limit(), HTTP: http, TLS: secure, Refused: n.noteRefusal})
}

func (n *Node) noteRefusal() {
	now := time.Now()
	if last := n.lastRefusal.Swap(&now); last == nil || now.Sub(*last) > refusalsReportedFor {
		n.logger.Warn(n.descriptorWarning())
	}
}

// descriptorWarning returns "" unless a connection was refused recently.
func (n *Node) descriptorWarning() string {
	if last := n.lastRefusal.Load(); last == nil || time.Since(*last) > refusalsReportedFor {
		return ""
	}
	return fmt.Sprintf("new connections were refused because the limit of %d open files is nearly reached: %s", fdlimit.Limit(), raiseLimit)
}

const raiseLimit = "raise it with LimitNOFILE (systemd), --ulimit nofile (Docker) or ulimit -Hn"

// limitEnough is the limit of open files from which CheckDescriptors does not complain, since few nodes reach the default limits.
const limitEnough = 16384

// CheckDescriptors returns an error if the limit of open files is low and admits fewer connections than the configuration does.
func CheckDescriptors(cfg config.Config) error { return checkDescriptors(cfg, fdlimit.Limit()) }

func checkDescriptors(cfg config.Config, limit int) error {
	wanted := cfg.Limits.Streams + cfg.Limits.Players
	if admitted := fdlimit.Admitted(limit); limit > 0 && limit < limitEnough && admitted < wanted {
		return fmt.Errorf("the limit of %d open files admits fewer than %d connections, and limits.streams and limits.players allow %d: %s", limit, admitted, wanted, raiseLimit)
	}
	return nil
}
