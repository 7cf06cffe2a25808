// Package people stores the users' profiles, and the bans, revocations and deletions that decide whether a token is accepted.
// Packages avatar and report store their pictures and reports.
//
// Profiles and sign-outs are rows of a table, which nodes read on demand and cache. Bans, revocations, deletions and recent sign-outs
// are one stream of the control log (Chain), from which every node builds the same State, so a recent token is checked without a read
// of the log. While the log is unavailable, nodes keep refusing the tokens that they refused before, and broadcast new bans and revocations.
//
// Invariant: an acknowledged write is visible on its node, and is either in the log or an offline decision that will be
// appended. A Store that has never read the stream refuses every token. A Store is safe for concurrent use.
package people

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/logstate"
	"rotunda/control/sanitize"
)

var (
	// ErrInvalid: a text that is not allowed.
	ErrInvalid = errors.New("not valid")
	// ErrUnknown: there is no such ban.
	ErrUnknown = errors.New("unknown")
	// ErrFull: the mesh keeps no more of these, or this person has too many.
	ErrFull = errors.New("limit reached")
	// ErrUnavailable: the control log cannot be reached; nothing has happened. Try again later.
	ErrUnavailable = logstate.ErrUnavailable
	// ErrUnknownOutcome: the log did not answer; look before trying again.
	ErrUnknownOutcome = logstate.ErrUnknownOutcome
	// ErrRevoked: the token was good and was taken back.
	ErrRevoked = errors.New("token revoked")
	// ErrBanned: the operator has banned the token's user from the mesh.
	ErrBanned = errors.New("banned from the mesh")
)

// Chain names the stream of the control log, and its table, that hold the users' data.
const Chain rotunda.RoomID = "_people"

// Bounds, inclusive.
const (
	BioMax    = 280 // characters
	ReasonMax = 280 // characters of the reason for a ban

	emailMax    = 254 // bytes (RFC 5321 §4.5.3.1.3)
	revokedMax  = 100_000
	bannedMax   = 100_000
	signOutsMax = 100_000 // in the stream, each for guests and for accounts; operators can add as many again
)

// Profile is what a person says of themselves. All of it is public.
type Profile struct {
	Name   string         `json:"name,omitempty"`   // what others see, in place of the name in the token; may be empty
	Bio    string         `json:"bio,omitempty"`    // a line about oneself
	Avatar avatar.Hash    `json:"avatar,omitempty"` // empty: no picture
	Origin rotunda.NodeID `json:"origin,omitempty"` // the node that took the picture
	Hidden bool           `json:"hidden,omitempty"` // left out of rosters while listening
	Until  time.Time      `json:"until,omitzero"`   // a guest's: forgotten then

	PodcastEmail    string `json:"podcastEmail,omitempty"`    // published only in the user's podcast feed
	PodcastCategory string `json:"podcastCategory,omitempty"` // one of podcastCategories; empty: the default
	PodcastExplicit bool   `json:"podcastExplicit,omitempty"`
	PodcastRedirect string `json:"podcastRedirect,omitempty"` // the URL to which the feed has moved
	PodcastGUID     string `json:"podcastGuid,omitempty"`     // assigned once, by AssignPodcastGUID
	Kept            bool   `json:"kept,omitempty"`            // the guest has a recovery key, so the profile does not expire
}

func (p Profile) expired(now time.Time) bool { return !p.Until.IsZero() && p.Until.Before(now) }

func isGuest(u rotunda.UserID) bool { return strings.HasPrefix(string(u), token.GuestPrefix) }

// checked is p with its texts cleaned, or what is wrong with it.
func (p Profile) checked() (Profile, error) {
	if p.Avatar != "" && !p.Avatar.Valid() {
		return p, fmt.Errorf("avatar: %w", ErrInvalid)
	}
	said := p.Name
	if err := clean("name", &p.Name, sanitize.NameMax); err != nil {
		return p, err
	}
	if p.Name == "" && strings.TrimSpace(said) != "" {
		return p, fmt.Errorf("name: %w: %w", ErrInvalid, sanitize.ErrBlank)
	}
	if err := p.checkPodcast(); err != nil {
		return p, err
	}
	return p, clean("bio", &p.Bio, BioMax)
}

// Ban keeps a person out of the whole mesh.
type Ban struct {
	At     time.Time      `json:"at"`
	By     rotunda.UserID `json:"by"`
	Reason string         `json:"reason,omitempty"`
}

// BanError is ErrBanned with what the banned user may know.
type BanError struct {
	Reason  string
	Contact string // the operator's URL; may be empty
}

func (e *BanError) Error() string { return ErrBanned.Error() + ": " + e.Reason }
func (*BanError) Unwrap() error   { return ErrBanned }

// clean normalizes one line of user text, and checks its length.
func clean(field string, s *string, lenMax int) (err error) {
	*s, err = sanitize.Line(*s, lenMax)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", field, ErrInvalid, err)
	}
	return nil
}
