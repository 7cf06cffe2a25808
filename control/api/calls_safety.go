package api

import (
	"net/http"

	"rotunda/control/room"
)

// registerSafety adds the calls that end a disruption: silencing, raid protection and exemptions from the loudness ceiling.
func (a *API) registerSafety() {
	const tag, one, raid = "People", "/v1/rooms/{room}/participants/{user}", "/v1/rooms/{room}/raid"
	Command(a, Operation{
		ID: "silence", Method: http.MethodPut, Path: one + "/silence", Tag: tag, Summary: "Silence a user", Consistency: Urgent,
		About: "Mutes the user, who cannot unmute until a moderator allows it, even after leaving the stage and returning. The host and " +
			"co-hosts can silence users with a lower role.", OperatorMay: true,
		Edge: ProxyOrServe, Tokens: MediaTokens, Audit: AuditModeration,
	}, func(in *personAnd[*ReasonBody]) (string, room.Command) {
		return in.Room, room.Mute{User: in.User, Reason: in.Body.Text(), Hold: true}
	})
	Command(a, Operation{
		ID: "unsilence", Storage: Reserved, Method: http.MethodDelete, Path: one + "/silence", Tag: tag, Summary: "Allow a user to unmute",
		About: "The user stays muted until they unmute. This also works during a raid. The host and co-hosts can call it for users with a " +
			"lower role.", OperatorMay: true,
		Edge: Proxy, Tokens: RoomTokens, Audit: AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Unsilence{User: in.User} })
	Command(a, Operation{
		ID: "exempt", Method: http.MethodPut, Path: one + "/exemption", Tag: tag, Summary: "Exempt a speaker from the loudness ceiling",
		About: "The exemption ends when the speaker leaves the stage. Requires the host or co-host role.",
		Edge:  Proxy, Tokens: RoomTokens, Audit: AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Exempt{User: in.User, On: true} })
	Command(a, Operation{
		ID: "unexempt", Storage: Reserved, Method: http.MethodDelete, Path: one + "/exemption", Tag: tag, Summary: "End a speaker's exemption",
		About: "The loudness ceiling applies to the speaker again. Requires the host or co-host role.",
		Edge:  Proxy, Tokens: RoomTokens, Audit: AuditModeration,
	}, func(in *personCall) (string, room.Command) { return in.Room, room.Exempt{User: in.User} })
	Command(a, Operation{
		ID: "startRaid", Method: http.MethodPut, Path: raid, Tag: "Rooms", Summary: "Turn raid protection on", Consistency: Urgent,
		About: "Silences everyone below co-host, refuses requests to speak and the speaker link, and pauses the rotation. New guests cannot " +
			"join, write questions or vote. The policy does not change. Requires the host or co-host role.", OperatorMay: true,
		Edge: ProxyOrServe, Tokens: MediaTokens, Audit: AuditModeration,
	}, func(in *RoomCall) (string, room.Command) { return in.Room, room.StartRaid{} })
	Command(a, Operation{
		ID: "endRaid", Storage: Reserved, Method: http.MethodDelete, Path: raid, Tag: "Rooms", Summary: "Turn raid protection off",
		About: "Speakers can unmute again, unless they were silenced individually. Requires the host or co-host role.", OperatorMay: true,
		Edge: Proxy, Tokens: RoomTokens, Audit: AuditModeration,
	}, func(in *RoomCall) (string, room.Command) { return in.Room, room.EndRaid{} })
}
