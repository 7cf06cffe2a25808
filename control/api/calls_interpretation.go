package api

import (
	"net/http"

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

func (a *API) registerInterpretation() {
	const tag, language, interpreter = "Rooms", "/v1/rooms/{room}/languages/{lang}", "/v1/rooms/{room}/interpreters/{user}"
	Command(a, Operation{
		ID: "addLanguage", Method: http.MethodPut, Path: language, Tag: tag, Summary: "Add an interpretation channel",
		About: "A room can have 8 channels. Listeners select one with the lang parameter. Requires the host or co-host role.",
		Edge:  Proxy, Tokens: RoomTokens, Audit: AuditChange,
	}, func(in *languageCall) (string, room.Command) { return in.Room, room.AddLanguage{Language: in.Language} })
	Command(a, Operation{
		ID: "removeLanguage", Method: http.MethodDelete, Path: language, Tag: tag, Summary: "Remove an interpretation channel",
		About: "Its interpreters become listeners, and its listeners hear the original audio. Requires the host or co-host role.",
		Edge:  Proxy, Tokens: RoomTokens, Audit: AuditChange,
	}, func(in *languageCall) (string, room.Command) {
		return in.Room, room.RemoveLanguage{Language: in.Language}
	})
	Command(a, Operation{
		ID: "assignInterpreter", Method: http.MethodPut, Path: interpreter, Tag: tag, Summary: "Assign an interpreter",
		About: "Invites the user to speak in one channel. A user who is already a speaker is muted and moved to the channel. A channel " +
			"can have two interpreters; when one unmutes, the other is muted. Requires the host or co-host role.",
		Edge: Proxy, Tokens: RoomTokens, Audit: AuditModeration,
	}, func(in *personAnd[interpreterBody]) (string, room.Command) {
		return in.Room, room.AssignInterpreter{User: in.User, Language: in.Body.Language}
	})
	Command(a, Operation{
		ID: "removeInterpreter", Method: http.MethodDelete, Path: interpreter, Tag: tag, Summary: "Remove an interpreter",
		About: "The user becomes a listener. Interpreters can remove themselves; removing another requires the host or co-host role.",
		Edge:  Proxy, Tokens: RoomTokens, Audit: AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.RemoveInterpreter{User: in.User} })
}
