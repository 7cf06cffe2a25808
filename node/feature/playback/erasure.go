package playback

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/wait"
	"rotunda/node/feature/playback/quality"
)

const (
	// purgeEvery is how often a node deletes the sessions that have expired or were erased.
	purgeEvery = 15 * time.Second
	// erasuresMax limits the rooms and users in one peer call.
	erasuresMax = 500
)

// erasure maps the digests of erased rooms, and of users who deleted their profiles, to the times of those events.
type erasure map[string]time.Time

// digest returns a short hash of an ID.
func digest(id string) string {
	sum := sha256.Sum256([]byte(id))
	return base64.RawURLEncoding.EncodeToString(sum[:9])
}

// purgeLoop deletes expired and erased sessions. An edge does not follow erasures, so every core node sends them to it.
func (s *service) purgeLoop(ctx context.Context) {
	var last erasure
	var current map[rotunda.NodeID]bool // the edges that have confirmed last
	for wait.Sleep(ctx, purgeEvery) {
		now := time.Now()
		all := s.erasures(now)
		s.erase(now, all)
		added := maps.Clone(all)
		maps.DeleteFunc(added, func(id string, at time.Time) bool { return last[id].Equal(at) })
		confirmed := s.sendErasure(ctx, added, func(id rotunda.NodeID) bool { return current[id] })
		maps.Copy(confirmed, s.sendErasure(ctx, all, func(id rotunda.NodeID) bool { return !current[id] }))
		last, current = all, confirmed
	}
}

// sendErasure sends an erasure to the running edges that match, and returns those that have confirmed all of it.
func (s *service) sendErasure(ctx context.Context, e erasure, matches func(rotunda.NodeID) bool) (confirmed map[rotunda.NodeID]bool) {
	confirmed = map[rotunda.NodeID]bool{}
	for _, m := range s.host.Members.List() {
		if m.Edge && m.State.Up() && matches(m.ID) {
			confirmed[m.ID] = true
		}
	}
	for ids := range slices.Chunk(slices.Collect(maps.Keys(e)), erasuresMax) {
		part := erasure{}
		for _, id := range ids {
			part[id] = e[id]
		}
		responses, _ := s.ask(ctx, query{Erasure: part}, func(m rotunda.Member) bool { return confirmed[m.ID] })
		maps.DeleteFunc(confirmed, func(id rotunda.NodeID, _ bool) bool {
			_, responded := responses[id]
			return !responded
		})
	}
	return confirmed
}

// erasures returns the erasures that may concern a stored session.
func (s *service) erasures(now time.Time) erasure {
	e := erasure{}
	if s.host.Edge {
		return e
	}
	since := now.Add(-quality.Keep)
	for id, at := range s.host.People.Erased() {
		if at.After(since) {
			e[digest(string(id))] = at
		}
	}
	for u := range s.host.People.Removed(since) {
		if at, _ := s.host.People.Forgotten(u); at.After(since) {
			e[digest(string(u))] = at
		}
	}
	return e
}

// erase deletes the sessions and totals that e names, and those that have expired.
func (s *service) erase(now time.Time, e erasure) {
	names := func(id string, began time.Time) bool {
		return len(e) > 0 && began.Before(e[digest(id)])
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
