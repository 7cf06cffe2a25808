package push

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/control/room"
)

// Limits per user.
const (
	HostsMax         = 200
	RemindersMax     = 50
	SubscriptionsMax = 5 // a new subscription replaces the oldest one
)

const (
	// idleMax is how long the record of a user who never returns is kept.
	idleMax = 400 * 24 * time.Hour
	// touchEvery is the precision of a record's time of last use.
	touchEvery = 30 * 24 * time.Hour
	// reminderGrace is how long after the scheduled start a reminder is kept if this node does not know the room.
	reminderGrace = 30 * 24 * time.Hour
	// skewMax is the difference between nodes' clocks up to which a deletion still covers everything before it.
	skewMax = time.Minute
	// rowOverhead is an estimate of the bytes that the store needs for a row besides its key and value.
	rowOverhead = 100
	// buckets is the number of usage counters. With a single counter, all writes would conflict.
	buckets = 256
)

// Keys of the table. A reminder's index row sorts before a follower's, which is the order of delivery.
const recordPrefix = "u/"

func recordKey(u rotunda.UserID) string         { return recordPrefix + string(u) }
func usageKey(bucket int) string                { return fmt.Sprintf("n/%02x", bucket) }
func reminderPrefix(id rotunda.RoomID) string   { return "r/" + string(id) + "/" }
func followerPrefix(host rotunda.UserID) string { return "s/" + string(host) + "/" }

// userOf returns the user that a record or an index row belongs to.
func userOf(key string) rotunda.UserID {
	return rotunda.UserID(key[strings.LastIndexByte(key, '/')+1:])
}

func bucketOf(u rotunda.UserID) int { return int(sha256.Sum256([]byte(u))[0]) }

// record is everything that is stored about one user. Times are in Unix milliseconds.
type record struct {
	Since     int64                       `json:"since"` // creation
	Seen      int64                       `json:"seen"`  // last use
	Devices   []device                    `json:"devices,omitempty"`
	Hosts     map[rotunda.UserID]int64    `json:"hosts,omitempty"` // when the user followed each host
	Reminders map[rotunda.RoomID]reminder `json:"reminders,omitempty"`
}

type device struct {
	webpush.Subscription
	At int64 `json:"at"`
}

// reminder is a request to be notified when a room starts. For a private room it holds the user's credentials, so that
// admission can be checked again at that time.
type reminder struct {
	Until    int64   `json:"until"`
	SignedIn bool    `json:"signedIn,omitempty"`
	Link     string  `json:"link,omitempty"` // hash of the invitation link's key
	Ticket   *ticket `json:"ticket,omitempty"`
}

// ticket describes a token that admits its holder to a room.
type ticket struct {
	ID      string    `json:"id,omitempty"`
	Issued  time.Time `json:"issued,omitzero"`
	Expires time.Time `json:"expires"`
}

func newReminder(now time.Time, s *room.State, c token.Claims, v room.Visitor) reminder {
	r := reminder{Until: max(now.UnixMilli(), s.Details.StartsAt.UnixMilli()) + reminderGrace.Milliseconds(), SignedIn: v.SignedIn, Link: v.Proof}
	if v.Ticket {
		r.Ticket = &ticket{ID: c.ID, Issued: c.Issued, Expires: c.Expires}
	}
	return r
}

// admitted reports whether the room still admits the user with the credentials in r.
func (n *Notifier) admitted(s *room.State, u rotunda.UserID, r reminder) bool {
	t := r.Ticket
	valid := t != nil && n.cfg.Now().Before(t.Expires) && n.cfg.People.Refused(token.Claims{User: u, ID: t.ID, Issued: t.Issued}) == nil
	m := n.cfg.People.Member(s.Show, u)
	return s.Admits(room.Visitor{User: u, SignedIn: r.SignedIn, Ticket: valid, Proof: r.Link, Team: m.Role != "", Left: m.Left()})
}

// decodeRecord decodes a row. A missing or unreadable row results in an empty record, so that it is replaced by the next
// write.
func decodeRecord(row eventlog.Row) (r record) {
	if json.Unmarshal(row.Value, &r) != nil {
		r = record{}
	}
	if r.Hosts == nil {
		r.Hosts = map[rotunda.UserID]int64{}
	}
	if r.Reminders == nil {
		r.Reminders = map[rotunda.RoomID]reminder{}
	}
	return r
}

