package api

import (
	"net/http"

	"rotunda/control/room"
)

func (a *API) registerBackstage() {
	const tag, path = "Rooms", "/v1/rooms/{room}/backstage"
	command(a, operation{
		id: "openBackstage", method: http.MethodPut, path: path, tag: tag, summary: "Open the backstage",
		about: "Lets the users on the stage of a scheduled room open WHIP and WHEP sessions and hear each other. No one else " +
			"receives this audio, and it is not recorded. The room stays scheduled, and the sessions stay connected when it " +
			"starts. The backstage closes two hours after the last call. The caller must be on stage.",
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.OpenBackstage{} })
	command(a, operation{
		id: "closeBackstage", method: http.MethodDelete, path: path, tag: tag, summary: "Close the backstage",
		about: "Ends all backstage sessions. The room stays scheduled. Requires the host or co-host role.", operator: true,
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.CloseBackstage{} })
}
