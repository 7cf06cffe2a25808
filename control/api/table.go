package api

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// route is an entry in the table of routes.
type route struct {
	Operation
	handler http.HandlerFunc // nil at an edge that does not run the route's feature
	variant *route           // for the requests that Operation.Variant matches
}

// Handle adds a route to the table. Unlike Register, it neither decodes requests nor documents the route. An empty Method
// matches the methods that have no route of their own. Handle panics if the operation's policy is incomplete. It must not be
// called once the router serves requests.
func (a *Router) Handle(op Operation, handler http.HandlerFunc) {
	rt := a.newRoute(op, handler)
	if v := op.Variant; v != nil {
		op.Edge, op.Tokens, op.Audit = v.Edge, v.Tokens, v.Audit
		rt.variant = a.newRoute(op, handler)
	}
	a.table[op.Pattern()] = rt
	a.mux.HandleFunc(op.Pattern(), func(w http.ResponseWriter, r *http.Request) {
		if rt.variant != nil && rt.Variant.Matches(r) {
			a.run(rt.variant, w, r)
		} else {
			a.run(rt, w, r)
		}
	})
}

func (a *Router) newRoute(op Operation, handler http.HandlerFunc) *route {
	if err := op.validate(); err != nil {
		panic(fmt.Sprintf("api: route %s: %v", op.Pattern(), err))
	}
	if !a.addingRemote {
		return &route{Operation: op, handler: handler}
	}
	if !op.Edge.needsCore() {
		panic(fmt.Sprintf("api: route %s: an edge cannot serve a feature that it does not run", op.Pattern()))
	}
	return &route{Operation: op}
}

// addRemote adds the routes of a feature that this edge does not run.
func (a *Router) addRemote(routes func(*Router)) {
	offered := a.offers
	a.addingRemote = true
	routes(a)
	a.addingRemote, a.offers = false, offered
}

// Handler serves every route in the table.
func (a *Router) Handler() http.Handler { return a.mux }

// Operations returns the table of routes, sorted by pattern.
func (a *Router) Operations() (all []Operation) {
	for _, pattern := range slices.Sorted(maps.Keys(a.table)) {
		all = append(all, a.table[pattern].Operation)
	}
	return all
}

// Pattern returns the pattern of the route for the method and path of r, or "" if there is none.
func (a *Router) Pattern(r *http.Request) string {
	if _, pattern := a.mux.Handler(r); a.table[pattern] != nil && a.table[pattern].Method != "" {
		return pattern
	}
	return ""
}

// decoders is the mux of package huma. It only keeps the handler of the last operation, which Register adds to the table.
type decoders struct {
	http.Handler
	last http.HandlerFunc
}

// HandleFunc implements humago.Mux.
func (d *decoders) HandleFunc(_ string, h func(http.ResponseWriter, *http.Request)) { d.last = h }

// registerFallbacks adds the routes for preflight requests and for unknown paths and methods. An edge passes an unknown path
// on, because its core node may run a newer version.
func (a *Router) registerFallbacks() {
	isPreflight := func(r *http.Request) bool { return r.Method == http.MethodOptions && len(a.allowed(r)) > 0 }
	for path, tokens := range map[string]Tokens{"/v1/": NoTokens, "/v1/rooms/{room}": MediaTokens, "/v1/rooms/{room}/": MediaTokens} {
		a.Handle(Operation{
			Path: path, Edge: Proxy, Tokens: tokens, Audit: NotAudited,
			Variant: &Variant{Name: "preflight", Matches: isPreflight, Edge: Serve, Tokens: NoTokens, Audit: NotAudited},
		}, a.serveFallback)
	}
}

func (a *Router) serveFallback(w http.ResponseWriter, r *http.Request) {
	allowed := a.allowed(r)
	if len(allowed) == 0 {
		a.Refuse(w, r, ErrNoPath)
		return
	}
	w.Header().Set("Allow", strings.Join(append(allowed, http.MethodOptions), ", "))
	if r.Method == http.MethodOptions {
		preflight(w)
	} else {
		a.Refuse(w, r, errMethod)
	}
}

// allowed lists the methods that have a route for the path of r.
func (a *Router) allowed(r *http.Request) []string {
	probe := *r
	methods := []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}
	return slices.DeleteFunc(methods, func(m string) bool {
		probe.Method = m
		return a.Pattern(&probe) == ""
	})
}
