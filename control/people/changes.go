package people

import (
	"sync"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/internal/wait"
)

// changedMax is the number of users and tokens above which Changes stands for all.
const changedMax = 1000

// Changes says which tokens Store.Refused may have begun to refuse, or whose users have left a team.
type Changes struct {
	All  bool // any token may be affected
	Bans bool // a ban has begun or ended

	users  map[rotunda.UserID]bool
	tokens map[string]bool
}

// Affect reports whether a token must be checked again. A ban can affect any token, because it also voids the links that its user has made.
func (c Changes) Affect(t *token.Claims) bool {
	return c.All || c.Bans || c.users[t.User] || c.tokens[t.ID]
}

// pendingChanges collects Changes for one consumer. It is safe for concurrent use.
type pendingChanges struct {
	ready chan struct{} // capacity 1; never closed

	mu      sync.Mutex // guards changes; innermost
	changes Changes
}

// addAll records that any token may be refused now.
func (p *pendingChanges) addAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changes.All = true
	wait.Notify(p.ready)
}

// add records the effect of a fact.
func (p *pendingChanges) add(f Fact) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &p.changes
	if c.Bans = c.Bans || f.Type == FactBanned || f.Type == FactUnbanned; !restrictsTokens(f.Type) && !endsMembership(f) {
		return
	}
	if c.users == nil {
		c.users, c.tokens = map[rotunda.UserID]bool{}, map[string]bool{}
	}
	switch {
	case len(c.users)+len(c.tokens) >= changedMax, f.User.IsShow():
		c.All = true
	case f.Type == FactRevoked:
		c.tokens[f.Token] = true
	default:
		c.users[f.User] = true
	}
	wait.Notify(p.ready)
}

func endsMembership(f Fact) bool {
	return f.Type == FactMember && f.Member.Role == "" || f.Type == FactForgotten && f.User.IsShow()
}

func restrictsTokens(t FactType) bool {
	return t == FactRevoked || t == FactSignedOut || t == FactBanned
}

// Changed has a token when Refused may refuse a token that it has accepted before. Its one consumer then calls TakeChanges, and checks the
// open sessions.
func (s *Store) Changed() <-chan struct{} { return s.changed.ready }

// TakeChanges returns the changes since its last call.
func (s *Store) TakeChanges() (c Changes) {
	s.changed.mu.Lock()
	defer s.changed.mu.Unlock()
	c, s.changed.changes = s.changed.changes, Changes{}
	return c
}
