package failover_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/participant"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// One node offers a media address that clients cannot reach, while its web port works.
func TestClientsLeaveANodeWhoseMediaPortIsBlocked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
			if c.Region == "eu-west" {
				c.Media.Advertise = []string{"192.0.2.1"}
			}
		}}, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := eu.Guest("ada")
		id := ada.CreateRoom()
		speaker := ada.SpeakWith(id, participant.SpeakOptions{Source: ada.ToneFile(440)})
		bob := eu.Guest("bob").ListenWithFailover(id)
		time.Sleep(20 * time.Second)
		if s := bob.Stop(); s.Node != string(us.ID) || s.Expected < 900 || s.Missing > 0 || *s.Join > 7000 {
			t.Errorf("the listener's summary is %+v, joined after %v ms", s, *s.Join)
		}
		speaker.Stop()
		const ok, failed = `rotunda_joins_total{result="ok"}`, `rotunda_joins_total{result="failed"}`
		if eu.Metric(ok) != 0 || eu.Metric(failed) < 2 || us.Metric(ok) != 2 || us.Metric(failed) != 0 {
			t.Errorf("the blocked node counts %v ok and %v failed, the other %v and %v", eu.Metric(ok), eu.Metric(failed), us.Metric(ok), us.Metric(failed))
		}
	})
}

// A node with a public name offers only a private media address, as a container does without media.advertise.
func TestANodeWithOnlyPrivateMediaIsNotReady(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
			if c.Region == "eu-west" {
				c.Media.Advertise = []string{"172.17.0.2"}
			}
		}}, "us-east", "eu-west")
		time.Sleep(10 * time.Second)
		for n, want := range map[*meshtest.Node]int{m.Node("us-east"): http.StatusOK, m.Node("eu-west"): http.StatusServiceUnavailable} {
			status, body := n.AdminRequest(http.MethodGet, "/readyz", nil)
			if status != want || strings.Contains(string(body), "private media addresses") != (want != http.StatusOK) {
				t.Errorf("%s: /readyz answers %d %s, want %d", n.ID, status, body, want)
			}
		}
	})
}
