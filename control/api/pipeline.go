package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/access"
	"rotunda/control/auth/token"
	"rotunda/control/room"
	"rotunda/internal/etag"
)

// pipeline lists the steps of every request to the public port, in order. Each step reads its policy from the request's route.
// An error ends the request.
//
// Admission precedes authentication, because a private room answers 404 and not 401 to a caller without a token. Consistency
// precedes it too, so that a token is checked against the latest revocations.
var pipeline = []func(*exchange) error{
	(*exchange).identify,
	(*exchange).allowOrigins,
	(*exchange).restoreETags,
	(*exchange).place,
	(*exchange).limitAddress,
	(*exchange).limitQuery,
	(*exchange).fetchRoom,
	(*exchange).checkRegion,
	(*exchange).checkAdmission,
	(*exchange).yield,
	(*exchange).limitBody,
	(*exchange).awaitConsistency,
	(*exchange).checkToken,
	(*exchange).limitCaller,
	(*exchange).auditRead,
	(*exchange).handle, // idempotency, the budget, and the route's handler
}

// errAnswered is returned by a step that has written the response.
var errAnswered = errors.New("the request has been answered")

// exchange is the state of one request in the pipeline.
type exchange struct {
	*Router
	route *route
	w     http.ResponseWriter
	r     *http.Request

	room        rotunda.RoomID // the room that the request names, not yet validated
	guarded     bool           // the pipeline protects that room
	address     string
	credentials credentials
	admitted    admission    // zero unless the room is private
	claims      token.Claims // zero without a valid token
	tokenErr    error        // why a route with IgnoresBadToken has no claims
}

type exchangeKey struct{}

// exchangeOf returns the exchange of a request to the public port, or nil for any other context.
func exchangeOf(ctx context.Context) *exchange {
	x, _ := ctx.Value(exchangeKey{}).(*exchange)
	return x
}

// run passes a request through the pipeline.
func (a *Router) run(rt *route, w http.ResponseWriter, r *http.Request) {
	x := &exchange{Router: a, route: rt, w: w, r: r}
	defer x.finish(r.Body)
	for _, step := range pipeline {
		if err := step(x); err != nil {
			if !errors.Is(err, errAnswered) {
				setAPIHeaders(w.Header())
				a.Refuse(x.w, x.r, err)
			}
			return
		}
	}
}

// finish counts the response to a call that this node has served. sent is the request's original body.
func (x *exchange) finish(sent io.Reader) {
	if w, ok := x.w.(*statusWriter); ok {
		x.linger(w, sent)
		x.cfg.Metrics.HTTPResponses.With(strconv.Itoa(w.status/100) + "xx").Inc()
	}
	x.w, x.r = nil, nil // a session may keep the request's context
}

// refusal passes err to the route's Refuse function, if it has one.
func (x *exchange) refusal(err error) error {
	if err == nil || x.route.Refuse == nil {
		return err
	}
	setAPIHeaders(x.w.Header())
	x.route.Refuse(x.w, x.r, err)
	return errAnswered
}

// identify reads the request's room, address and credentials, and gives it an ID.
func (x *exchange) identify() error {
	r, rt := x.r, x.route
	if x.room = rotunda.RoomID(r.PathValue("room")); x.room == "" && rt.Guard == AdmissionOnly {
		x.room = rotunda.RoomID(r.URL.Query().Get("room"))
	}
	x.guarded = x.room != "" && rt.Guard != Unguarded && r.Method != http.MethodOptions
	x.address = x.ClientAddress(r)
	if rt.Tokens != NoTokens {
		x.credentials = x.credentialsOf(r, rt.TokenInQuery || x.guarded && x.room.Private())
	}
	ctx := context.WithValue(r.Context(), exchangeKey{}, x)
	ctx = context.WithValue(context.WithValue(ctx, addressKey{}, x.address), hostKey{}, r.Host)
	if rt.Kind != Web {
		ctx = withRequestID(ctx, x.w, r)
	}
	x.r = r.WithContext(ctx)
	return nil
}

// allowOrigins sets the CORS and security headers of an API call.
func (x *exchange) allowOrigins() error {
	if x.route.Kind.isCall() {
		setAPIHeaders(x.w.Header())
	}
	return nil
}

// restoreETags undoes the changes that a compressing proxy has made to the entity tags that the client returns. It leaves If-Range alone,
// because a range of the compressed body is not one of the original.
func (x *exchange) restoreETags() error {
	for _, name := range []string{"If-None-Match", "If-Match"} {
		if tags := x.r.Header.Get(name); tags != "" {
			x.r.Header.Set(name, etag.WithoutCoding(tags))
		}
	}
	return nil
}

