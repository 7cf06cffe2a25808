package recording

import (
	"slices"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/podcast"
)

// credit is a user whose name or link is in show notes, and the time at which they gave it.
type credit struct {
	user rotunda.UserID
	at   time.Time
}

// speakers returns the tracks that are audible in the file, in the order of their first turns.
func (i RecordedIndex) speakers() []rotunda.SSRC {
	all := []rotunda.SSRC{}
	for _, t := range i.Turns {
		if !slices.Contains(all, t.SSRC) {
			all = append(all, t.SSRC)
		}
	}
	return all
}

// notesOf returns the show notes of a recording, and the users whom they credit. The index and the speakers describe the current file,
// so they reflect its cuts.
func (a *routes) notesOf(s *room.State, index RecordedIndex, speakers []rotunda.SSRC) (n podcast.Notes, credits []credit) {
	n = podcast.Notes{Tags: tagsOf(s, index), Language: s.Details.Language, Description: s.ReplayDescription()}
	users := consentingUsers(s)
	for _, track := range speakers {
		u := users[track]
		if consent := s.Consents()[u]; consent.Name != "" && !a.cfg.Access.Banned(s, u) && a.cfg.People.Deleted(u).Before(consent.At) {
			n.Speakers, credits = append(n.Speakers, consent.Name), append(credits, credit{u, consent.At})
		}
	}
	pins, _ := s.Pins()
	for _, p := range pins {
		switch edit := s.Recording.Edit; {
		case a.cfg.Access.Banned(s, p.User): // the room loses the pin a little later
			n.Chapters = slices.DeleteFunc(n.Chapters, func(c podcast.Chapter) bool { return edit.Chapters == nil && c.Title == p.Note })
		case !quoteCut(edit, p.At) && (edit.Ends.IsZero() || p.At.Before(edit.Ends)):
			n.Links, credits = append(n.Links, podcast.Link{Note: p.Note, URL: p.URL}), append(credits, credit{p.User, time.Now()})
		}
	}
	return n, credits
}
