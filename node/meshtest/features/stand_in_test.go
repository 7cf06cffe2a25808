package features_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"rotunda/client/api"
	"rotunda/control/auth/token"
	"rotunda/control/caption"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/questions"
	"rotunda/node/feature/recording"
	"rotunda/node/meshtest"
)

func TestStandInLeavesNoText(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 1, meshtest.AllowRecording, recording.Feature(), captions.Feature(), questions.Feature())
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob")
		id := ada.CreateRoomWith(`{"title":"Tides","policy":{"questions":"manual"}}`)
		backend := m.Nth(0).SignIn(token.Claims{User: "backend", Room: id, Manage: true})
		ada.Expect(http.StatusOK, "POST", api.RoomPath(id, "/recording"), "")
		bob.FollowEvents(string(id))
		bob.JoinStage(id, ada)
		backend.Expect(http.StatusOK, "DELETE", api.RoomPath(id, "/participants/"+ada.ID()), "")
		m.Await("Bob stands in", func() bool { return bob.View(id).Host == bob.User })

		bob.PostLines(string(id), http.StatusForbidden, caption.Post{Text: "Buy my book."})
		bob.Expect(http.StatusForbidden, "POST", api.RoomPath(id, "/captions/url"), "")
		backend.PostLines(string(id), http.StatusNoContent, caption.Post{Text: "Good evening."})
		bob.Expect(http.StatusCreated, "POST", api.RoomPath(id, "/questions"), `{"text":"Buy my book?"}`)
		bob.Expect(http.StatusOK, "POST", api.RoomPath(id, "/polls"), `{"text":"Buy my book?","options":["Yes","No"]}`)
		for _, live := range []bool{true, false} {
			if !live {
				bob.EndRoom(id)
			}
			for _, list := range []string{"/questions", "/polls"} {
				meshtest.WantText(t, list, backend.Expect(http.StatusOK, "GET", api.RoomPath(id, list), ""), live, "my book")
			}
		}
	})
}
