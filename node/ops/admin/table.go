// Package admin is the admin port: its table of routes, the server's adapter and the client.
//
// A Route declares a method, a path and the types of the request and the response. The server binds a handler to it, and the client calls it.
// routes.go lists the routes of the core with their handlers. A feature adds its own to the same table with Declare or feature.Actions, and returns
// their handlers in feature.Feature.Admin.
//
// Anyone may call the monitoring routes, and Callers decides who may call the others. Commands and nodes of different releases talk to each
// other, so routes must stay compatible.
package admin

import (
	"net/http"
	"strings"
)

// Spec describes a route, apart from its types.
type Spec struct {
	Pattern string // the method and the path, as for http.ServeMux

	// NeedsStart makes the route respond with 503 until the node has started.
	NeedsStart bool
	// Monitoring routes are open to anyone, also on the metrics port. They must change nothing and reveal nothing about rooms or users.
	Monitoring bool
	Edge       EdgePolicy

	BodyMax      int64  // limits a JSON request, in bytes; the default is 4 KiB
	BodyOptional bool   // an empty request is the zero value
	BodyError    string // precedes the text of a decoding error

	Success int // the status of a successful response; the default is 200
	// Status returns the status for an error of the handler that is not an *Error. If it is nil, the status is 500.
	Status func(error) int
}

// EdgePolicy says whether an edge serves a route of Core. It refuses all other routes with 403.
type EdgePolicy int

const (
	EdgeReads EdgePolicy = iota // only GET is served
	EdgeServes
	EdgeRefuses
)

// Method returns the method of the pattern.
func (s Spec) Method() string {
	method, _, _ := strings.Cut(s.Pattern, " ")
	return method
}

// Path returns the path of the pattern.
func (s Spec) Path() string {
	_, path, _ := strings.Cut(s.Pattern, " ")
	return path
}

// Route is a route with a request of type In and a response of type Out.
//
// Both are JSON, with these exceptions. An In that starts with a "path" or "query" tag describes the whole request, as in the public API: such
// fields are parameters, and the optional field Body is JSON. An In of io.Reader is sent as it is. See also None and Stream.
type Route[In, Out any] struct {
	Spec
	values []string // of the path's wildcards
}

// None is an empty request, or a response without information.
type None struct{}

// Stream is a response that is not one JSON value. Read it with Route.Open.
type Stream struct{}

// entry is a row of the table.
type entry struct {
	Spec
	// bind returns the route's handler if it is a method of receiver, and otherwise nil. It is nil for a route of a feature.
	bind func(receiver any) Serve
}

// table lists all routes. It is complete and constant once the packages have been initialized.
var table []entry

// Table returns the routes of the core and of all features in the binary.
func Table() (all []Spec) {
	for _, e := range table {
		all = append(all, e.Spec)
	}
	return all
}

// Declare adds a route of a feature to the table. Call it only to initialize a package-level variable.
func Declare[In, Out any](s Spec) Route[In, Out] {
	table = append(table, entry{Spec: s})
	return Route[In, Out]{Spec: s}
}

// route adds a route of the core to the table. The guards run before the request is decoded.
func route[In, Out, R any](s Spec, handle func(R, *http.Request, In) (Out, error), guards ...func(R) error) Route[In, Out] {
	declared := Route[In, Out]{Spec: s}
	add(s, func(receiver R, w http.ResponseWriter, r *http.Request) error {
		for _, guard := range guards {
			if err := guard(receiver); err != nil {
				return err
			}
		}
		return declared.Handle(func(r *http.Request, in In) (Out, error) { return handle(receiver, r, in) }).Serve(w, r)
	})
	return declared
}

// stream is like route, for a handler that reads the request and writes the response itself.
func stream[In, R any](s Spec, serve func(R, http.ResponseWriter, *http.Request) error) Route[In, Stream] {
	add(s, serve)
	return Route[In, Stream]{Spec: s}
}

func add[R any](s Spec, serve func(R, http.ResponseWriter, *http.Request) error) {
	table = append(table, entry{s, func(receiver any) Serve {
		typed, ok := receiver.(R)
		if !ok {
			return nil
		}
		return func(w http.ResponseWriter, r *http.Request) error { return serve(typed, w, r) }
	}})
}

// handlersOf returns the handlers that are methods of receiver.
func handlersOf(receiver any) (all []Handler) {
	for _, e := range table {
		if e.bind == nil {
			continue
		}
		if serve := e.bind(receiver); serve != nil {
			all = append(all, Handler{e.Spec, serve})
		}
	}
	return all
}