// place proxies or redirects a request that an edge does not serve itself.
func (x *exchange) place() error {
	if p := x.route.Edge; x.edge != nil && p != Serve {
		switch core, reachable := x.edge.Core(); {
		case reachable && (p == Proxy || p == ProxyOrServe):
			x.edge.Proxy(x.w, x.r)
			return errAnswered
		case reachable:
			return x.redirectToCore(core)
		case p.needsCore():
			return errNoCore
		}
	}
	if x.route.Kind.isCall() {
		x.w = &statusWriter{ResponseWriter: x.w, status: http.StatusOK, large: x.r.ContentLength > unreadMax}
	}
	return nil
}

func (x *exchange) reads() bool {
	return x.r.Method == http.MethodGet || x.r.Method == http.MethodHead || x.r.Method == http.MethodOptions
}

// limitAddress counts the request against one rate limit of its address, before any step reads the log.
func (x *exchange) limitAddress() error {
	limiter := x.limits.commands
	switch {
	case x.route.Kind == Web && !x.guarded:
		return nil
	case x.route.Kind == Session:
		limiter = x.limits.sessions
	case x.reads():
		limiter = x.limits.reads
	}
	return x.refusal(x.Allow(limiter, x.address))
}

// parametersMax limits the parameters of a query, because several steps parse it. The longest valid one has about 110.
const parametersMax = 300

func (x *exchange) limitQuery() error {
	if strings.Count(x.r.URL.RawQuery, "&") >= parametersMax {
		return fmt.Errorf("query: %w: more than %d parameters", room.ErrInvalid, parametersMax)
	}
	return nil
}

// fetchRoom lets an edge obtain the request's room from its core node.
func (x *exchange) fetchRoom() error {
	if x.edge == nil || x.route.Edge != Serve || !x.guarded || x.room.Valid() != nil {
		return nil
	}
	v := Arrival{Room: x.room, Key: x.credentials.key, Media: x.route.Kind.isMedia(), Feed: x.route.Kind == Feed}
	if x.credentials.presented {
		c, _ := x.authenticate(x.r.Context(), &x.route.Operation, x.room, x.credentials.token) // a later step reports the error
		v.Token, v.User = x.credentials.token, c.User
	}
	if !x.edge.Enter(x.w, x.r, v) {
		return errAnswered
	}
	return nil
}

// checkRegion sends the client to another node if the room is restricted to other regions, or if this node is isolated and
// cannot load it.
func (x *exchange) checkRegion() error {
	ctx := x.r.Context()
	if x.passesWrongEdge() {
		self := x.cfg.Self
		self.State = rotunda.Alive
		x.SendTo(x.w, x.r, self)
		return errAnswered
	}
	if !x.guarded || x.route.Guard != Guarded {
		return nil
	}
	if x.room.Fenced() {
		if outside, ok := errors.AsType[*control.Outside](x.cfg.Control.Enter(ctx, x.room)); ok {
			return x.redirectInto(outside.Fence)
		}
	}
	return x.redirectTo(x.fallbackNodes(ctx, x.room))
}

// checkAdmission checks access to a private room. A caller without access gets the same response whether or not it exists.
func (x *exchange) checkAdmission() error {
	if !x.guarded || !x.room.Private() || x.route.Purpose == ForCaptionURL {
		return nil
	}
	ctx, admitted, err := x.admit(x.r.Context(), &x.route.Operation, x.room, x.credentials)
	if err != nil && x.route.Kind == Web && x.route.Refuse != nil {
		return x.refusal(err)
	} else if err != nil {
		return x.elsewhereOr(err)
	}
	x.admitted, x.r = admitted, x.r.WithContext(access.WithVisitor(ctx, admitted.Visitor))
	return nil
}

// yield delays requests of the audience, so that audio and the hosts' commands have priority. Other requests wait only for those of their
// own address.
func (x *exchange) yield() error {
	switch {
	case x.route.Crowd:
		return x.refusal(x.AwaitTurn(x.r.Context()))
	case !x.route.Kind.isMedia() && !x.awaitAddressTurn():
		return x.refusal(ErrOverloaded)
	}
	return nil
}

// awaitAddressTurn keeps one address from making many goroutines runnable, behind which the audio would wait. Its writes do not wait for its
// reads. The result is false if the client gives up meanwhile.
func (x *exchange) awaitAddressTurn() bool {
	return x.turns.Pass(x.r.Context(), strconv.FormatBool(x.reads())+x.address, x.cfg.AudioLate)
}

