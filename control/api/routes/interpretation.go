package routes

import (
	"net/http"

	"rotunda/control/api"
	"rotunda/control/room"
)

type (
	languageCall struct {
		Room     string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Language string `path:"lang" maxLength:"64" example:"es" doc:"A BCP 47 language tag."`
	}
	interpreterBody struct {
		Language string `json:"language" maxLength:"64" example:"es" doc:"The language of one of the room's channels."`
	}
)

func (a *routes) registerInterpretation() {
	const tag, language, interpreter = "Rooms", "/v1/rooms/{room}/languages/{lang}", "/v1/rooms/{room}/interpreters/{user}"
	api.Command(a, api.Operation{
		ID: "addLanguage", Method: http.MethodPut, Path: language, Tag: tag, Summary: "Add an interpretation channel",
		About: "A room can have 8 channels. Listeners select one with the lang parameter. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *languageCall) (string, room.Command) { return in.Room, room.AddLanguage{Language: in.Language} })
	api.Command(a, api.Operation{
		ID: "removeLanguage", Method: http.MethodDelete, Path: language, Tag: tag, Summary: "Remove an interpretation channel",
		About: "Its interpreters become listeners, and its listeners hear the original audio. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditChange,
	}, func(in *languageCall) (string, room.Command) {
		return in.Room, room.RemoveLanguage{Language: in.Language}
	})
	api.Command(a, api.Operation{
		ID: "assignInterpreter", Method: http.MethodPut, Path: interpreter, Tag: tag, Summary: "Assign an interpreter",
		About: "Invites the user to speak in one channel. A user who is already a speaker is muted and moved to the channel. A channel " +
			"can have two interpreters; when one unmutes, the other is muted. Requires the host or co-host role.",
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *personAnd[interpreterBody]) (string, room.Command) {
		return in.Room, room.AssignInterpreter{User: in.User, Language: in.Body.Language}
	})
	api.Command(a, api.Operation{
		ID: "removeInterpreter", Method: http.MethodDelete, Path: interpreter, Tag: tag, Summary: "Remove an interpreter",
		About: "The user becomes a listener. Interpreters can remove themselves; removing another requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.RemoveInterpreter{User: in.User} })
}
