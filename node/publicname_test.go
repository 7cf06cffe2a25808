package node

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"rotunda/node/config"
	"rotunda/node/feature/attendance"
	"rotunda/node/feature/questions"
	"rotunda/node/feature/recording"
)

// Shared links use the public name, even in a response to a request for the node's own name.
func TestLinksUsePublicName(t *testing.T) {
	virtual(t, func(t *testing.T) {
		const public = "https://rooms.example"
		m := startNodesWith(t, 1, func(c *config.Config, _ *Options) {
			c.HTTP.PublicURL, c.Recording.Allowed, c.HTTP.Embed = public, true, []string{"*"}
		}, recording.Feature(), attendance.Feature(), questions.Feature())
		own, r := m.urls[0], m.newAccessRoom("public", "ended", true)
		link := public + "/r/" + r.id
		for path, wants := range map[string][]string{
			"/feeds/" + r.users["owner"].User + ".xml": {"<link>" + link + "</link>", `url="` + public + "/v1/rooms/" + r.id + "/recording/", `isPermaLink="false">` + r.id + "</guid>"},
			"/oembed?url=" + url.QueryEscape(link):     {public + "/embed/" + r.id, link + "/card.png"},
			"/embed/" + r.id:                           {`href="` + link},
			"/r/" + r.id:                               {`content="` + link + `"`, link + "/card.png", public + "/oembed?url="},
		} {
			var body, policy string
			m.every(askAgain, path+" describes the room", func() bool {
				response, err := m.client.Get(own + path)
				must(t, err)
				defer response.Body.Close()
				data, err := io.ReadAll(response.Body)
				must(t, err)
				body, policy = string(data), response.Header.Get("Content-Security-Policy")
				return response.StatusCode == http.StatusOK && strings.Contains(body, r.title)
			})
			for _, want := range wants {
				if !strings.Contains(body, want) {
					t.Errorf("%s does not contain %s:\n%s", path, want, body)
				}
			}
			if strings.Contains(body, own) {
				t.Errorf("%s contains the node's own URL:\n%s", path, body)
			}
			// A sandboxed embed loads its script from the name that it was opened under.
			if strings.HasPrefix(path, "/embed/") && !strings.Contains(policy, public+" "+own) {
				t.Errorf("the embed's policy does not allow scripts from both names: %s", policy)
			}
		}
	})
}
