// Package announce decides which rooms are announced in a chat or on Mastodon, writes the messages, and tracks their delivery. It is pure.
package announce

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/zoneinfo"
)

// Window is how long after its event an announcement may be sent.
const Window = 10 * time.Minute

// Kind is the event that is announced.
type Kind string

// The kinds. An endpoint cannot subscribe to Test.
const (
	Live      Kind = "live"
	Scheduled Kind = "scheduled"
	Replay    Kind = "replay"
	Test      Kind = "test"
)

// Announcement is an event of a public room.
type Announcement struct {
	Kind  Kind
	At    time.Time
	Owner rotunda.UserID // the user or show whose endpoints receive it
	Room  *room.Summary  // nil for Test
}

// Due returns the announcement that may be sent for a room now. Rooms that are restricted to regions have none, because the
// services store messages anywhere.
func Due(s *room.Summary, now time.Time) (a Announcement, due bool) {
	a = Announcement{Owner: cmp.Or(s.Show, s.Owner, s.Host), Room: s}
	switch {
	case s.State == room.Live && s.StartedAt != nil:
		a.Kind, a.At = Live, *s.StartedAt
	case s.State == room.Scheduled && s.StartsAt != nil && now.Before(*s.StartsAt):
		a.Kind, a.At = Scheduled, s.CreatedAt
	case s.Replay:
		a.Kind, a.At, a.Owner = Replay, s.PublishedAt, cmp.Or(s.Show, s.Publisher, s.Host)
	}
	return a, now.Sub(a.At) < Window && s.Listed() && !s.Locked && !s.ID.Fenced()
}

// Inherited reports whether the owner became the host of the room s only after the event. The owner's endpoints must not post it, because
// another user chose its title.
func (a Announcement) Inherited(s *room.State) bool {
	return a.Kind != Replay && a.Owner == s.Host && s.HostSince.After(a.At)
}

// ID identifies the announcement on every node. It does not reveal the room's ID.
func (a Announcement) ID() string {
	subject := a.At.String()
	if a.Room != nil {
		subject = string(a.Room.ID)
	}
	sum := sha256.Sum256([]byte(string(a.Kind) + " " + subject))
	return hex.EncodeToString(sum[:8])
}

// labels start a message. They exist in the languages of the page.
var labels = map[string]map[Kind]string{
	"ar": {Live: "مباشر الآن:", Scheduled: "قريبًا:", Replay: "التسجيل:"},
	"en": {Live: "Live now:", Scheduled: "Coming up:", Replay: "Replay:"},
	"es": {Live: "En vivo ahora:", Scheduled: "Próximamente:", Replay: "Grabación:"},
	"fr": {Live: "En direct :", Scheduled: "À venir :", Replay: "Rediffusion :"},
	"hi": {Live: "अभी लाइव:", Scheduled: "आगामी:", Replay: "रीप्ले:"},
	"id": {Live: "Sedang berlangsung:", Scheduled: "Akan datang:", Replay: "Rekaman:"},
	"pt": {Live: "Ao vivo agora:", Scheduled: "Em breve:", Replay: "Gravação:"},
}

// text returns the message. escape makes the title literal, and date formats the start of a scheduled room.
func (a Announcement) text(link string, escape func(string) string, date func(time.Time) string) string {
	if a.Kind == Test {
		return "This is a test. Announcements of rooms will appear here.\n" + link
	}
	language, _, _ := strings.Cut(strings.ToLower(a.Room.Language), "-")
	text := cmp.Or(labels[language][a.Kind], labels["en"][a.Kind]) + " " + escape(strings.Join(strings.Fields(a.Room.Title), " "))
	if a.Kind == Scheduled {
		zone, err := zoneinfo.Load(a.Room.Repeat.TimeZone)
		if err != nil { // only a series has a time zone
			zone = time.UTC
		}
		text += "\n" + date(a.Room.StartsAt.In(zone))
	}
	return text + "\n" + link
}
