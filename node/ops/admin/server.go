package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"

	"rotunda/control/audit"
	"rotunda/node/internal/httpserver"
	"rotunda/node/ops/join"
)

// bodyMax is the default of Spec.BodyMax.
const bodyMax = 4 << 10

var (
	errStarting  = &Error{Status: http.StatusServiceUnavailable, Text: join.ErrStarting.Error()}
	errLogClosed = &Error{Status: http.StatusServiceUnavailable, Text: "the control log is not open yet"}
	errEdge      = &Error{Status: http.StatusForbidden, Text: "this node is an edge: use the admin address of a core node"}
)

// Serve responds to a request, or returns an error before it has responded.
type Serve func(http.ResponseWriter, *http.Request) error

// Handler is a route with the function that serves it.
type Handler struct {
	Spec
	Serve Serve
}

// Handle binds a function to the route. A request that cannot be decoded results in an *Error with the status 400.
func (route Route[In, Out]) Handle(handle func(*http.Request, In) (Out, error)) Handler {
	return Handler{route.Spec, func(w http.ResponseWriter, r *http.Request) error {
		in, err := route.decode(w, r)
		if err != nil {
			return &Error{Status: http.StatusBadRequest, Text: route.BodyError + err.Error()}
		}
		out, err := handle(r, in)
		switch {
		case err != nil:
			return err
		case route.Success == http.StatusNoContent:
			w.WriteHeader(route.Success)
		default:
			httpserver.JSON(w, cmp.Or(route.Success, http.StatusOK), out)
		}
		return nil
	}}
}

func (route Route[In, Out]) decode(w http.ResponseWriter, r *http.Request) (in In, err error) {
	var body any = &in
	if hasParameters[In]() {
		body = readParameters(r, &in)
	}
	switch body.(type) {
	case nil, *None:
		return in, nil
	}
	err = json.NewDecoder(http.MaxBytesReader(w, r.Body, cmp.Or(route.BodyMax, bodyMax))).Decode(body)
	if route.BodyOptional && errors.Is(err, io.EOF) {
		err = nil
	}
	return in, err
}

// newMux returns a mux of the handlers.
func newMux(handlers []Handler, started func() bool) *http.ServeMux {
	mux := http.NewServeMux()
	for _, h := range handlers {
		mux.HandleFunc(h.Pattern, func(w http.ResponseWriter, r *http.Request) {
			if h.NeedsStart && !started() {
				errStarting.write(w)
			} else if err := h.Serve(w, r); err != nil {
				h.errorOf(err).write(w)
			}
		})
	}
	return mux
}

// errorOf returns the response for an error of the route's handler. It has the whole text, because the caller is an operator.
func (s Spec) errorOf(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	e := &Error{Status: http.StatusInternalServerError, Text: err.Error()}
	if s.Status != nil {
		e.Status = s.Status(err)
	}
	return e
}

func (e *Error) write(w http.ResponseWriter) {
	if e.Body != nil {
		httpserver.JSON(w, e.Status, e.Body)
		return
	}
	httpserver.JSON(w, e.Status, e)
}

// Handler returns the handler of the admin port. It passes the paths that Core lacks to the result of services, which is a
// Services.Mux, or nil while the control log is not open. Pass the server to Callers.Identify.
func (c *Core) Handler(services func() *http.ServeMux) http.Handler {
	handlers := handlersOf(c)
	mux, specs := newMux(handlers, c.Node.Started), map[string]Spec{}
	for _, h := range handlers {
		specs[h.Pattern] = h.Spec
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pattern := patternAt(mux, r)
		spec := specs[pattern]
		if !spec.Monitoring {
			caller, refusal := c.Callers.authenticate(r)
			if refusal != nil {
				c.Callers.challenge(w.Header())
				refusal.write(w)
				return
			}
			r = r.WithContext(audit.WithCaller(r.Context(), caller))
		}
		onEdge := spec.Edge == EdgeServes || pattern != "" && spec.Edge == EdgeReads && r.Method == http.MethodGet
		switch rest := services(); {
		case c.Edge && !onEdge:
			errEdge.write(w)
		case pattern != "":
			mux.ServeHTTP(w, r)
		case rest == nil:
			errLogClosed.write(w)
		default:
			rest.ServeHTTP(w, r)
		}
	})
}

// patternAt returns a pattern of mux that has the path of r, preferably with its method, or "" if there is none.
func patternAt(mux *http.ServeMux, r *http.Request) string {
	for _, method := range []string{r.Method, http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete} {
		if _, pattern := mux.Handler(&http.Request{Method: method, Host: r.Host, URL: r.URL}); pattern != "" {
			return pattern
		}
	}
	return ""
}

// MonitoringHandler returns the handler of the metrics port.
func (c *Core) MonitoringHandler() http.Handler {
	return newMux(slices.DeleteFunc(handlersOf(c), func(h Handler) bool { return !h.Monitoring }), c.Node.Started)
}

// Mux returns the routes that need the control log.
func (s *Services) Mux() *http.ServeMux {
	handlers := slices.Concat(handlersOf(s), s.Features)
	if s.Log != nil {
		handlers = append(handlers, handlersOf(etcdLog{s.Log, s.Audit})...)
	}
	return newMux(handlers, s.Started)
}
