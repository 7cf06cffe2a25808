package media

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"rotunda/node/media/stun"
)

const (
	// provedMax is how many addresses of a session are known at once: one or two for each of its networks.
	provedMax = 4
	// checksLen is how many checks are remembered, which covers ten seconds or more.
	checksLen = 12
	// strayAfter is how long the address in use may be silent before another proven address replaces it: a NAT may have given
	// the client another port. Clients check the pair in use every 2.5 s or more often.
	strayAfter = 4 * time.Second
)

// checks remembers the checks that arrived, so that an eavesdropper cannot replay one from their own address.
type checks struct {
	seen [checksLen]struct {
		id   stun.TransactionID
		from uint64
	}
	next    int
	current time.Time // when the address in use was last heard
}

// take records a check. It reports whether the check is new or repeated from the same address, as clients do without an
// answer.
func (c *checks) take(id stun.TransactionID, from origin) bool {
	where := hashOf(from.at)
	for i := range c.seen {
		if c.seen[i].id == id {
			return c.seen[i].from == where
		}
	}
	c.seen[c.next].id, c.seen[c.next].from = id, where
	c.next = (c.next + 1) % checksLen
	return true
}

// hashOf is FNV-1a of an address.
func hashOf(a netip.AddrPort) uint64 {
	h := uint64(14695981039346656037)
	ip := a.Addr().As16()
	for _, b := range ip {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return (h ^ uint64(a.Port())) * 1099511628211
}

// checked handles a STUN message. ours is false if it belongs to no session here. Only authentic checks are answered.
func (s *Server) checked(now time.Time, b []byte, from origin) (ours bool) {
	r, ok := stun.Parse(b)
	if !ok {
		return false
	}
	fragment, _, _ := bytes.Cut(r.Username, []byte(":"))
	s.mu.RLock()
	n := s.byFragment[string(fragment)]
	var password string
	renewed := false
	if n != nil {
		password = n.password
		if n.fragment != string(fragment) {
			password = n.former.password
		} else {
			renewed = n.former.fragment != ""
		}
	}
	s.mu.RUnlock()
	if n == nil {
		return string(fragment) == PortCheckUser && s.answerPortCheck(r, from)
	}
	if !r.Authentic(password) {
		return true
	}
	to := n.to.Load()
	n.mu.Lock()
	fresh := n.checks.take(r.ID, from)
	stray := now.Sub(n.checks.current) > strayAfter
	if fresh && (to == nil || to.is(from)) {
		n.checks.current = now
	}
	n.mu.Unlock()
	if !fresh {
		return true
	}
	if renewed {
		s.restarted(n)
	}
	n.markHeard(now)
	if to == nil || !to.is(from) {
		if !s.prove(n, from) {
			return true
		}
		if to == nil || r.UseCandidate || stray {
			n.mu.Lock()
			n.checks.current = now
			n.mu.Unlock()
			n.to.Store(s.peer(from))
		}
		if to == nil {
			n.proved()
		}
	}
	var answer [96]byte
	s.reply(from, stun.AppendSuccess(answer[:0], r.ID, from.mapped(), password)) // a lost answer is asked for again
	return true
}

// prove records that a session has proved an address or a connection. It returns false if the session has ended.
func (s *Server) prove(n *Session, by origin) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, ok := s.sessions[n]; !ok {
		return false
	}
	if by.stream != nil {
		by.stream.session = n
		return true
	}
	from := by.at
	if s.byAddress[from] == n {
		return true
	}
	if len(n.addresses) >= provedMax {
		oldest := 0
		if to := n.to.Load(); to != nil && to.stream == nil && n.addresses[0] == to.at {
			oldest = 1
		}
		if s.byAddress[n.addresses[oldest]] == n {
			delete(s.byAddress, n.addresses[oldest])
		}
		n.addresses = slices.Delete(n.addresses, oldest, oldest+1)
	}
	n.addresses = append(n.addresses, from)
	s.byAddress[from] = n // the last to prove an address owns it: NATs reuse them
	return true
}

// restarted forgets the credentials from before a restart of ICE: the new ones are in use.
func (s *Server) restarted(n *Session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.former.fragment != "" {
		delete(s.byFragment, n.former.fragment)
		n.former = credentials{}
	}
}

// Restart gives the session new ICE credentials (RFC 8445 §9). The old ones hold until the new ones are used. fragment (RFC
// 8840 §9) tells them to the client. ok is false if the session has ended.
func (n *Session) Restart() (fragment string, ok bool) {
	s := n.server
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, alive := s.sessions[n]; !alive {
		return "", false
	}
	if n.former.fragment == "" {
		n.former = n.credentials
	} else { // another restart before the new ones were used
		delete(s.byFragment, n.fragment)
	}
	n.credentials = newCredentials()
	s.byFragment[n.fragment] = n
	return n.describeICE(), true
}

// PortCheckUser is the user name of a STUN request that only tests whether the media port is reachable.
const PortCheckUser = "port-check"

// PortCheckPassword returns the password of PortCheckUser. It is random for each Server.
func (s *Server) PortCheckPassword() string { return s.portCheckPassword }

func (s *Server) answerPortCheck(r stun.Request, from origin) (authentic bool) {
	if authentic = r.Authentic(s.portCheckPassword); authentic {
		s.reply(from, stun.AppendSuccess(nil, r.ID, from.mapped(), s.portCheckPassword))
	}
	return authentic
}
