// Package routes holds the core's routes of the public API: rooms, the stage, moderation, guests, sign-in, profiles and node discovery.
// They are registered as a feature's routes are, through an api.Extension. A handler decodes a request, passes its command to package
// control, and returns a result or an error. Package api has applied the route's policy before the handler runs.
package routes

import (
	"errors"
	"reflect"
	"time"

	"rotunda/control/api"
)

// routes holds what the handlers share.
type routes struct {
	*api.Router
	cfg          api.Config
	limits       api.Limiters
	countHistory countHistory
}

func newRoutes(r *api.Router) *routes {
	return &routes{Router: r, cfg: r.Config(), limits: r.Limiters()}
}

// Extension returns the core's routes. It must be the first of a node's extensions, because features place their problem types relative to its own.
func Extension() api.Extension {
	return api.Extension{
		Routes: func(r *api.Router) { newRoutes(r).register() }, Problems: problems,
		SchemaNames: map[reflect.Type]string{reflect.TypeFor[listedRoom](): "RoomSummary"},
	}
}

func (a *routes) register() {
	a.registerRooms()
	a.registerPeople()
	a.registerStage()
	a.registerProfiles()
	a.registerSignIn()
	a.registerGuests()
	a.registerRecovery()
	a.registerHostToken()
	a.registerHosts()
	a.registerShows()
	a.registerTeams()
	a.registerReports()
	a.registerAllRooms()
	a.registerMesh()
	a.registerRoomTokens()
}

var (
	errGuests       = errors.New("guests are not allowed")
	errSignIn       = errors.New("sign-in is not configured")
	errNotSignedIn  = errors.New("this browser has no pending sign-in")
	errPictures     = errors.New("avatars are disabled on this node")
	errCreator      = errors.New("a token with the room:create scope is required")
	errNoShows      = errors.New("some nodes do not support shows")
	errNoRedirects  = errors.New("some nodes do not support feed redirects")
	errNoAttendance = errors.New("this node does not support attendance")
)

var problems = []api.ProblemType{
	{Err: errSignIn, Status: 403, Type: "sign-in-off", Title: "Sign-in is not configured", Before: "sign-in-refused"},
	{Err: errNotSignedIn, Status: 403, Type: "not-signed-in", Title: "This browser has no pending sign-in", Before: "sign-in-refused"},
	{
		Err: errNoAttendance, Status: 503, Type: "upgrading", Title: "Attendance is available once every node of the mesh is upgraded",
		RetryAfter: 5 * time.Second, Before: "wrong-room",
	},
	{
		Err: errNoShows, Status: 503, Type: "upgrading", Title: "Shows are available once every node of the mesh is upgraded",
		RetryAfter: 5 * time.Second, Before: "wrong-room",
	},
	{
		Err: errNoRedirects, Status: 503, Type: "upgrading", Title: "A feed can redirect once every node of the mesh is upgraded",
		RetryAfter: 5 * time.Second, Before: "wrong-room",
	},
	{Err: errPictures, Status: 403, Type: "pictures-off", Title: "Avatars are disabled", Before: "wrong-room"},
	{Err: errCreator, Status: 403, Type: "may-not-create", Title: "You are not allowed to create rooms", Before: "banned"},
	{Err: errGuests, Status: 403, Type: "guests-off", Title: "Guest access is disabled", Before: "banned"},
}
