package page

import (
	"net/http"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// exposeTrackScript is a page script that exposes the microphone track, so that the test can simulate system events on it.
const exposeTrackScript = `(() => {
	const take = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
	navigator.mediaDevices.getUserMedia = async (asked) => { const stream = await take(asked); window.testTrack = stream.getAudioTracks()[0]; return stream; };
})()`

// TestPageAudioInterruptions covers a saved microphone that is missing, and a microphone whose battery runs out. The page explains each event,
// and other users see a muted microphone instead of a silent one.
func TestPageAudioInterruptions(t *testing.T) {
	expect(t, "401")
	mesh := sharedNode(t)
	ada := openBrowser(t, "Ada", adasVoice.record(t))
	ada.first(exposeTrackScript)
	ada.first(`localStorage.setItem("rotunda.microphone", JSON.stringify({device: "yesterday's"}))`)
	room := strings.TrimPrefix(ada.opensRoom(mesh.URLs[0], "Taken away"), "/r/")
	bob := e2e.NewCaller(t, mesh.URLs[0], "Bob")
	othersSee := func(muted bool) {
		t.Helper()
		e2e.Until(t, "other users see Ada's mute state", func() bool {
			var v struct {
				Host         string
				Participants map[string]e2e.Member
			}
			bob.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &v)
			return v.Participants[v.Host].Live && v.Participants[v.Host].Muted == muted
		})
	}
	ada.press("Start speaking")
	ada.sees("Your microphone was not found. The default device is used instead.")
	othersSee(false)

	ada.run(`window.testTrack.dispatchEvent(new Event("ended"))`)
	ada.sees("Your microphone was disconnected. You are muted.")
	othersSee(true)
	ada.press("Unmute")
	ada.sees("You are live") // through the browser's default microphone
	othersSee(false)

	cyd := openBrowser(t, "Cyd", bobsVoice.record(t))
	cyd.first(`localStorage.getItem("rotunda.identity") ?? localStorage.setItem("rotunda.identity", JSON.stringify({user: "g_cyd", name: "Cyd", token: "` + staleToken + `"}))`)
	cyd.open(mesh.URLs[0] + "/r/" + room)
	cyd.sees("Enter your name again") // the saved token is not valid in this mesh
	cyd.fill("Your name", "Cyd")      // the name field appears without another tap
	cyd.press("Start listening")
	cyd.hears(adasVoice, true)
}

// staleToken has the header and the issuer of our tokens, but no valid signature.
const staleToken = "eyJhbGciOiJFZERTQSJ9.eyJpc3MiOiJyb3R1bmRhIn0.b2xk"
