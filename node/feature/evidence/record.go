package evidence

import (
	"slices"
	"time"

	"rotunda"
)

// These limits keep reports from recording a room. The audience and the moderators each have their own allowance, so that false
// reports from the audience cannot leave the host's report without audio.
const (
	clipWindow                    = time.Hour
	speakerClipsMax, roomClipsMax = 4, 10 // in a clipWindow
	reportClipsMax                = 5     // merged reports add clips to the first one
	// sameClip is how much newer than a stored clip a speaker's audio must be to justify another one.
	sameClip = 5 * time.Second
)

// record lists the evidence of one report. Its contents are blobs, which reports share.
type record struct {
	Report   string         `json:"report"`
	Room     rotunda.RoomID `json:"room,omitempty"`
	User     rotunda.UserID `json:"user"` // the reported user, or the host of the reported room
	At       time.Time      `json:"at"`
	Snapshot blobID         `json:"snapshot,omitempty"`
	Avatar   blobID         `json:"avatar,omitempty"`
	Clips    []clip         `json:"clips,omitempty"`
	Limited  bool           `json:"limited,omitempty"` // a limit kept audio out
	Erased   bool           `json:"erased,omitempty"`
	Orphaned time.Time      `json:"orphaned,omitzero"` // since when the report is missing from the log
}

// clip is up to a minute of one speaker's audio.
type clip struct {
	Blob      blobID    `json:"blob"`
	At        time.Time `json:"at"` // when it was stored
	From      time.Time `json:"from"`
	Until     time.Time `json:"until"`
	Moderator bool      `json:"moderator,omitempty"` // a moderator's report caused it
}

func (r record) blobs() []blobID {
	all := []blobID{r.Snapshot, r.Avatar}
	for _, c := range r.Clips {
		all = append(all, c.Blob)
	}
	return slices.DeleteFunc(all, func(id blobID) bool { return id == "" })
}

// erased returns r without what was stored until its user deleted their profile. at is zero if they have not.
func (r record) erased(at time.Time) record {
	before := func(stored time.Time) bool { return !at.Before(stored.Truncate(time.Millisecond)) }
	if !before(r.At) {
		return r
	}
	r.Snapshot, r.Avatar, r.Erased = "", "", true
	r.Clips = slices.DeleteFunc(slices.Clone(r.Clips), func(c clip) bool { return before(c.At) })
	return r
}

// chooseClip decides whether a report about user in a room may store the clip next. If not, it returns the newest stored clip that
// overlaps next, if there is one. limited is set if that omits new audio.
func chooseClip(records map[string]record, id rotunda.RoomID, user rotunda.UserID, next clip) (chosen clip, limited bool) {
	ofRoom, ofSpeaker := map[blobID]bool{}, map[blobID]bool{}
	for _, r := range records {
		if r.Room != id {
			continue
		}
		for _, c := range r.Clips {
			if r.User == user && c.Until.After(next.From) && c.Until.After(chosen.Until) {
				chosen = c
			}
			if c.Moderator == next.Moderator && next.At.Sub(c.At) < clipWindow {
				if ofRoom[c.Blob] = true; r.User == user {
					ofSpeaker[c.Blob] = true
				}
			}
		}
	}
	switch {
	case chosen.Blob != "" && next.Until.Sub(chosen.Until) < sameClip:
		return chosen, false
	case len(ofRoom) >= roomClipsMax || len(ofSpeaker) >= speakerClipsMax:
		return chosen, true
	}
	return next, false
}