// limitBody bounds the size of a call's body, and the time that it may take to arrive.
func (x *exchange) limitBody() error {
	if !x.route.Kind.isCall() {
		return nil
	}
	longest := int64(cmp.Or(x.route.BodyMax, BodyMax))
	if x.r.ContentLength > longest {
		return tooLarge(int(longest))
	}
	if !x.reads() { // even if the handler reads no body, the server reads it before the next request
		_ = http.NewResponseController(x.w).SetReadDeadline(time.Now().Add(bodyTime)) // fails only without a connection
	}
	x.r.Body = &body{io.LimitReader(x.r.Body, longest+1)} // the extra byte shows that the body is too long
	return nil
}

// awaitConsistency brings this node's state of the room up to date, as far as the route and the request require.
func (x *exchange) awaitConsistency() error {
	if x.guarded && !x.room.Private() { // admission has read the log of a private room
		if err := x.awaitOwnWrites(x.r, x.room); err != nil {
			return x.elsewhereOr(err)
		}
	}
	if level := x.route.Consistency; level == Strict || level == Preferred && x.cfg.Control.ProbeError() == nil {
		ctx, err := x.Sync(x.r.Context(), x.room)
		if level == Strict && errors.Is(err, control.ErrUnavailable) { // the handler reports other errors itself
			return err
		}
		x.r = x.r.WithContext(ctx)
	}
	return nil
}

// checkToken authenticates the caller, and stores the claims in the request's context.
func (x *exchange) checkToken() error {
	op, ctx := &x.route.Operation, x.r.Context()
	if !op.NeedsToken && (!op.AcceptsToken || !x.credentials.presented) {
		return nil
	}
	c, err := x.authenticate(ctx, op, x.room, x.credentials.token)
	switch {
	case err != nil && op.IgnoresBadToken:
		x.tokenErr = err
		return nil
	case err != nil:
		x.tokenRefused(x.r, err)
		return x.refusal(err)
	case op.NeedsToken && x.writes() && op.Consistency != Urgent && !op.SkipsProfile: // the command may record the user's name
		c = x.withProfileName(ctx, c)
	}
	x.claims, x.r = c, x.r.WithContext(context.WithValue(ctx, claimsKey{}, c))
	return nil
}

// writes reports whether the request is a call that may change something.
func (x *exchange) writes() bool { return x.route.Kind.isCall() && !x.reads() }

// caller returns the name under which the caller's rate limits and idempotency keys are kept.
func (x *exchange) caller() string {
	if x.route.NeedsToken {
		return "user " + string(x.claims.User)
	}
	return "address " + x.address
}

// limitCaller applies the user's rate limit for commands, and the route's rate limit.
func (x *exchange) limitCaller() error {
	if x.route.NeedsToken && x.writes() {
		if err := x.Allow(x.limits.userCommands, x.caller()); err != nil {
			return err
		}
	}
	if x.route.Rate == nil {
		return nil
	}
	return x.refusal(x.Allow(x.route.Rate, x.caller()))
}

func (x *exchange) auditsRead() bool {
	return x.route.Audit.when == AuditRead.when && x.r.Method != http.MethodHead
}

func (x *exchange) auditRead() error {
	if x.auditsRead() {
		x.auditAccess(x.r.Context(), x.route.AuditAction(), x.admitted)
	}
	return nil
}

// handle calls the route's handler. A write runs once for each Idempotency-Key, and only within the caller's budgets.
func (x *exchange) handle() error {
	rt, r := x.route, x.r
	if rt.Kind.isCall() {
		r = withoutKey(r)
	}
	if x.writes() && (rt.NeedsToken || rt.Once || rt.PerAddress) {
		return x.once(x.w, r, once{x.caller(), cmp.Or(rt.BodyMax, BodyMax)}, x.metered(rt.Operation, rt.handler))
	}
	if rt.Kind == Call || rt.Compressed {
		x.compressor.Serve(x.w, r, rt.handler)
		return nil
	}
	rt.handler(x.w, r)
	return nil
}

// AllowStoring lets a browser store the response to the request that ctx belongs to. It must revalidate it before each use.
func AllowStoring(ctx context.Context) {
	exchangeOf(ctx).w.Header().Set("Cache-Control", "private, no-cache")
}

// CookiesOf returns the cookies of the request that ctx belongs to.
func CookiesOf(ctx context.Context) []*http.Cookie { return exchangeOf(ctx).r.Cookies() }

// OriginOf returns the Origin header of the request that ctx belongs to.
func OriginOf(ctx context.Context) string { return exchangeOf(ctx).r.Header.Get("Origin") }
