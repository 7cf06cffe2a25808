// Package people stores the data about users that belongs to no room: profiles, reports, bans, revocations and
// deletions.
//
// Profiles, reports and sign-outs are rows of a table, which nodes read on demand and cache. Package avatar stores the
// pictures that profiles name. Bans, revocations, deletions and recent sign-outs are one stream of the control log
// (Chain), from which every node builds the same State, so a recent token is checked without a read of the log. While the log is
// unavailable, nodes keep refusing the tokens that they refused before, and broadcast new bans and revocations.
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
	// ErrUnknown: there is no such report or ban.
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
	ReasonMax = 280 // characters of a reason or an outcome
	NoteMax   = 2000

	emailMax        = 254    // bytes (RFC 5321 §4.5.3.1.3)
	reportsMax      = 10_000 // open ones, and as many answered ones
	guestReportsMax = reportsMax / 2
	noticesMax      = guestReportsMax / 5 // of the guests' reports, those without a token
	openMax         = 20                  // open reports of one reporter
	revokedMax      = 100_000
	bannedMax       = 100_000
	signOutsMax     = 100_000 // in the stream, each for guests and for accounts; operators can add as many again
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
	Kept            bool   `json:"kept,omitempty"` // the guest has a recovery key, so the profile does not expire
}

func (p Profile) expired(now time.Time) bool { return !p.Until.IsZero() && p.Until.Before(now) }

func isGuest(u rotunda.UserID) bool { return strings.HasPrefix(string(u), token.GuestPrefix) }

// checked is p with its texts cleaned, or what is wrong with it.
func (p Profile) checked() (Profile, error) {
	if p.Avatar != "" && !p.Avatar.Valid() {
		return p, fmt.Errorf("avatar: %w", ErrInvalid)
	}
	said := p.Name
	if err := clean("name", &p.Name, sanitize.NameMax, false); err != nil {
		return p, err
	}
	if p.Name == "" && strings.TrimSpace(said) != "" {
		return p, fmt.Errorf("name: %w: %w", ErrInvalid, sanitize.ErrBlank)
	}
	if err := p.checkPodcast(); err != nil {
		return p, err
	}
	return p, clean("bio", &p.Bio, BioMax, false)
}

// Report is what somebody told the operator about a room or a person in it.
type Report struct {
	ID         string         `json:"id"`
	Order      uint64         `json:"order"` // the lowest came first
	At         time.Time      `json:"at"`
	By         rotunda.UserID `json:"by"`
	Room       rotunda.RoomID `json:"room"`
	Title      string         `json:"title"`               // of the room at the time
	Host       rotunda.UserID `json:"host"`                // of the room at the time
	Seq        uint64         `json:"seq"`                 // of the room at the time: what had happened by then
	User       rotunda.UserID `json:"user,omitempty"`      // the reported user; empty if the room is reported
	Name       string         `json:"name,omitempty"`      // of User at the time, where known
	ByName     string         `json:"byName,omitempty"`    // of By at the time; absent in reports of older versions
	HostName   string         `json:"hostName,omitempty"`  // of Host at the time; likewise
	Anonymous  bool           `json:"anonymous,omitempty"` // By must not learn who User is
	Merged     bool           `json:"merged,omitempty"`    // other users have sent the same report
	Subject    Subject        `json:"subject,omitempty"`
	Danger     bool           `json:"danger,omitempty"` // read it with Urgent
	Reason     string         `json:"reason"`
	Note       string         `json:"note,omitempty"`
	Answer     string         `json:"answer,omitempty"` // what became of it
	AnsweredBy rotunda.UserID `json:"answeredBy,omitempty"`
	Closed     time.Time      `json:"closedAt,omitzero"` // zero: open

	Owner     rotunda.UserID `json:"owner,omitempty"`     // of the room or its replay at the time, if that was not Host
	OwnerName string         `json:"ownerName,omitempty"` // of Owner at the time
	Digest    string         `json:"digest,omitempty"`    // of the room's text at the time; reports of different texts are not merged
}

// Subject is the published content that a report is about. It is empty for a room or a participant.
type Subject string

// The subjects.
const (
	Replay   Subject = "replay"
	HostPage Subject = "host" // the report has no room
)

// TokenlessPrefix starts Report.By if the reporter had no token. Such reporters count as guests.
const TokenlessPrefix = token.GuestPrefix + "anonymous."

// dangerMark starts the ID of a report of danger, and is not in the alphabet of other IDs. Every node knows the IDs of the open reports,
// and release 0.6.0 keeps an ID when it rewrites a report without the fields that it does not know.
const dangerMark = "9"

// Urgent reports whether the reporter said that someone is in danger.
func (r Report) Urgent() bool { return r.Danger || strings.HasPrefix(r.ID, dangerMark) }

// Open reports whether nobody has answered the report.
func (r Report) Open() bool { return r.Closed.IsZero() }

// checked is r with its texts cleaned, or what is wrong with it.
func (r Report) checked() (Report, error) {
	if err := clean("reason", &r.Reason, ReasonMax, false); err != nil {
		return r, err
	}
	if r.Reason == "" {
		return r, fmt.Errorf("reason: %w: %w", ErrInvalid, sanitize.ErrBlank)
	}
	return r, clean("note", &r.Note, NoteMax, true)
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

// clean cleans what somebody wrote in a field and checks its length; lines says whether it may have several.
func clean(field string, s *string, lenMax int, lines bool) (err error) {
	in := sanitize.Line
	if lines {
		in = sanitize.Lines
	}
	if *s, err = in(*s, lenMax); err != nil {
		return fmt.Errorf("%s: %w: %w", field, ErrInvalid, err)
	}
	return nil
}
