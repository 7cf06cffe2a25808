package routes

import (
	"net/http"

	"rotunda/control/api"
	"rotunda/control/room"
)

// registerSafety adds the calls that end a disruption: silencing, raid protection and exemptions from the loudness ceiling.
func (a *routes) registerSafety() {
	const tag, one, raid = "People", "/v1/rooms/{room}/participants/{user}", "/v1/rooms/{room}/raid"
	api.Command(a, api.Operation{
		ID: "silence", Method: http.MethodPut, Path: one + "/silence", Tag: tag, Summary: "Silence a user", Consistency: api.Urgent,
		About: "Mutes the user, who cannot unmute until a moderator allows it, even after leaving the stage and returning. The host and " +
			"co-hosts can silence users with a lower role.", OperatorMay: true,
		Edge: api.ProxyOrServe, Tokens: api.MediaTokens, Audit: api.AuditModeration,
	}, func(in *personAnd[*api.ReasonBody]) (string, room.Command) {
		return in.Room, room.Mute{User: in.User, Reason: in.Body.Text(), Hold: true}
	})
	api.Command(a, api.Operation{
		ID: "unsilence", Storage: api.Reserved, Method: http.MethodDelete, Path: one + "/silence", Tag: tag, Summary: "Allow a user to unmute",
		About: "The user stays muted until they unmute. This also works during a raid. The host and co-hosts can call it for users with a " +
			"lower role.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Unsilence{User: in.User} })
	api.Command(a, api.Operation{
		ID: "exempt", Method: http.MethodPut, Path: one + "/exemption", Tag: tag, Summary: "Exempt a speaker from the loudness ceiling",
		About: "The user need not be on stage yet. The exemption ends when they leave the stage or are removed. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Exempt{User: in.User, On: true} })
	api.Command(a, api.Operation{
		ID: "unexempt", Storage: api.Reserved, Method: http.MethodDelete, Path: one + "/exemption", Tag: tag, Summary: "End a speaker's exemption",
		About: "The loudness ceiling applies to the speaker again. Requires the host or co-host role.",
		Edge:  api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Exempt{User: in.User} })
	api.Command(a, api.Operation{
		ID: "startRaid", Method: http.MethodPut, Path: raid, Tag: "Rooms", Summary: "Turn raid protection on", Consistency: api.Urgent,
		About: "Silences everyone below co-host, refuses requests to speak and the speaker link, and pauses the rotation. New guests cannot " +
			"join, write questions or vote. The policy does not change. Requires the host or co-host role.", OperatorMay: true,
		Edge: api.ProxyOrServe, Tokens: api.MediaTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.StartRaid{} })
	api.Command(a, api.Operation{
		ID: "endRaid", Storage: api.Reserved, Method: http.MethodDelete, Path: raid, Tag: "Rooms", Summary: "Turn raid protection off",
		About: "Speakers can unmute again, unless they were silenced individually. Requires the host or co-host role.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomCall) (string, room.Command) { return in.Room, room.EndRaid{} })
}
