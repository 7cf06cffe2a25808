package recording

import (
	"context"
	"net/http"
	"path"
	"strings"

	"rotunda"
	"rotunda/control/people"
	"rotunda/internal/roomlink"
	"rotunda/node/feature/recording/podcast"
)

// assignGUID gives a podcast its permanent ID, which is derived from the feed's current URL. It returns "" if the ID cannot be stored yet.
func (f *feeds) assignGUID(ctx context.Context, user rotunda.UserID) string {
	if !f.host.Control.Available() {
		return ""
	}
	guid, err := f.host.People.AssignPodcastGUID(ctx, user, podcast.GUID(roomlink.Feed(f.host.Config.HTTP.Public(), user)))
	if err != nil {
		f.host.Logger.Warn("cannot store the GUID of a podcast; will retry", "user", user, "error", err)
	}
	return guid
}

// newAddress returns the URL to which a user's podcast has moved, or "". That is the feed's own URL if the podcast has moved here.
func (f *feeds) newAddress(user rotunda.UserID, p people.Profile) string {
	base := f.host.Config.HTTP.Public()
	show, _ := f.host.People.MovedTo(user)
	switch self := roomlink.Feed(base, user); {
	case f.leadsBack(user, p.PodcastRedirect):
	case p.PodcastRedirect != "" && p.PodcastGUID != "": // without a podcast, any guest could use this site as an open redirect
		return p.PodcastRedirect
	case show != "":
		return roomlink.Feed(base, show)
	case p.PodcastGUID != "" && p.PodcastGUID != podcast.GUID(self):
		return self
	}
	return ""
}

// leadsBack reports whether a URL is that of a feed which has moved into a show, and so redirects to the show's.
func (f *feeds) leadsBack(show rotunda.UserID, address string) bool {
	user := rotunda.UserID(strings.TrimSuffix(path.Base(address), ".xml"))
	movedTo, _ := f.host.People.MovedTo(user)
	return movedTo == show && podcast.GUID(address) == podcast.GUID(roomlink.Feed(f.host.Config.HTTP.Public(), user))
}

// redirects reports whether a request for a feed gets 301. self is the feed's URL under the mesh's public name.
func redirects(r *http.Request, self string, f feed) bool {
	requested := podcast.GUID("https://" + r.Host + r.URL.EscapedPath()) // GUIDs compare URLs without their schemes
	switch moved := podcast.GUID(f.movedTo); {
	case f.movedTo == "" || moved == requested:
		return false
	case moved == podcast.GUID(self):
		// Only the podcast's first address redirects. A reverse proxy may have replaced the host name, which would cause a loop.
		return r.TLS != nil && requested == f.profile.PodcastGUID
	}
	return true
}
