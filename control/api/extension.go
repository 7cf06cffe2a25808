package api

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
)

// Extension holds the core's or a feature's additions to the API. Every field may be empty.
type Extension struct {
	// Routes adds the feature's routes to the table.
	Routes func(*Router)
	// Remote is set at an edge that does not run the feature. The edge then proxies or redirects its routes, and never calls their handlers.
	Remote   bool
	Problems []ProblemType
	// SchemaNames names the OpenAPI schemas whose Go types have ambiguous names.
	SchemaNames map[reflect.Type]string
	// Callbacks is the "webhooks" object of the OpenAPI document, which describes requests that the node sends. Only one
	// extension may set it.
	Callbacks json.RawMessage
}

// ProblemType maps an error to a problem response (RFC 9457).
type ProblemType struct {
	Err        error // nil for a type that is documented but no longer returned
	Status     int
	Type       string // follows "urn:rotunda:problem:"; clients branch on it, so it must never change
	Title      string
	Detail     bool          // the error's text is meant for the caller
	RetryAfter time.Duration // 0: no Retry-After header
	// Before names the type that follows this one in the OpenAPI document. If it is empty, this one comes last.
	Before string
}

// Invalid returns the problem type of an error that means that a request is not valid.
func Invalid(err error) ProblemType {
	return ProblemType{Err: err, Status: http.StatusUnprocessableEntity, Type: "invalid", Title: "The request is not valid", Detail: true}
}

// Unknown returns the problem type of an error that means that a resource does not exist.
func Unknown(err error) ProblemType {
	return ProblemType{Err: err, Status: http.StatusNotFound, Type: "unknown", Title: "Resource not found", Detail: true}
}

// problemTable returns the core's error table with the rows of the extensions.
func problemTable(extensions []Extension) []rule {
	table := slices.Clone(rules)
	for _, e := range extensions {
		for _, p := range e.Problems {
			i := slices.IndexFunc(table, func(r rule) bool { return r.slug == p.Before })
			if i < 0 {
				i = len(table)
			}
			table = slices.Insert(table, i, rule{err: p.Err, status: p.Status, slug: p.Type, title: p.Title, tell: p.Detail, retry: p.RetryAfter})
		}
	}
	return table
}

// Content documents a body that is not JSON.
type Content struct {
	Description string
	Types       []string // media types
	Binary      bool
	NoSchema    bool     // the media types are listed without a schema
	Headers     []Header // of a response
	// Event is the type of each event's data, if the body is an event stream. EventDescription describes it.
	Event            reflect.Type
	EventDescription string

	events func(huma.Registry) *huma.Schema // describes an event stream that has several types of event
}

// Header documents a response header whose value is a string.
type Header struct{ Name, Format, About string }

// response returns the OpenAPI form of a response.
func (a *Router) response(c Content) *huma.Response {
	r := &huma.Response{Description: c.Description, Content: a.mediaTypes(c)}
	for _, h := range c.Headers {
		if r.Headers == nil {
			r.Headers = map[string]*huma.Header{}
		}
		r.Headers[h.Name] = &huma.Header{Schema: &huma.Schema{Type: huma.TypeString, Format: h.Format}, Description: h.About}
	}
	return r
}

// mediaTypes returns the OpenAPI form of c.
func (a *Router) mediaTypes(c Content) map[string]*huma.MediaType {
	if c.events != nil {
		return map[string]*huma.MediaType{"text/event-stream": {Schema: c.events(a.huma.OpenAPI().Components.Schemas)}}
	}
	if c.Event != nil {
		event := a.huma.OpenAPI().Components.Schemas.Schema(c.Event, true, "")
		return map[string]*huma.MediaType{"text/event-stream": {Schema: &huma.Schema{Type: huma.TypeArray, Description: c.EventDescription, Items: event}}}
	}
	var all map[string]*huma.MediaType
	for _, t := range c.Types {
		schema := &huma.Schema{Type: huma.TypeString}
		if c.Binary {
			schema.Format = "binary"
		} else if c.NoSchema {
			schema = nil
		}
		if all == nil {
			all = map[string]*huma.MediaType{}
		}
		all[t] = &huma.MediaType{Schema: schema}
	}
	return all
}

// RegisterStream is like Register, for an operation that writes its response itself. open checks the request and returns
// the function that responds. That function may return an error only if it has not started the response.
func RegisterStream[I any](to Registrar, op Operation, open func(context.Context, *I) (Stream, error)) {
	Register(to, op, func(ctx context.Context, in *I) (*huma.StreamResponse, error) {
		serve, err := open(ctx, in)
		if err != nil {
			return nil, err
		}
		return &huma.StreamResponse{Body: func(hc huma.Context) {
			r, w := humago.Unwrap(hc)
			if err := serve(w, r); err != nil {
				to.router().Refuse(w, r, err)
			}
		}}, nil
	})
}

// A Stream writes the response of an operation.
type Stream func(http.ResponseWriter, *http.Request) error
