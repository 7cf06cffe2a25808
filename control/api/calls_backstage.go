package api

import (
	"net/http"

	"rotunda/control/room"
)

func (a *API) registerBackstage() {
	const tag, path = "Rooms", "/v1/rooms/{room}/backstage"
	Command(a, Operation{
		ID: "openBackstage", Method: http.MethodPut, Path: path, Tag: tag, Summary: "Open the backstage",
		About: "Lets the users on the stage of a scheduled room open WHIP and WHEP sessions and hear each other. No one else " +
			"receives this audio, and it is not recorded. The room stays scheduled, and the sessions stay connected when it " +
			"starts. The backstage closes two hours after the last call. The caller must be on stage.",
		Edge: Proxy, Tokens: RoomTokens, Audit: AuditChange,
	}, func(in *RoomCall) (string, room.Command) { return in.Room, room.OpenBackstage{} })
	Command(a, Operation{
		ID: "closeBackstage", Method: http.MethodDelete, Path: path, Tag: tag, Summary: "Close the backstage",
		About: "Ends all backstage sessions. The room stays scheduled. Requires the host or co-host role.", OperatorMay: true,
		Edge: Proxy, Tokens: RoomTokens, Audit: AuditChange,
	}, func(in *RoomCall) (string, room.Command) { return in.Room, room.CloseBackstage{} })
}
