package page

import (
	"net/http"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/tools/e2e"
)

// TestPageAttendance checks that the page tells a student that attendance is kept, that the student counts even without
// WebRTC, and that the teacher can download the report.
func TestPageAttendance(t *testing.T) {
	mesh := sharedNode(t)
	as := func(c token.Claims) *e2e.Caller {
		c.Expires = time.Now().Add(time.Hour)
		return &e2e.Caller{T: t, URL: mesh.URLs[0], Token: mesh.Mint(t, c)}
	}
	var room struct{ ID rotunda.RoomID }
	as(token.Claims{User: "backend", AssignHost: true}).Call("POST", "/v1/rooms",
		`{"title":"Lesson 42","host":{"id":"u17","name":"Grace"},"attendance":true}`, http.StatusCreated, &room)
	path, link := "/v1/rooms/"+string(room.ID), mesh.URLs[0]+"/r/"+string(room.ID)+"#token="
	grace, alan := as(token.Claims{User: "u17", Name: "Grace", Room: room.ID}), as(token.Claims{User: "u18", Name: "Alan", Room: room.ID})
	e2e.Terminal(t, "speak", link+grace.Token, "--tone", "440", "--duration", "300s")

	p := openBrowser(t, "Alan", bobsVoice.record(t))
	p.first(`delete window.RTCPeerConnection; delete window.webkitRTCPeerConnection`)
	p.open(link + alan.Token)
	p.sees("The host sees which signed-in users listen, and for how long")
	p.picture("attendance-notice")
	p.press("Start listening")
	p.until("has played for three seconds", `[...document.querySelectorAll("audio")].some((a) => a.played.length > 0 && a.played.end(0) - a.played.start(0) > 3)`, e2e.Patience)
	grace.Call("POST", path+"/end", "", http.StatusOK, nil)
	e2e.Until(t, "the report lists Alan", func() bool {
		var report struct{ Attendees []struct{ User string } }
		grace.Call("GET", path+"/attendance", "", http.StatusOK, &report)
		return len(report.Attendees) > 0 && report.Attendees[len(report.Attendees)-1].User == "u18"
	})
	p.sees("This room has ended")
	p.doesNotSee("Download attendance")

	p.first(`URL.createObjectURL = (blob) => { blob.text().then((text) => { window.testSaved = text; }); return "#"; }; HTMLAnchorElement.prototype.click = () => {};`)
	p.open("about:blank")
	p.open(link + grace.Token)
	p.press("Download attendance (CSV)")
	p.until("has the report", `window.testSaved?.includes("\r\nu18,Alan,") === true`, e2e.Patience)
	p.picture("attendance-download")
}
