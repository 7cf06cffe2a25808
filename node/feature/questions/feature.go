// Package questions lets listeners write questions and vote, and lets hosts run polls.
//
// Questions and votes are rows in the room's table (store.go). Any core node writes them, in batches, and acknowledges them
// once they are stored, so they survive the loss of any node. A node that needs them watches the table and keeps a copy
// (replica.go, package board). Only what everyone sees is in the room's log: the current question, the chapters of answered
// questions, and the polls with their totals.
//
// Invariant: a poll's final counts include every acknowledged vote, once for each user.
package questions

import (
	"net/http"
	"reflect"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/feature/questions/board"
)

// Feature serves written questions and polls.
func Feature() feature.Definition {
	return feature.Definition{Name: "questions", Open: open, Routes: remoteRoutes}
}

func remoteRoutes(r *api.Router) { new(service).extension().Routes(r) }

func open(h *feature.Host) (feature.Feature, error) {
	sv := &service{host: h, replicas: map[rotunda.RoomID]*replica{}}
	h.Rooms.Observe(sv.observe)
	return feature.Feature{API: sv.extension(), Prune: sv.prune, UserData: sv.userData, Provides: sv}, nil
}

func (sv *service) extension() api.Extension {
	return api.Extension{
		Routes: func(r *api.Router) {
			a := &routes{r, r.Config(), sv}
			sv.access = a.cfg.Access
			a.registerQuestions()
			a.registerModeration()
			a.registerPolls()
			a.registerExports()
		},
		SchemaNames: map[reflect.Type]string{
			reflect.TypeFor[room.Question](): "CurrentQuestion", reflect.TypeFor[*room.Question](): "CurrentQuestion",
			reflect.TypeFor[questionBody](): "Question",
		},
		Problems: []api.ProblemType{
			api.Unknown(board.ErrUnknown), api.Unknown(errUnknownPoll),
			{Err: errOff, Status: http.StatusForbidden, Type: "questions-off", Title: "This room does not accept written questions"},
			{Err: board.ErrTooSoon, Status: http.StatusTooManyRequests, Type: "too-soon", Title: "Wait before you ask again", Detail: true, RetryAfter: board.AskInterval},
		},
	}
}
