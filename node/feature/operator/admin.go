package operator

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/control/report"
	"rotunda/control/room"
	"rotunda/internal/problem"
	"rotunda/node/feature"
	"rotunda/node/ops/admin"
)

// actions lists the routes that the moderation commands share with the operator API.
var actions = feature.Actions[*routes]{Spec: admin.Spec{NeedsStart: true, BodyMax: api.BodyMax, BodyOptional: true}}

// AdminProblems returns the problems of each node that answers.
var AdminProblems = admin.Declare[admin.None, map[rotunda.NodeID][]problem.Problem](admin.Spec{Pattern: "GET /v1/problems", NeedsStart: true})

// pageSize returns the limit of a request for a list. Only a request to the admin port can have none.
func pageSize(limit int) int { return cmp.Or(limit, 1<<30) }

// missingError is [people.ErrUnknown] with a message that names what is missing.
type missingError string

func (e missingError) Error() string { return string(e) }
func (missingError) Unwrap() error   { return people.ErrUnknown }

// describeMissing replaces the message of [people.ErrUnknown] or [report.ErrUnknown] with text. It returns other errors unchanged.
func describeMissing(err error, text string) error {
	if errors.Is(err, people.ErrUnknown) || errors.Is(err, report.ErrUnknown) {
		return missingError(text)
	}
	return err
}

func (a *routes) adminHandlers() []admin.Handler {
	all := append(actions.Handlers(a), AdminProblems.Handle(a.collector.problems))
	for i := range all {
		all[i].Serve = a.withAPIErrors(all[i].Serve)
	}
	return all
}

// withAPIErrors gives a request an ID, and responds to the errors of next with the statuses and texts of the operator API.
func (a *routes) withAPIErrors(next admin.Serve) admin.Serve {
	return func(w http.ResponseWriter, r *http.Request) (err error) {
		api.Identified(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { err = next(w, r) })).ServeHTTP(w, r)
		if err == nil {
			return nil
		}
		if admin.HasStatus(err, http.StatusBadRequest) { // the request could not be decoded
			err = fmt.Errorf("%w: body: %v", room.ErrInvalid, err)
		}
		status, text := a.AdminError(err)
		if errors.As(err, new(missingError)) {
			text = err.Error()
		}
		return &admin.Error{Status: status, Text: text}
	}
}
