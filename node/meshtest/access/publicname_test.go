package access_test

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"rotunda/node"
	"rotunda/node/config"
	"rotunda/node/feature/attendance"
	"rotunda/node/feature/questions"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

// Shared links use the public name, even in a response to a request for the node's own name.
func TestLinksUsePublicName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const public = "https://rooms.example"
		m := meshtest.StartNodesWith(t, 1, func(c *config.Config, _ *node.Options) {
			c.HTTP.PublicURL, c.Recording.Allowed, c.HTTP.Embed = public, true, []string{"*"}
		}, recording.Feature(), attendance.Feature(), questions.Feature())
		own, r := m.Nth(0).URL, newAccessRoom(m, "public", "ended", true)
		link := public + "/r/" + r.id
		for path, wants := range map[string][]string{
			"/feeds/" + r.users["owner"].ID() + ".xml": {"<link>" + link + "</link>", `url="` + public + "/v1/rooms/" + r.id + "/recording/",
				`isPermaLink="false">` + r.id + "</guid>"},
			"/oembed?url=" + url.QueryEscape(link): {public + "/embed/" + r.id, link + "/card.png"},
			"/embed/" + r.id:                       {`href="` + link},
			"/r/" + r.id:                           {`content="` + link + `"`, link + "/card.png", public + "/oembed?url="},
		} {
			var body, policy string
			m.Await(path+" describes the room", func() bool {
				response, err := m.Client().Get(own + path)
				noError(t, err)
				defer response.Body.Close()
				data, err := io.ReadAll(response.Body)
				noError(t, err)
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
