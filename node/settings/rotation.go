package settings

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"rotunda/node/config"
	"rotunda/node/identity"
)

// Kind names one of the mesh's keys.
type Kind string

// The kinds of keys.
const (
	Token  Kind = "token"
	Gossip Kind = "gossip"
	CA     Kind = "ca"
)

// Kinds lists all kinds.
var Kinds = []Kind{CA, Gossip, Token}

// TokenGrace limits the validity of tokens from a replaced key. A guest's additional device is signed out unless it is used within that time.
const TokenGrace = 90 * 24 * time.Hour

// Key holds the text of a key's files.
type Key struct {
	Private []byte    `json:"private,omitempty"`
	Public  []byte    `json:"public,omitempty"` // the public key of a token key, or the certificate of a CA
	Until   time.Time `json:"until,omitzero"`   // of a retired token key
}

// Step is the progress of a rotation. The next step may begin when all running nodes have applied this one.
type Step int

// The steps of a rotation.
const (
	Begun    Step = iota
	Accepted      // nodes accept the new key too
	Used          // nodes use the new key
	Dropped       // nodes no longer accept the old key
)

// Rotation is an unfinished replacement of keys.
type Rotation struct {
	Began       uint64 `json:"began"` // a version
	Kinds       []Kind `json:"kinds"`
	Step        Step   `json:"step"`
	Compromised bool   `json:"compromised,omitempty"`
}

// Closed reports whether a certificate proves nothing, because the CA's key may be stolen. r may be nil.
func (r *Rotation) Closed() bool { return r != nil && r.Compromised && slices.Contains(r.Kinds, CA) }

// String returns the arguments of `rotunda rotate` that resume r.
func (r *Rotation) String() string { return strings.Trim(fmt.Sprint(r.Kinds), "[]") }

// rotate begins a rotation, unless the unfinished one covers it.
func (s *State) rotate(kinds []Kind, compromised bool) (Change, error) {
	switch r := s.Rotation; {
	case len(kinds) == 0 || !subset(kinds, Kinds):
		return Change{}, refusef("the keys are token, gossip and ca")
	case r != nil && subset(kinds, r.Kinds) && (r.Compromised || !compromised):
		return Change{}, nil
	case slices.Contains(kinds, CA) && len(s.Retired[CA]) >= identity.RegionKeysMax/2: // the rest is reserved for emergencies
		return Change{}, refusef("the CA has already been replaced %d times", len(s.Retired[CA]))
	}
	s.restartRotation(kinds, compromised)
	return Change{What: "begin to rotate " + s.Rotation.String()}, nil
}

func subset(some, all []Kind) bool {
	return !slices.ContainsFunc(some, func(k Kind) bool { return !slices.Contains(all, k) })
}

// restartRotation begins a rotation that includes the unfinished one. It also replaces the keys which that one has created.
func (s *State) restartRotation(kinds []Kind, compromised bool) {
	if r := s.Rotation; r != nil {
		kinds, compromised = slices.Concat(kinds, r.Kinds), compromised || r.Compromised
	}
	s.Rotation = &Rotation{Began: s.Version, Kinds: slices.Compact(slices.Sorted(slices.Values(kinds))), Compromised: compromised}
}

// advance takes the step after from. It does nothing if another command has done so.
func (s *State) advance(from Rotation, create func(Kind) (Key, error)) (Change, error) {
	r := s.Rotation
	if r == nil || r.Began != from.Began || r.Step != from.Step {
		return Change{}, nil
	}
	if r.Step >= Dropped {
		s.Rotation = nil
		return Change{What: "finish rotating " + r.String()}, nil
	}
	r.Step++
	for _, kind := range r.Kinds {
		switch keys := s.Keys[kind]; r.Step {
		case Accepted:
			k, err := create(kind)
			if err != nil {
				return Change{}, err
			}
			s.Keys[kind] = append(keys, k)
		case Used:
			s.Keys[kind] = slices.Concat(last(keys, 1), keys[:len(keys)-1])
		default:
			s.Keys[kind] = keys[:1]
			s.retire(kind, keys[1:], r.Compromised)
		}
	}
	return Change{What: fmt.Sprintf("rotate %s, step %d of %d", r, r.Step, Dropped)}, nil
}

// retire keeps what is still needed of replaced keys. The keys of existing restricted rooms derive from a former CA's.
func (s *State) retire(kind Kind, keys []Key, compromised bool) {
	if s.Retired == nil {
		s.Retired = map[Kind][]Key{}
	}
	all := slices.Concat(keys, s.Retired[kind])
	switch {
	case kind == CA:
		s.Retired[CA] = all[:min(len(all), identity.RegionKeysMax*3/4)]
	case kind == Token && compromised:
		delete(s.Retired, Token)
		c, _ := s.Values.Config() // only tokens.verify matters
		c.Tokens.Verify = slices.DeleteFunc(c.Tokens.Verify, func(name string) bool {
			return slices.ContainsFunc(all, func(k Key) bool { return bytes.Contains(withoutSpace(s.Files[name]), withoutSpace(k.Public)) })
		})
		s.Values = s.Values.With(config.Values{"tokens.verify": c.Values()["tokens.verify"]})
	case kind == Token:
		for i, k := range keys {
			all[i] = Key{Public: k.Public, Until: s.Time.Add(TokenGrace)}
		}
		s.Retired[Token] = slices.DeleteFunc(all, func(k Key) bool { return s.Time.After(k.Until) })
	}
}

// withoutSpace makes PEM texts comparable, whatever their line ends and encoding.
func withoutSpace(text []byte) []byte {
	return bytes.Join(bytes.FieldsFunc(text, func(r rune) bool { return r <= ' ' }), nil)
}

// exclude removes compromised nodes, and begins to replace the keys that they held.
func (s *State) exclude(nodes []Node) (c Change) {
	for _, n := range nodes {
		s.remove(n.ID)
		if find(s.Removed, func(r Node) bool { return r.ID == n.ID && r.Compromised }) != nil {
			continue
		}
		s.Removed = append(s.Removed, Node{ID: n.ID, Region: n.Region, Edge: n.Edge, Compromised: true})
		kinds := Kinds
		if n.Edge {
			kinds = []Kind{Gossip}
		}
		s.restartRotation(kinds, true)
		c.What = strings.TrimPrefix(c.What+", remove compromised node "+string(n.ID), ", ")
	}
	return c
}

func createKey(kind Kind, mesh string, now time.Time) (k Key, err error) {
	switch kind {
	case CA:
		k.Private, k.Public, err = identity.NewLastingAuthority(mesh, now)
	case Token:
		k.Private, k.Public, err = identity.NewSigningKey()
	default:
		k.Private = identity.NewGossipKey()
	}
	return k, err
}

func (k Key) authority() (*identity.Authority, error) {
	return identity.ParseAuthority(k.Public, k.Private)
}
