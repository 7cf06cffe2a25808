package playback

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"time"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/feature/playback/quality"
)

const (
	// purgeEvery is how often a node deletes the sessions that have expired or were erased.
	purgeEvery = 15 * time.Second
	// erasuresMax limits the rooms and users in one peer call. After more erasures than that in a day, edges delete all sessions.
	erasuresMax = 500
)

// erasure names the rooms that were erased and the users who deleted their profiles, by their digests.
type erasure struct {
	Digests map[string]time.Time `json:"digests,omitempty"` // sessions that began before the time are deleted
	All     bool                 `json:"all,omitempty"`
}

// digest returns a short hash of an ID.
func digest(id string) string {
	sum := sha256.Sum256([]byte(id))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

// purgeLoop deletes expired and erased sessions. An edge does not follow erasures, so every core node sends them to it, until it has confirmed them.
func (s *service) purgeLoop(ctx context.Context) {
	var last erasure
	confirmed := map[rotunda.NodeID]bool{}
	for wait.Sleep(ctx, purgeEvery) {
		now := time.Now()
		e := s.erasures(now)
		s.erase(now, e)
		for id, at := range e.Digests {
			if !last.Digests[id].Equal(at) {
				clear(confirmed)
			}
		}
		if last = e; len(e.Digests) == 0 {
			continue
		}
		if len(e.Digests) > erasuresMax {
			e = erasure{All: true}
		}
		responses, _ := s.ask(ctx, query{Erasure: &e}, func(m rotunda.Member) bool { return m.Edge && !confirmed[m.ID] })
		for id := range responses {
			confirmed[id] = true
		}
	}
}

// erasures returns the erasures that may concern a stored session.
func (s *service) erasures(now time.Time) erasure {
	e := erasure{Digests: map[string]time.Time{}}
	if s.host.Edge {
		return e
	}
	since := now.Add(-quality.Keep)
	for id, at := range s.host.People.Erased() {
		if at.After(since) {
			e.Digests[digest(string(id))] = at
		}
	}
	for u := range s.host.People.Removed(since) {
		if at, _ := s.host.People.Forgotten(u); at.After(since) {
			e.Digests[digest(string(u))] = at
		}
	}
	return e
}

// erase deletes the sessions and totals that e names, and those that have expired.
func (s *service) erase(now time.Time, e erasure) {
	names := func(id string, began time.Time) bool {
		return e.All || len(e.Digests) > 0 && began.Before(e.Digests[digest(id)])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions.Delete(func(entry *quality.Entry) bool {
		return now.Sub(entry.Stay.Until) > quality.Keep || names(string(entry.Room), time.Time{}) || names(string(entry.User), entry.Stay.From)
	})
	maps.DeleteFunc(s.totals, func(id rotunda.RoomID, t *roomTotal) bool {
		return now.Sub(t.updated) > quality.Keep || names(string(id), time.Time{})
	})
}
