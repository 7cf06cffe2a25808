package people

import (
	"cmp"
	"context"
	"fmt"
	"net/mail"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/room"
)

// podcastCategories are the top-level categories of Apple Podcasts, which other directories also use.
var podcastCategories = []string{
	"Arts", "Business", "Comedy", "Education", "Fiction", "Government", "Health & Fitness", "History", "Kids & Family", "Leisure", "Music", "News",
	"Religion & Spirituality", "Science", "Society & Culture", "Sports", "Technology", "True Crime", "TV & Film",
}

// podcastProfileLife is how long a guest's profile lasts if only their podcast has created it.
const podcastProfileLife = 180 * 24 * time.Hour

// Category returns the category of the user's podcast.
func (p Profile) Category() string { return cmp.Or(p.PodcastCategory, "Society & Culture") }

// AssignPodcastGUID stores the permanent ID of a user's podcast, unless it has one, and returns that ID. Errors: those of EditProfile.
func (s *Store) AssignPodcastGUID(ctx context.Context, u rotunda.UserID, guid string) (string, error) {
	known, _ := s.Profile(u)
	until := known.Until
	if isGuest(u) && until.IsZero() {
		until = s.now().Add(podcastProfileLife)
	}
	p, err := s.EditProfile(ctx, u, until, func(p *Profile) { p.PodcastGUID = cmp.Or(p.PodcastGUID, guid) })
	return p.PodcastGUID, err
}

// checkPodcast normalizes the podcast settings. The error wraps ErrInvalid.
func (p *Profile) checkPodcast() error {
	if p.PodcastEmail = strings.TrimSpace(p.PodcastEmail); p.PodcastEmail != "" {
		a, err := mail.ParseAddress(strings.TrimPrefix(p.PodcastEmail, "mailto:"))
		if err != nil || len(a.Address) > emailMax {
			return fmt.Errorf("podcastEmail: %w: it must be one address such as ada@example.org", ErrInvalid)
		}
		p.PodcastEmail = a.Address
	}
	if p.PodcastRedirect = strings.TrimSpace(p.PodcastRedirect); p.PodcastRedirect != "" {
		link, err := room.WebLink(p.PodcastRedirect)
		if err != nil {
			return fmt.Errorf("podcastRedirect: %w: it must be the address of a feed, such as https://example.org/feed.xml", ErrInvalid)
		}
		p.PodcastRedirect = link
	}
	typed := strings.NewReplacer(" and ", " & ", "&amp;", "&").Replace(strings.ToLower(strings.Join(strings.Fields(p.PodcastCategory), " ")))
	switch i := slices.IndexFunc(podcastCategories, func(c string) bool { return strings.EqualFold(c, typed) }); {
	case i >= 0:
		p.PodcastCategory = podcastCategories[i]
	case typed == "":
		p.PodcastCategory = ""
	default:
		return fmt.Errorf("podcastCategory: %w: it must be one of %s", ErrInvalid, strings.Join(podcastCategories, ", "))
	}
	return nil
}
