package api

import (
	"errors"
	"net/http"

	"rotunda/control/room"
)

var errInterpretationUpgrading = errors.New("some nodes do not support interpretation")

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
	command(a, operation{
		id: "addLanguage", method: http.MethodPut, path: language, tag: tag, summary: "Add an interpretation channel",
		about: "A room can have 8 channels. Listeners select one with the lang parameter. Requires the host or co-host role.",
		check: a.checkInterpretation,
	}, func(in *languageCall) (string, room.Command) { return in.Room, room.AddLanguage{Language: in.Language} })
	command(a, operation{
		id: "removeLanguage", method: http.MethodDelete, path: language, tag: tag, summary: "Remove an interpretation channel",
		about: "Its interpreters become listeners, and its listeners hear the original audio. Requires the host or co-host role.",
	}, func(in *languageCall) (string, room.Command) {
		return in.Room, room.RemoveLanguage{Language: in.Language}
	})
	command(a, operation{
		id: "assignInterpreter", method: http.MethodPut, path: interpreter, tag: tag, summary: "Assign an interpreter",
		about: "Invites the user to speak in one channel. A user who is already a speaker is muted and moved to the channel. A channel " +
			"can have two interpreters; when one unmutes, the other is muted. Requires the host or co-host role.",
	}, func(in *personAnd[interpreterBody]) (string, room.Command) {
		return in.Room, room.AssignInterpreter{User: in.User, Language: in.Body.Language}
	})
	command(a, operation{
		id: "removeInterpreter", method: http.MethodDelete, path: interpreter, tag: tag, summary: "Remove an interpreter",
		about: "The user becomes a listener. Interpreters can remove themselves; removing another requires the host or co-host role.",
	}, func(in *personCall) (string, room.Command) { return in.Room, room.RemoveInterpreter{User: in.User} })
}

// checkInterpretation returns an error while the mesh has older nodes. They would mix interpreters into the floor, and
// cannot relay a channel.
func (a *API) checkInterpretation() error {
	if a.cfg.InterpretationReady != nil && !a.cfg.InterpretationReady() {
		return errInterpretationUpgrading
	}
	return nil
}
