package evidence

import (
	"slices"
	"time"

	"rotunda"
)

// These limits keep one user's reports from recording a room. The audience and the moderators each have their own allowance, so that false
// reports from the audience cannot leave the host's report without audio. A user who does not moderate causes one clip of each
// speaker in a room. No other limit applies to a user's first report of danger, because others could use it up.
const (
	clipWindow                    = time.Hour
	speakerClipsMax, roomClipsMax = 4, 10 // in a clipWindow
	reportClipsMax                = 5     // merged reports add clips to the first one
	// sameClip is how long further reports share a new clip. Writing a report takes longer, so the clip has what they are about.
	sameClip = 5 * time.Second
)

// clipLife is how long a clip can be played. With the grace and the interval of expiry, it is deleted within the promised 30 days.
const clipLife = 28 * 24 * time.Hour

// record lists the evidence of one report. Its contents are blobs, which reports share.
type record struct {
	Report   string         `json:"report"`
	Room     rotunda.RoomID `json:"room,omitempty"`
	User     rotunda.UserID `json:"user"` // the reported user, or the owner of the reported room or replay
	At       time.Time      `json:"at"`
	Snapshot blobID         `json:"snapshot,omitempty"`
	Avatar   blobID         `json:"avatar,omitempty"`
	Clips    []clip         `json:"clips,omitempty"`
	Limited  bool           `json:"limited,omitempty"` // a limit kept audio out
	Erased   bool           `json:"erased,omitempty"`
	Erasure  time.Time      `json:"erasure,omitzero"`  // when User deleted their profile; the log may forget that before the report is answered
	Orphaned time.Time      `json:"orphaned,omitzero"` // since when the report is missing from the log
}

// clip is up to a minute of one speaker's audio.
type clip struct {
	Blob      blobID    `json:"blob"`
	At        time.Time `json:"at"` // when it was stored
	From      time.Time `json:"from"`
	Until     time.Time `json:"until"`
	Moderator bool      `json:"moderator,omitempty"` // a moderator's report caused it

	By      rotunda.UserID `json:"by,omitempty"`     // whose report caused it
	Danger  bool           `json:"danger,omitempty"` // it was a report of danger
	Expires time.Time      `json:"expires,omitzero"` // zero in clips of release 0.7.0, which expire with their report
}

func (r record) blobs() []blobID {
	all := []blobID{r.Snapshot, r.Avatar}
	for _, c := range r.Clips {
		all = append(all, c.Blob)
	}
	return slices.DeleteFunc(all, func(id blobID) bool { return id == "" })
}

// equal reports whether o is unchanged, given that it was derived from r by either adding or removing evidence.
func (r record) equal(o record) bool {
	return slices.Equal(r.blobs(), o.blobs()) && r.Limited == o.Limited && r.Erased == o.Erased && r.Erasure.Equal(o.Erasure) && r.Orphaned.Equal(o.Orphaned)
}

// erased returns r without the evidence from before its user deleted their profile. It applies once the report is answered.
func (r record) erased() record {
	before := func(t time.Time) bool { return !r.Erasure.IsZero() && !r.Erasure.Before(t.Truncate(time.Millisecond)) }
	if before(r.At) {
		r.Snapshot, r.Avatar, r.Erased = "", "", true
	}
	clips := slices.DeleteFunc(slices.Clone(r.Clips), func(c clip) bool { return before(c.At) || before(c.From) })
	r.Clips, r.Erased = clips, r.Erased || len(clips) < len(r.Clips)
	return r
}

// unexpired returns r without the clips that have expired at now.
func (r record) unexpired(now time.Time) record {
	r.Clips = slices.DeleteFunc(slices.Clone(r.Clips), func(c clip) bool { return !c.Expires.IsZero() && now.After(c.Expires) })
	return r
}

// chooseClip decides whether a report about user in a room may store the clip next. If not, it returns the newest stored clip that
// overlaps next, if there is one. limited is set if that omits new audio.
func chooseClip(records map[string]record, id rotunda.RoomID, user rotunda.UserID, next clip) (chosen clip, limited bool) {
	repeated := false
	ofRoom, ofSpeaker := map[blobID]bool{}, map[blobID]bool{}
	for _, r := range records {
		if r.Room != id {
			continue
		}
		for _, c := range r.Clips {
			if r.User == user && c.Until.After(next.From) && c.Until.After(chosen.Until) {
				chosen = c
			}
			repeated = repeated || r.User == user && c.By != "" && c.By == next.By && (c.Danger || !next.Moderator)
			if c.Moderator == next.Moderator && next.At.Sub(c.At) < clipWindow {
				if ofRoom[c.Blob] = true; r.User == user {
					ofSpeaker[c.Blob] = true
				}
			}
		}
	}
	switch {
	case chosen.Blob != "" && (next.At.Sub(chosen.At).Abs() < sameClip || !next.Until.After(chosen.Until)):
		return chosen, false
	case next.Danger && !repeated:
	case repeated && !next.Moderator || len(ofRoom) >= roomClipsMax || len(ofSpeaker) >= speakerClipsMax:
		return chosen, true
	}
	return next, false
}
