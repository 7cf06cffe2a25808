package api

import (
	"net/http"

	"rotunda"
	"rotunda/control/room"
)

// Inputs of the calls about people. The schema of the user id is that of rotunda.UserID.
type (
	personCall struct {
		Room string         `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		User rotunda.UserID `path:"user" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user ID."`
	}
	personAnd[B any] struct {
		Room string         `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		User rotunda.UserID `path:"user" maxLength:"64" pattern:"^[A-Za-z0-9_.:-]+$" example:"g_7h2k9m4p" doc:"The user ID."`
		Body B
	}
	requestBody struct {
		Note string `json:"note,omitempty" maxLength:"1120" example:"About the second point." doc:"The topic of the request, at most 280 characters."`
	}
	requestCall struct {
		Room  string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Brief bool   `query:"brief" example:"true" doc:"Return the brief form of the room, as the event stream does with brief=true. Use it when hundreds of users ask at once."`
		Body  *requestBody
	}
	withdrawCall struct {
		Room  string `path:"room" example:"k3v9q7m2x4ab" doc:"The room's id."`
		Brief bool   `query:"brief" example:"true" doc:"Return the brief form of the room, as the event stream does with brief=true."`
	}
	roleBody struct {
		Role rotunda.Role `json:"role" enum:"host,cohost,speaker,listener" example:"cohost" doc:"The new role. host transfers the room to the user; listener moves the user off the stage."`
	}
	removeBody struct {
		Ban        bool   `json:"ban,omitempty" example:"true" doc:"Whether to also ban the user from this room."`
		Everywhere bool   `json:"everywhere,omitempty" example:"false" doc:"Whether the ban applies to all of this host's rooms. Only the host can set it."`
		Reason     string `json:"reason,omitempty" maxLength:"1120" example:"Shouting." doc:"At most 280 characters. Stored in the moderation log."`
		Name       string `json:"name,omitempty" maxLength:"256" example:"Eve" doc:"The user's name, so that hosts can identify the ban later. The room already has the names of users who were on stage or asked to speak."`
	}
	warnBody struct {
		Reason string `json:"reason" minLength:"1" maxLength:"1120" example:"Let others finish." doc:"1 to 280 characters."`
		Public bool   `json:"public,omitempty" example:"false" doc:"Whether everyone in the room sees the warning."`
		Name   string `json:"name,omitempty" maxLength:"256" example:"Eve" doc:"The user's name. The room already has the names of users who were on stage or asked to speak."`
	}
)

func (a *API) registerPeople() {
	a.registerRequests()
	const tag, one = "People", "/v1/rooms/{room}/participants/{user}"
	a.registerRoster(tag)
	a.registerRewind("Rooms")
	command(a, operation{
		id: "setRole", method: http.MethodPut, path: one + "/role", tag: tag, summary: "Change a user's role",
		about: "The host and co-hosts can assign roles below their own, and the host can transfer the room. Set your own role to " +
			"listener to leave the stage.",
	}, func(in *personAnd[roleBody]) (string, room.Command) {
		return in.Room, room.SetRole{User: in.User, Role: in.Body.Role}
	})
	command(a, operation{
		id: "mute", method: http.MethodPost, path: one + "/mute", tag: tag, summary: "Mute a user",
		about: "Users can mute themselves. The host and co-hosts can mute users with a lower role.", operator: true,
	}, func(in *personAnd[*reasonBody]) (string, room.Command) {
		return in.Room, room.Mute{User: in.User, Reason: in.Body.text()}
	})
	command(a, operation{
		id: "unmute", method: http.MethodDelete, path: one + "/mute", tag: tag, summary: "Unmute yourself",
		about: "Users can unmute only themselves.",
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Unmute{User: in.User} })
	command(a, operation{
		id: "remove", method: http.MethodDelete, path: one, tag: tag, summary: "Remove or ban a user",
		about: "Ends the user's sessions and removes their role and request to speak. The host and co-hosts can remove users with a " +
			"lower role. The operator can remove anyone.", operator: true,
	}, func(in *personAnd[*removeBody]) (string, room.Command) {
		c := room.Remove{User: in.User}
		if in.Body != nil {
			c.Ban, c.Everywhere, c.Reason, c.Called = in.Body.Ban, in.Body.Everywhere, in.Body.Reason, in.Body.Name
		}
		return in.Room, c
	})
	command(a, operation{
		id: "warn", method: http.MethodPost, path: one + "/warn", tag: tag, summary: "Warn a user",
		about: "The warning is visible to the user, the host and co-hosts, or to everyone if it is public. Reaching " +
			"policy.warningsMax triggers the policy's sanction. The host and co-hosts can warn users with a lower role.", operator: true,
	}, func(in *personAnd[warnBody]) (string, room.Command) {
		return in.Room, room.Warn{User: in.User, Called: in.Body.Name, Reason: in.Body.Reason, Public: in.Body.Public}
	})
	command(a, operation{
		id: "unban", method: http.MethodDelete, path: "/v1/rooms/{room}/bans/{user}", tag: tag, summary: "Lift a ban",
		about: "Requires the host or co-host role.", operator: true,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Unban{User: in.User} })
}

func (in *requestCall) brief() bool  { return in.Brief }
func (in *withdrawCall) brief() bool { return in.Brief }

func (a *API) registerRequests() {
	const tag, all, one = "Requests to speak", "/v1/rooms/{room}/requests", "/v1/rooms/{room}/requests/{user}"
	command(a, operation{
		id: "request", method: http.MethodPost, path: all, tag: tag, summary: "Ask to speak",
		about: "Repeating the request has no effect.",
	}, func(in *requestCall) (string, room.Command) {
		c := room.Request{}
		if in.Body != nil {
			c.Note = in.Body.Note
		}
		return in.Room, c
	})
	command(a, operation{
		id: "withdraw", method: http.MethodDelete, path: all, tag: tag, summary: "Withdraw your request to speak",
	}, func(in *withdrawCall) (string, room.Command) { return in.Room, room.Withdraw{} })
	command(a, operation{
		id: "approve", method: http.MethodPost, path: one + "/approve", tag: tag, summary: "Approve a request to speak",
		about: "The user joins the stage muted. Requires the host or co-host role.",
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Approve{User: in.User} })
	command(a, operation{
		id: "denyAll", method: http.MethodPost, path: "/v1/rooms/{room}/deny-all", tag: tag, summary: "Deny all requests to speak",
		about: "Requires the host or co-host role.",
	}, func(in *roomCall) (string, room.Command) { return in.Room, room.DenyAll{} })
	command(a, operation{
		id: "deny", method: http.MethodPost, path: one + "/deny", tag: tag, summary: "Deny a request to speak",
		about: "Requires the host or co-host role.",
	}, func(in *personAnd[*reasonBody]) (string, room.Command) {
		return in.Room, room.Deny{User: in.User, Reason: in.Body.text()}
	})
}
