package etcd

import (
	"context"
	"fmt"
	"slices"

	"rotunda/internal/textfile"
	"rotunda/internal/wait"
)

// etcd reads its certificate for each connection, but its CAs only once. New CAs therefore need a new session.

// authorities returns the content of the CA file, or "" if there is none or it is unreadable.
func (t TLS) authorities() string {
	text, _ := textfile.Read(t.CA) // opening a session reports the error
	return string(text)
}

// stale reports whether the session uses other CAs than those in the file.
func (s *session) stale(files TLS) bool { return s.trusted != "" && s.trusted != files.authorities() }

// TrustStale reports whether the log has yet to apply the current content of the CA file.
func (l *Log) TrustStale() bool {
	return l.session.Load().stale(l.config.Load().TLS) || l.reloading.Load()
}

// ReloadTrust applies a changed CA file. It restarts the embedded etcd or the client, which closes all connections, and waits until
// the log responds again. Watches continue. If ctx ends first, the restart continues in the background.
//
// Reload one member at a time. With fewer than three members, the log is unavailable during the restart.
func (l *Log) ReloadTrust(ctx context.Context) error {
	if !l.TrustStale() {
		return nil
	}
	if _, err := l.config.Load().TLS.clientConfig(); err != nil {
		return err
	}
	if problem := l.StorageProblem(); problem != "" && l.server() != nil {
		return fmt.Errorf("cannot restart the control log: %s", problem)
	}
	l.reloading.Store(true)
	wait.Notify(l.wake)
	for {
		if !l.reloading.Load() {
			if s := l.session.Load(); s.server == nil || s.wasReady() {
				_, _, err := l.look(ctx, span{from: idKey})
				return err
			}
		}
		if err := l.pause(ctx, retryWait); err != nil {
			return fmt.Errorf("the control log is not ready after reloading its CAs: %w", err)
		}
	}
}

// dropStaleSession ends the session if it uses outdated CAs. A member is restarted by checkClient.
func (m *monitor) dropStaleSession() {
	s := m.log.session.Load()
	if !s.stale(m.cfg.TLS) || s.ended.Load() {
		return
	}
	m.log.logger.Info("control log: reconnecting, because the trusted CAs have changed")
	if s.server != nil {
		m.resume = true
		s.chooseTrustedLeader(m.cfg)
	}
	m.log.becomeClient()
}

// chooseTrustedLeader makes sure that another member leads, and one that this node can connect to with its current files. A member that
// has missed the rotation could otherwise keep leading over its old connections, and this node could not follow it after the restart.
func (s *session) chooseTrustedLeader(cfg Config) {
	own := s.server.Server
	voters := slices.DeleteFunc(own.Cluster().Members(), isLearner)
	if leader := own.Cluster().Member(own.Leader()); leader != nil {
		voters = slices.Insert(voters, 0, leader)
	}
	for _, m := range voters {
		if m.ID == own.MemberID() {
			continue
		}
		if _, err := cfg.membersAt(cfg.RoundTrip.Timeout(joinTimeout), m.PeerURLs...); err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), cfg.RoundTrip.Timeout(leaderAttemptTimeout))
		leads := own.Leader() == m.ID || own.MoveLeader(ctx, own.Lead(), uint64(m.ID)) == nil
		if cancel(); leads {
			return
		}
	}
}