// count returns the number of subscriptions, follows and reminders.
func (r record) count() int { return len(r.Devices) + len(r.Hosts) + len(r.Reminders) }

// index returns the sorted keys of the record's index rows.
func (r record) index(u rotunda.UserID) (keys []string) {
	for id := range r.Reminders {
		keys = append(keys, reminderPrefix(id)+string(u))
	}
	for host := range r.Hosts {
		keys = append(keys, followerPrefix(host)+string(u))
	}
	slices.Sort(keys)
	return keys
}

// storedSize estimates the bytes that a record and its index rows occupy.
func storedSize(u rotunda.UserID, value []byte, index []string) (size int64) {
	if len(value) > 0 {
		size = int64(rowOverhead + len(recordKey(u)) + len(value))
	}
	for _, key := range index {
		size += int64(rowOverhead + len(key))
	}
	return size
}

// subscribe adds a subscription, unless it is nil or the record already has it.
func (r *record) subscribe(now time.Time, s *webpush.Subscription) {
	if s == nil || slices.ContainsFunc(r.Devices, func(d device) bool {
		return d.Endpoint == s.Endpoint && slices.Equal(d.Key, s.Key) && slices.Equal(d.Auth, s.Auth)
	}) {
		return
	}
	r.unsubscribe(s.Endpoint)
	r.Devices = append(r.Devices[max(0, len(r.Devices)-SubscriptionsMax+1):], device{*s, now.UnixMilli()})
}

func (r *record) unsubscribe(endpoint string) {
	r.Devices = slices.DeleteFunc(r.Devices, func(d device) bool { return d.Endpoint == endpoint })
}

// current decodes a user's record and removes what is no longer valid. Every reader uses it, so a deletion, a ban or a
// sign-out takes effect before the rows are deleted.
func (n *Notifier) current(row eventlog.Row) record {
	u, r, now := userOf(row.Key), decodeRecord(row), n.cfg.Horizon().UnixMilli()
	if n.deletedSince(u, r.Since) || n.banned(u) || now-r.Seen > idleMax.Milliseconds() {
		return decodeRecord(eventlog.Row{})
	}
	r.Devices = slices.DeleteFunc(r.Devices, func(d device) bool {
		return errors.Is(n.cfg.People.Refused(token.Claims{User: u, Issued: time.UnixMilli(d.At)}), people.ErrRevoked)
	})
	for host, since := range r.Hosts { // first, because the user may have been deleted after the move
		if show := n.pageOf(host); show != host {
			delete(r.Hosts, host)
			r.Hosts[show] = cmp.Or(r.Hosts[show], since)
		}
	}
	maps.DeleteFunc(r.Hosts, n.deletedSince)
	maps.DeleteFunc(r.Reminders, func(id rotunda.RoomID, m reminder) bool {
		s, known := n.cfg.Rooms.Directory.Room(id)
		return known && s.State == room.Ended || !known && m.Until < now
	})
	return r
}

// pageOf returns the show that a host's page has become, or else the host.
func (n *Notifier) pageOf(host rotunda.UserID) rotunda.UserID {
	if show, page := n.cfg.People.MovedTo(host); page {
		return show
	}
	return host
}

// deletedSince reports whether a user deleted their profile at or after the given time.
func (n *Notifier) deletedSince(u rotunda.UserID, milli int64) bool {
	at, _ := n.cfg.People.Forgotten(u)
	return !at.IsZero() && at.Add(skewMax).UnixMilli() >= milli
}

// stamp returns the current time for something that belongs to u. The result is always later than the deletion of an
// earlier profile.
func (n *Notifier) stamp(u rotunda.UserID) int64 {
	at, _ := n.cfg.People.Forgotten(u)
	return max(n.cfg.Now().UnixMilli(), at.Add(skewMax).UnixMilli()+1)
}

func (n *Notifier) banned(u rotunda.UserID) bool {
	return errors.Is(n.cfg.People.Refused(token.Claims{User: u}), people.ErrBanned)
}
