package webserver

import (
	"context"
	"net/http"
	"strings"

	"rotunda/control/api"
	"rotunda/control/api/routes"
	"rotunda/node/webserver/embedding"
	"rotunda/node/webserver/preview"
	"rotunda/node/webserver/webapp"
)

// addHostPages adds the routes of hosts' pages, their players and their link previews. pages is the web client's handler.
func (s *server) addHostPages(cards *preview.Server, embeds embedding.Server, pages http.Handler) {
	a := s.API
	page := func(w http.ResponseWriter, r *http.Request) {
		if c, ok := hostCard(r.Context(), a, r.PathValue("user")); ok {
			r = webapp.WithHead(r, cards.HostTags(c)+embeds.HostDiscovery(c.Profile.User))
		}
		pages.ServeHTTP(w, r)
	}
	s.addAppPage("/u/{user}", page)
	s.addPage(http.MethodGet, "/embed/u/{user}", api.RedirectOrServe, embeds.HostPlayer)
	s.addPage(http.MethodGet, "/u/{user}/card.png", api.ProxyOrServe, func(w http.ResponseWriter, r *http.Request) {
		c, ok := hostCard(r.Context(), a, r.PathValue("user"))
		if !ok {
			http.NotFound(w, r)
			return
		}
		cards.ServeHost(w, r, c)
	})
	s.addPage(http.MethodGet, "/u/{user}/covers/{name}", api.ProxyOrServe, func(w http.ResponseWriter, r *http.Request) {
		c, ok := hostCard(r.Context(), a, r.PathValue("user"))
		if !ok || c.Profile.Avatar == "" {
			http.NotFound(w, r)
			return
		}
		cards.ServeHostCover(w, r, c)
	})
}

// hostCard returns the link preview of a host's page. A user without public rooms has none.
func hostCard(ctx context.Context, a *api.API, user string) (preview.Preview, bool) {
	h, ok := routes.FindHost(ctx, a.Router, strings.TrimSpace(user))
	if !ok {
		return preview.Preview{}, false
	}
	return previewOfHost(h), true
}

func previewOfHost(h routes.Host) preview.Preview {
	live := ""
	if len(h.Rooms.Live) > 0 {
		live = h.Rooms.Live[0].Title
	}
	return preview.HostPreview(preview.Profile{User: h.Person.User, Bio: h.Person.Bio, Avatar: string(h.Avatar)}, h.Person.Name, h.Rooms.Language, live)
}
