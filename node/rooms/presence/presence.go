// Package presence sums up who is in a room and what they show, for rooms of any size: every node says what it has itself,
// the nodes on the way to the room's home add up what they are told, and everybody gets the one sum.
//
// The invariant: a sum is as large as a part. Merging is the same in any order and grouping (for counts below CountMax), so
// the sum does not depend on the shape of the tree. A sample of people is those with the smallest hash of their id, so
// merging samples samples the union.
//
// A summary is encoded with package fields. A node skips unknown fields, because it cannot know how to merge them.
//
//	number  field
//	1       always 1, so that the summary of an empty room is not empty
//	2 to 5  listeners, joined, waiting, questions
//	6       each reaction: emoji (1), count (2)
//	7       each named count: name (1), count (2)
//	8       each poor uplink: SSRC
//	9       each reactor: user (1), emoji (2)
//	10      each user of the roster, in the order of their hashes: ID (1), name (2), avatar (3), duplicates (4)
//	11, 12  each speaker who has sent a blast, and each who is too loud: SSRC
//	13, 14  listeners in line, and the changes to the counters of waits
//	15      listeners who hear HLS segments
//
// All functions are pure and may be called concurrently.
package presence

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"unicode/utf8"

	"rotunda"
	"rotunda/internal/rendezvous"
)

// Limits.
const (
	SizeMax        = 1152    // bytes of an encoded summary; the last entries are omitted if they do not fit
	RosterMax      = 24      // users in a sample
	KindsMax       = 16      // different reactions, and different named counts
	PoorUplinksMax = 32      // speakers with a poor connection
	LimitedMax     = 16      // speakers who are too loud
	ReactorsMax    = 3       // users who are named for their reactions
	CountMax       = 1 << 30 // anything counted
	kindMax        = 32      // bytes of an emoji or of a count's name
	textMax        = 128     // bytes of a name or an avatar
)

// Summary is a room, or a part of it, at one moment. Each list has its own limit, so none can displace another.
type Summary struct {
	Listeners   int            `json:"listeners"` // people who listen
	Joined      int            `json:"joined"`    // current listeners and speakers who arrived after the last refresh
	Waiting     int            `json:"waiting"`   // users who wait for a scheduled room; they do not count towards its peak
	Questions   int            `json:"questions"` // unanswered questions
	InLine      int            `json:"inLine"`    // listeners who wait for a place on a full node
	HLS         int            `json:"hls"`       // those of Listeners who hear HLS segments
	WaitChanges int            `json:"-"`         // grows whenever a node adds to its Waits
	Reactions   map[string]int `json:"reactions"` // of the last seconds, by emoji; nil: none
	Counts      map[string]int `json:"-"`         // the features' named counts, which no client receives
	PoorUplinks []rotunda.SSRC `json:"poorUplinks"`
	Limited     []rotunda.SSRC `json:"limited"` // speakers who have sent a blast
	Loud        []rotunda.SSRC `json:"loud"`    // speakers who should lower their volume
	Reactors    []Reactor      `json:"-"`       // see ReactedBy
	Roster      []Person       `json:"roster"`  // a sample of the users in Listeners, in no meaningful order
}

// Reactor is a user's recent reaction.
type Reactor struct {
	User  rotunda.UserID
	Emoji string
}

// ReactedBy returns the sorted users who have sent each emoji. It is empty if more than ReactorsMax users have reacted.
func (s Summary) ReactedBy() map[string][]rotunda.UserID {
	by, users := map[string][]rotunda.UserID{}, map[rotunda.UserID]bool{}
	for _, r := range BoundReactors(s.Reactors) {
		by[r.Emoji], users[r.User] = append(by[r.Emoji], r.User), true
	}
	if len(users) > ReactorsMax {
		clear(by)
	}
	return by
}

// BoundReactors returns the distinct reactions of the first ReactorsMax users by ID, and one of the next user to show that there are more.
func BoundReactors(all []Reactor) (kept []Reactor) {
	users, kinds := 0, 0
	for _, r := range slices.Compact(slices.SortedFunc(slices.Values(all), compareReactors)) {
		if users > ReactorsMax {
			break
		}
		if len(kept) == 0 || kept[len(kept)-1].User != r.User {
			users, kinds = users+1, 0
		}
		if kinds++; kinds <= KindsMax {
			kept = append(kept, r)
		}
	}
	return kept
}

func compareReactors(a, b Reactor) int {
	return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Emoji, b.Emoji))
}

// Person is a listener in the sample.
type Person struct {
	User   rotunda.UserID `json:"user"`
	Name   string         `json:"name"`
	Avatar string         `json:"avatar,omitempty"` // path of the picture
	// Duplicates is how many further nodes have counted the user, for example during a move.
	Duplicates int `json:"-"`
}

// DistinctListeners returns Listeners with each user of the sample counted once.
func (s Summary) DistinctListeners() int {
	n := s.Listeners
	for _, p := range s.Roster {
		n -= p.Duplicates
	}
	return max(n, min(s.Listeners, len(s.Roster))) // the sample of a 0.9.0 node also has users that it does not count
}

