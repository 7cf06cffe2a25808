package room

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"rotunda"
)

// Bounds of the key in a link for speakers, in characters. The shortest has the 120 bits that nobody guesses.
const (
	LinkKeyMin = 20
	LinkKeyMax = 64
)

// ByLink is the note of an invitation or an approval that somebody got by the link for speakers: its maker did not act.
const ByLink = "link"

// SpeakerLink is the room's link for speakers: whoever has its key is invited by whoever made it. There is at most one, and
// a new one takes the old one's place. The room remembers no key, only what proves one.
type SpeakerLink struct {
	By    rotunda.UserID // empty: a manager
	At    time.Time
	Proof string // empty: there is none
}

// OpenLink makes Key that of the link for speakers.
type OpenLink struct{ Key string }

// CloseLink makes the link for speakers worthless. Those who came by it keep what they have.
type CloseLink struct{}

// TakeLink invites the actor, who has the key. They come on stage when they accept, as with any invitation.
type TakeLink struct{ Key string }

func (OpenLink) Name() string  { return "link_open" }
func (CloseLink) Name() string { return "link_close" }
func (TakeLink) Name() string  { return "link_take" }

func (OpenLink) subject(*State, Actor) rotunda.UserID     { return "" }
func (CloseLink) subject(*State, Actor) rotunda.UserID    { return "" }
func (TakeLink) subject(_ *State, a Actor) rotunda.UserID { return a.User }

// proof is what the log keeps of a key: whoever reads the log cannot use the link.
func proof(key string) string {
	sum := sha256.Sum256([]byte(key))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

func (c OpenLink) decide(d *draft) error {
	if len(c.Key) < LinkKeyMin || len(c.Key) > LinkKeyMax {
		return fmt.Errorf("key: %w: must be %d to %d characters long", ErrInvalid, LinkKeyMin, LinkKeyMax)
	}
	if p := proof(c.Key); d.Link.Proof != p {
		d.emit(EventLinkOpened{Proof: p})
	}
	return nil
}

func (CloseLink) decide(d *draft) error {
	if d.Link.Proof != "" {
		d.emit(EventLinkClosed{})
	}
	return nil
}

func (c TakeLink) decide(d *draft) error {
	u, maker := d.actor.User, d.Link.By
	switch {
	case d.Role(u).OnStage():
		return nil
	case d.actor.Role == rotunda.Listener:
		return fmt.Errorf("the token is limited to the role listener: %w", ErrForbidden)
	case !sameHash(KeyProof(c.Key), d.Link.Proof):
		return fmt.Errorf("the speaker link is wrong or was revoked; ask a host for a new one: %w", ErrForbidden)
	case d.Raided():
		return fmt.Errorf("the speaker link is suspended during a raid: %w", ErrForbidden)
	case d.lapsed(maker):
		return fmt.Errorf("the link's creator is no longer allowed to invite speakers: %w", ErrForbidden)
	}
	by := d.actor
	d.actor = Actor{User: maker}
	defer func() { d.actor = by }()
	return d.invite(u, ByLink)
}

func init() {
	declare[EventLinkOpened]("link_opened", public|recorded)
	declare[EventLinkClosed]("link_closed", public|urgent|recorded)
}

// EventLinkOpened creates or replaces the speaker link.
type EventLinkOpened struct {
	Proof string `json:"note,omitempty"`
}

func (e EventLinkOpened) apply(s *State, h Header) {
	s.replaceLink(h, SpeakerLink{h.By, h.At, e.Proof}, "")
}

// EventLinkClosed revokes the speaker link. A node gives the reason RoleEnded or ReasonBan.
type EventLinkClosed struct{ cause }

func (e EventLinkClosed) apply(s *State, h Header) { s.replaceLink(h, SpeakerLink{}, e.Reason) }

func (s *State) replaceLink(h Header, next SpeakerLink, reason string) {
	s.trackIssue(h, SpeakerLinkKey, next.Proof, reason)
	if !slices.Contains(s.Admission.links(), s.Link.Proof) { // a retired link keeps its entrants
		s.dropEntrants(s.Link.Proof)
	}
	s.Link = next
}
