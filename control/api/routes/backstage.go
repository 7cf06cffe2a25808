package routes

import (
	"net/http"

	"rotunda/control/api"
	"rotunda/control/room"
)

func (a *routes) registerBackstage() {
	const tag, path = "Rooms", "/v1/rooms/{room}/backstage"
	api.Command(a, api.Operation{
		ID: "openBackstage", Method: http.MethodPut, Path: path, Tag: tag, Summary: "Open the backstage",
		About: "Lets the users on the stage of a scheduled room open WHIP and WHEP sessions and hear each other. No one else " +
			"receives this audio, and it is not recorded. The room stays scheduled, and the sessions stay connected when it " +
			"starts. The backstage closes two hours after the last call. The caller must be on stage.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.OpenBackstage{} })
	api.Command(a, api.Operation{
		ID: "closeBackstage", Method: http.MethodDelete, Path: path, Tag: tag, Summary: "Close the backstage",
		About: "Ends all backstage sessions. The room stays scheduled. Requires the host or co-host role.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.CloseBackstage{} })
}