// Merge adds up the parts.
func Merge(parts ...Summary) Summary {
	var sum Summary
	people := map[rotunda.UserID]Person{}
	for _, p := range parts {
		sum.Listeners = add(sum.Listeners, p.Listeners)
		sum.HLS = add(sum.HLS, p.HLS)
		sum.Joined = add(sum.Joined, p.Joined)
		sum.Waiting = add(sum.Waiting, p.Waiting)
		sum.Questions = add(sum.Questions, p.Questions)
		sum.InLine, sum.WaitChanges = add(sum.InLine, p.InLine), add(sum.WaitChanges, p.WaitChanges)
		for kind, n := range p.Reactions {
			sum.Reactions = addTo(sum.Reactions, kind, n)
		}
		for name, n := range p.Counts {
			sum.Counts = addTo(sum.Counts, name, n)
		}
		sum.PoorUplinks = append(sum.PoorUplinks, p.PoorUplinks...)
		sum.Limited = append(sum.Limited, p.Limited...)
		sum.Loud = append(sum.Loud, p.Loud...)
		sum.Reactors = append(sum.Reactors, p.Reactors...)
		for _, one := range p.Roster {
			if known, ok := people[one.User]; ok {
				duplicates := add(known.Duplicates+1, one.Duplicates)
				one = slices.MinFunc([]Person{known, one}, compare)
				one.Duplicates = duplicates
			}
			people[one.User] = one
		}
	}
	sum.Reactions, sum.Counts, sum.Reactors = bounded(sum.Reactions), bounded(sum.Counts), BoundReactors(sum.Reactors)
	sum.PoorUplinks, sum.Limited = firstSpeakers(sum.PoorUplinks, PoorUplinksMax), firstSpeakers(sum.Limited, LimitedMax)
	sum.Loud = firstSpeakers(sum.Loud, LimitedMax)
	sum.Roster = Sample(slices.Collect(maps.Values(people)))
	return sum
}

// firstSpeakers sorts speakers in place, and returns the first n distinct ones.
func firstSpeakers(speakers []rotunda.SSRC, n int) []rotunda.SSRC {
	slices.Sort(speakers)
	speakers = slices.Compact(speakers)
	return speakers[:min(len(speakers), n)]
}

func add(a, b int) int { return min(max(a, 0)+max(b, 0), CountMax) }

// addTo adds n to a count, and returns the map. It ignores an invalid name.
func addTo(counts map[string]int, name string, n int) map[string]int {
	if n <= 0 || !validKind(name) {
		return counts
	}
	if counts == nil {
		counts = map[string]int{}
	}
	counts[name] = add(counts[name], n)
	return counts
}

func validKind(s string) bool { return s != "" && len(s) <= kindMax && utf8.ValidString(s) }

// bounded keeps the counts that come first by text.
func bounded(reactions map[string]int) map[string]int {
	for len(reactions) > KindsMax {
		delete(reactions, slices.Max(slices.Collect(maps.Keys(reactions))))
	}
	return reactions
}

// Sample is up to RosterMax of the people, who must be different: always the same ones of the same people.
func Sample(people []Person) []Person {
	people = slices.Clone(people)
	slices.SortFunc(people, compare)
	return slices.Clip(people[:min(len(people), RosterMax)])
}

// Sampler selects the same users as Sample, one at a time. The zero value is ready for use.
type Sampler struct {
	People []Person
	last   uint64 // the hash of the last of People
}

// Wants reports whether u could be in the sample. It lets the caller skip the work for most users of a large room.
func (s *Sampler) Wants(u rotunda.UserID) bool { return len(s.People) < RosterMax || hash(u) <= s.last }

// Add offers a user for the sample. It ignores a user who is in it already.
func (s *Sampler) Add(p Person) {
	if slices.ContainsFunc(s.People, func(o Person) bool { return o.User == p.User }) {
		return
	}
	i, _ := slices.BinarySearchFunc(s.People, p, compare)
	s.People = slices.Insert(s.People, i, p)
	s.People = s.People[:min(len(s.People), RosterMax)]
	s.last = hash(s.People[len(s.People)-1].User)
}

func compare(a, b Person) int {
	return cmp.Or(cmp.Compare(hash(a.User), hash(b.User)), cmp.Compare(a.User, b.User), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Avatar, b.Avatar))
}

// hash defines the order of the roster in the wire format.
func hash(u rotunda.UserID) uint64 { return rendezvous.Hash(string(u)) }

// cut shortens a name to textMax octets, at a character.
func cut(s string) string { return cutTo(s, textMax) }

func cutTo(s string, lenMax int) string {
	if !utf8.ValidString(s) {
		return ""
	}
	for len(s) > lenMax {
		_, size := utf8.DecodeLastRuneInString(s)
		s = s[:len(s)-size]
	}
	return s
}

func appendText(b []byte, s string) []byte { return append(append(b, byte(len(s))), s...) }

// ErrMalformed is wrapped by Decode's errors.
var ErrMalformed = errors.New("malformed summary")

// parser takes one field after the other; after the first error it returns zero values.
type parser struct {
	b   []byte
	bad bool
}

func (p *parser) fail() { p.bad, p.b = true, nil }

func (p *parser) count(least uint64) int {
	v, n := binary.Uvarint(p.b)
	if n <= 0 || v > CountMax || v < least || n > 1 && p.b[n-1] == 0 { // not in its shortest form
		p.fail()
		return 0
	}
	p.b = p.b[n:]
	return int(v)
}

func (p *parser) number(most int) int {
	if len(p.b) == 0 || int(p.b[0]) > most {
		p.fail()
		return 0
	}
	n := int(p.b[0])
	p.b = p.b[1:]
	return n
}

func (p *parser) text(lenMax int) string {
	n := p.number(lenMax)
	if len(p.b) < n || !utf8.Valid(p.b[:n]) {
		p.fail()
		return ""
	}
	s := string(p.b[:n])
	p.b = p.b[n:]
	return s
}

// Distinct counts each user once, and each anonymous listener separately.
func Distinct(users []rotunda.UserID) int {
	n, seen := 0, map[rotunda.UserID]bool{}
	for _, u := range users {
		if u == "" || !seen[u] {
			n++
		}
		seen[u] = true
	}
	return n
}
