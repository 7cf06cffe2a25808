package features_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node/feature/captions"
	"rotunda/node/feature/questions"
	"rotunda/node/meshtest"
)

// ownLine posts a line from a speaker's device, and returns the status.
func ownLine(u *meshtest.User, id, line, text string) int {
	status, _ := u.Try("POST", "/rooms/"+id+"/captions/device", map[string]any{"id": line, "text": text}, "")
	return status
}

// A lone speaker, to whom nobody listens, captions their speech at a node that is not the home.
func TestDeviceCaptions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2, captions.Feature())
		ada, eve := m.Nth(0).Guest("Ada"), m.Nth(1).Guest("Eve")
		var made struct{ ID string }
		ada.Do("POST", "/rooms", map[string]any{"title": "Tides", "language": "en", "startsAt": time.Now().Add(time.Hour)}, &made, http.StatusCreated)
		id, path := made.ID, "/rooms/"+made.ID
		ada.FollowEvents(id)
		expect := func(want int, u *meshtest.User, line, text string) {
			t.Helper()
			if got := ownLine(u, id, line, text); got != want {
				t.Fatalf("%.30q: status %d, want %d", text, got, want)
			}
		}
		ada.Do("PUT", path+"/backstage", nil, nil, http.StatusOK)
		sayUtterances(ada, id, publicPitch)
		ada.Do("PUT", path+"/captions/device", map[string]any{"captioned": true}, nil, http.StatusConflict)
		eve.Do("PATCH", path+"/captions/settings", map[string]any{"devices": true}, nil, http.StatusForbidden)
		ada.Do("PATCH", path+"/captions/settings", map[string]any{"devices": true}, nil, http.StatusOK)
		ada.Do("PUT", path+"/captions/device", map[string]any{"captioned": true}, nil, http.StatusOK)
		time.Sleep(3 * time.Second)
		expect(http.StatusConflict, ada, "0", "Backstage.")

		ada.Do("POST", path+"/start", nil, nil, http.StatusOK)
		reader, far := eve.OpenCaptionStream(id, ""), ada.AtNth(1)
		time.Sleep(3 * time.Second)
		expect(http.StatusForbidden, eve, "1", "A listener.")
		expect(http.StatusConflict, far, "1", strings.Repeat("a", 200))
		expect(http.StatusNoContent, far, "1", "Good evening.")
		expect(http.StatusNoContent, far, "1", "A final line cannot change.")
		if l := reader.Await("Good evening."); l.Speaker != ada.User || l.Name != "Ada" || !l.Machine || l.Language != "en" {
			t.Errorf("got %+v, want a machine caption of Ada in English", l)
		}
		if v := eve.View(rotunda.RoomID(id)); v.Captions.Devices != "en" || !v.Participants[ada.User].Captioned {
			t.Errorf("a reader sees %+v and %+v", v.Captions, v.Participants)
		}

		ada.Do("POST", path+"/participants/"+ada.ID()+"/mute", nil, nil, http.StatusOK)
		far.Do("POST", path+"/captions/device", map[string]any{"id": "2", "text": "Last words.", "partial": true}, nil, http.StatusNoContent)
		if l := awaitMachineCaption(eve, id, "Last words."); l.Speaker != ada.User || !l.Machine {
			t.Errorf("the abandoned line became %+v", l)
		}
		time.Sleep(6 * time.Second)
		expect(http.StatusConflict, far, "3", "Muted.")

		sayUtterances(ada, id, publicPitch)
		if ada.View(rotunda.RoomID(id)).Participants[ada.User].Captioned {
			t.Error("a new microphone session counts as captioned")
		}
		time.Sleep(3 * time.Second)
		ada.PostLines(id, http.StatusNoContent, caption.Post{Speaker: ada.User, Machine: true, Text: "Another recognizer."})
		expect(http.StatusNoContent, far, "4", "Twice.")
		ada.Do("PATCH", path+"/captions/settings", map[string]any{"devices": false}, nil, http.StatusOK)
		expect(http.StatusConflict, ada, "5", "Off.")
		ada.PostLines(id, http.StatusNoContent, caption.Post{Text: "The end."})
		reader.Expect("Good evening.", "Last words.", "Last words.", "Another recognizer.", "The end.")
	})
}

// Rolling posts reach a reader as one line, which a pause makes final.
func TestRollingPostsToTheCaptionURL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 2, captions.Feature())
		ada := m.Nth(0).Guest("Ada")
		id := ada.CreateTitledRoom("Tides")
		var made struct{ URL string }
		ada.Do("POST", "/rooms/"+id+"/captions/url", nil, &made, http.StatusOK)
		_, path, _ := strings.Cut(made.URL, "/v1/")
		far := ada.AtNth(1)
		for _, text := range []string{"Good", "Good evening", "Good evening\nand", "Good evening\nand welcome", "and welcome\nto all"} {
			if res := far.Request("POST", "/v1/"+path, text, "Content-Type", "text/plain", "Authorization", ""); res.Status != http.StatusOK {
				t.Fatalf("%q: status %d", text, res.Status)
			}
		}
		awaitMachineCaption(far, id, "Good evening and welcome to all")
	})
}

// A listener who cannot speak reaches the host of a default room in writing, unless the host has turned that off.
func TestFirstQuestionOpensQuestions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodes(t, 1, questions.Feature())
		ada, bob := m.Nth(0).Guest("Ada"), m.Nth(0).Guest("Bob")
		for policy, want := range map[string]int{
			`{}`: http.StatusCreated, `{"questions":"off"}`: http.StatusForbidden, `{"requests":"closed"}`: http.StatusForbidden,
		} {
			id := ada.CreateRoomWith(`{"title":"Tides","policy":` + policy + `}`)
			path := "/v1/rooms/" + string(id) + "/questions"
			bob.Expect(want, "POST", path, `{"text":"Why two tides?"}`)
			if want != http.StatusCreated {
				continue
			}
			if q := ada.View(id).Questions; q == nil || q.Policy != room.QuestionsManual {
				t.Errorf("the host sees the questions as %+v", q)
			}
			if list := ada.Expect(http.StatusOK, "GET", path+"?status=pending", ""); !strings.Contains(list, "Why two tides?") {
				t.Errorf("the pending questions are %s", list)
			}
		}
	})
}
