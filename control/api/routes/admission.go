package routes

import (
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
)

type (
	// AdmissionFields holds the request fields that control who may enter a private room. The type is exported because
	// the OpenAPI schema omits unexported embedded types.
	AdmissionFields struct {
		SignedIn *bool             `json:"signedIn,omitempty" example:"false" doc:"Admit every user who is not a guest: those who signed in, and holders of your back end's tokens that name no room."`
		Members  *[]rotunda.UserID `json:"members,omitempty" nullable:"false" maxItems:"200" example:"[]" doc:"Admit these users. Replaces the list."`
		Key      *string           `json:"key,omitempty" maxLength:"64" pattern:"^[A-Za-z0-9_-]*$" example:"" doc:"Admit holders of the invitation link /r/{room}#key=KEY. Choose 20 to 64 random characters. A new key replaces the old one, and an empty key revokes the link."`
	}
	admissionBody struct {
		Visibility *room.Visibility `json:"visibility,omitempty" enum:"public,unlisted,private" example:"unlisted" doc:"A room can switch between public and unlisted. It can be made private only at creation, and then stays private."`
		AdmissionFields
	}
)

func (f *AdmissionFields) command(v *room.Visibility) room.SetAdmission {
	if f == nil {
		return room.SetAdmission{Visibility: v}
	}
	return room.SetAdmission{Visibility: v, SignedIn: f.SignedIn, Members: f.Members, Key: f.Key}
}

func (a *routes) registerAdmission() {
	api.Command(a, api.Operation{
		ID: "setAdmission", Storage: api.Reserved, Method: http.MethodPatch, Path: "/v1/rooms/{room}/admission", Tag: "Rooms",
		Summary: "Change who can find and enter a room",
		About: "Omitted fields are unchanged. Listeners who lose access are disconnected. Requires the host or co-host role. Also " +
			"works after the room has ended. A link that is revoked or replaced ends in every occurrence of a series.", OperatorMay: true,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.AuditModeration,
	}, func(in *api.RoomAnd[admissionBody]) (string, room.Command) {
		return in.Room, in.Body.command(in.Body.Visibility)
	})
}
