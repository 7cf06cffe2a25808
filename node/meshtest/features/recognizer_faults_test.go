package features_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/client/api"
	"rotunda/client/participant"
	"rotunda/client/source"
	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

// The doctor, the home's health, and the host and a reader at another node all learn that the recognizer fails.
func TestRecognizerFaultsAreNamed(t *testing.T) {
	t.Parallel()
	speech := filepath.Join("..", "..", "recognize", "sample.wav")
	for _, scheme := range []string{"http", "ws"} {
		for cause, status := range refusals {
			meshtest.Scenario(t, scheme+" "+string(cause), func(t *testing.T) {
				m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Captions.URL = scheme + "://127.0.0.1:8000" }}, "eu-west", "eu-west")
				home, other := m.Nodes()[0], m.Nodes()[1]
				refuseAt(t, home, status)
				ada := home.Guest("ada")
				room := ada.CreateRoom()
				settings := api.RoomPath(room, "/captions/settings")
				m.Await("the recognizer is on", func() bool { return ada.Request("PATCH", settings, `{"recognizer":true}`).Status == http.StatusOK })
				if got := ada.Expect(http.StatusOK, "GET", settings, ""); strings.Contains(got, "recognizerProblem") {
					t.Errorf("settings before the first failure: %s", got)
				}
				if err := ada.SpeakWith(room, participant.SpeakOptions{Source: source.Options{File: speech}}).Wait(); err != nil {
					t.Fatal(err)
				}
				wantDiagnosis(t, m, home, dependency.Recognizer, cause, "captions.")
				for path, user := range map[string]*meshtest.User{settings: ada.At(other), api.RoomPath(room, ""): other.Guest("bob")} {
					m.Await(path+" names the problem", func() bool {
						return strings.Contains(user.Expect(http.StatusOK, "GET", path, ""), `"recognizerProblem":"failing"`)
					})
				}
			})
		}
	}
}
