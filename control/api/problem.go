package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/feed"
	"rotunda/control/api/ranking"
	"rotunda/control/auth/oidc"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/budget"
	"rotunda/control/delivery"
	"rotunda/control/live"
	"rotunda/control/people"
	"rotunda/control/report"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

// problemPrefix starts the type of every problem (RFC 9457 §3.1.1). What follows is stable: programs branch on it.
const problemPrefix = "urn:rotunda:problem:"

// problem is an error as the API tells it (RFC 9457). It is an error itself: WriteProblem passes it on as it is. The
// decoder in front of the handlers finds its exported methods by name.
type problem struct {
	Type   string              `json:"type" format:"uri" example:"urn:rotunda:problem:forbidden" doc:"A stable, machine-readable identifier of the error."`
	Title  string              `json:"title" example:"You may not do that here" doc:"A human-readable summary of the error type."`
	Status int                 `json:"status" example:"403" doc:"The HTTP status code."`
	Detail string              `json:"detail,omitempty" example:"approve as listener: not allowed" doc:"An explanation of this occurrence of the error."`
	Errors []fieldProblem      `json:"errors,omitempty" doc:"The first 10 validation errors, for individual parts of the request, or the cause of a refusal."`
	Edges  []ranking.EdgeEntry `json:"edges,omitempty" doc:"For the type elsewhere: the nodes to try instead, best first."`
	// Regions is no secret of the room: any node of the mesh can read it in the log (ADR 19).
	Regions []rotunda.Region `json:"regions,omitempty" nullable:"false" doc:"For the types elsewhere and regions-away: the regions that the room is restricted to."`
	Reason  string           `json:"reason,omitempty" example:"Third time." doc:"For the type banned: the host's reason, if one was given."`
	RetryAt *time.Time       `json:"retryAt,omitempty" doc:"For the type full: when a spent storage budget allows the request again."`
	Ban     *meshBan         `json:"ban,omitempty" doc:"For the type banned-everywhere: why the user is banned, and how to appeal."`

	Request string `json:"request,omitempty" example:"9f86d081884c7d65" doc:"The request ID, as in the X-Request-Id header."`

	retryAfter time.Duration // 0: no header
}

type meshBan struct {
	Reason  string `json:"reason,omitempty" example:"Spam." doc:"The operator's reason, if one was given."`
	Contact string `json:"contact,omitempty" format:"uri" example:"mailto:help@example.org" doc:"The operator's contact page or email address."`
}

// fieldProblem is what is wrong with one part of a request.
type fieldProblem struct {
	Location string `json:"location,omitempty" example:"body.title" doc:"The location of the error in the request."`
	Message  string `json:"message" example:"expected length <= 120" doc:"A description of the error."`
	Code     string `json:"code,omitempty" enum:"too-long,blank,not-a-link,floor-taken,silenced,raid,locked" doc:"A machine-readable cause. More may be added."`
}

// codeOf returns the cause of an error whose problem type has several, or "".
func codeOf(err error) string {
	switch {
	case errors.Is(err, sanitize.ErrLong):
		return "too-long"
	case errors.Is(err, sanitize.ErrBlank):
		return "blank"
	case errors.Is(err, room.ErrNotALink):
		return "not-a-link"
	case errors.Is(err, room.ErrFloorTaken):
		return "floor-taken"
	case errors.Is(err, room.ErrSilenced):
		return "silenced"
	case errors.Is(err, room.ErrRaid): // it wraps ErrLocked
		return "raid"
	case errors.Is(err, room.ErrLocked):
		return "locked"
	}
	return ""
}

// problem is the rule as an answer of this status.
func (r rule) problem(status int) *problem {
	return &problem{Type: problemPrefix + r.slug, Title: r.title, Status: status, retryAfter: r.retry}
}

func (p *problem) Error() string {
	if p.Detail == "" {
		return p.Title
	}
	return p.Title + ": " + p.Detail
}

// GetStatus is the HTTP status code.
func (p *problem) GetStatus() int { return p.Status }

// ContentType is the media type of a problem in place of JSON's own (RFC 9457 §3).
func (p *problem) ContentType(string) string { return "application/problem+json" }

// GetHeaders are the headers that go with the problem.
func (p *problem) GetHeaders() http.Header {
	h := http.Header{}
	if p.retryAfter > 0 {
		h.Set("Retry-After", strconv.FormatInt(int64(math.Ceil(p.retryAfter.Seconds())), 10))
	}
	if p.Status == http.StatusUpgradeRequired { // RFC 9110 §15.5.22
		h.Set("Upgrade", "websocket")
	}
	if p.Status == http.StatusUnauthorized { // RFC 6750 §3
		challenge := `Bearer realm="rotunda"`
		if p.Type != problemPrefix+"missing-token" {
			challenge += `, error="invalid_token"`
		}
		h.Set("WWW-Authenticate", challenge)
	}
	return h
}

// Errors of this package that stand in the table.
var (
	// ErrNoToken: the request carries no bearer token.
	ErrNoToken = errors.New("no bearer token")
	// ErrOverloaded: this node takes no more of the kind; another may.
	ErrOverloaded = live.ErrOverloaded
	// ErrErased means that the room was erased.
	ErrErased = errors.New("the room was erased")
	// ErrNothingKept means that the requested audio does not exist.
	ErrNothingKept = live.ErrNothingKept
	// ErrNoPath means that no route has the request's path.
	ErrNoPath = errors.New("no such path")
	// ErrTooLarge means that the request's body exceeds its limit.
	ErrTooLarge = errors.New("body too large")
	// ErrCursor means that a pagination cursor or an event ID is malformed.
	ErrCursor = errors.New("invalid cursor")

	errRecording   = errors.New("recording is disabled on this mesh")
	errOperator    = errors.New("an operator token is required")
	errTooMany     = errors.New("too many requests")
	errKeyRunning  = errors.New("a request with this idempotency key is in progress")
	errKeyMismatch = errors.New("key was used for another request")
	errKey         = errors.New("malformed idempotency key")
	errMethod      = errors.New("method not allowed")
	errBody        = bodyError{}
	errOutside     = new(control.Outside)
	errRegionsAway = errors.New("no node in the room's regions is reachable")
)

// rule is a row of the error table.
type rule struct {
	err    error
	status int
	slug   string
	title  string
	tell   bool          // the error's text is meant for the caller
	retry  time.Duration // when to try again; 0: not said
}

var regionsAway = rule{err: errRegionsAway, status: 503, slug: "regions-away", title: "No node in this room's regions is reachable", retry: awayRetry}

// rules is the core's error table; a Router adds the rows of its extensions. The first row whose error is wrapped counts, so the special stand before the general.
var rules = []rule{
	{err: ErrNoToken, status: 401, slug: "missing-token", title: "A bearer token is required"},
	{err: token.ErrExpired, status: 401, slug: "expired-token", title: "The token has expired", tell: true},
	{err: token.ErrInvalid, status: 401, slug: "invalid-token", title: "The token is not valid here", tell: true},
	{err: people.ErrRevoked, status: 401, slug: "revoked-token", title: "The token has been revoked"},
	{err: people.ErrBanned, status: 403, slug: "banned-everywhere", title: "You are banned from this mesh"},
	{err: errOperator, status: 403, slug: "operator-only", title: "An operator token is required"},
	{err: oidc.ErrRefused, status: 403, slug: "sign-in-refused", title: "Sign-in failed; start again"},
	{err: errRecording, status: 403, slug: "recording-off", title: "Recording is disabled"},
	{err: token.ErrWrongRoom, status: 403, slug: "wrong-room", title: "The token is for another room"},
	{err: room.ErrBanned, status: 403, slug: "banned", title: "You are banned from this room"},
	{err: room.ErrAccountRequired, status: 403, slug: "account-required", title: "Only signed-in users can take part in this room"},
	{err: room.ErrNewGuest, status: 403, slug: "new-guest", title: "New guests cannot take part in this room yet", tell: true},
	{err: room.ErrForbidden, status: 403, slug: "forbidden", title: "You are not allowed to do this", tell: true},
	{err: ErrErased, status: 404, slug: "erased", title: "This room was erased"},
	{err: control.ErrUnknownRoom, status: 404, slug: "unknown-room", title: "There is no such room"},
	{err: people.ErrNotOnTeam, status: 403, slug: "forbidden", title: "You are not allowed to do this", tell: true},
	{err: people.ErrUnknown, status: 404, slug: "unknown", title: "Resource not found", tell: true},
	{err: report.ErrUnknown, status: 404, slug: "unknown", title: "Resource not found", tell: true},
	{err: avatar.ErrUnknown, status: 404, slug: "unknown", title: "Resource not found", tell: true},
	{err: ErrNothingKept, status: 404, slug: "nothing-kept", title: "No audio is available for this room", tell: true},
	{err: control.ErrNoFence, status: 403, slug: "fence-off", title: "This node has no region key and cannot restrict rooms to regions"},
	{err: errOutside, status: 503, slug: "elsewhere", title: "This room is restricted to other regions; use a node there"},
	regionsAway,
	{err: ErrNoPath, status: 404, slug: "not-found", title: "Not found"},
	{err: errMethod, status: 405, slug: "method-not-allowed", title: "Method not allowed"},
	{err: errBody, status: 408, slug: "timeout", title: "Timed out reading the request body"},
	{err: room.ErrNoChannel, status: 404, slug: "unknown-language", title: "The room is not available in this language", tell: true},
	{err: room.ErrFull, status: 409, slug: "full", title: "The limit has been reached", tell: true},
	{err: people.ErrFull, status: 409, slug: "full", title: "The limit has been reached", tell: true},
	{err: report.ErrFull, status: 409, slug: "full", title: "The limit has been reached", tell: true},
	{err: errStorage, status: 409, slug: "full", title: "The limit has been reached", tell: true},
	{err: room.ErrEnded, status: 409, slug: "ended", title: "The room has ended"},
	{err: room.ErrNotLive, status: 409, slug: "not-live", title: "The room is not live", retry: 2 * time.Second}, // WHEP asks for a time
	{err: room.ErrReplaced, status: 409, slug: "replaced", title: "You now speak from another device"},
	{err: room.ErrPollClosed, status: 409, slug: "poll-closed", title: "The poll is closed"},
	{err: room.ErrConflict, status: 409, slug: "conflict", title: "The request conflicts with the room's state", tell: true},
	{err: errKeyRunning, status: 409, slug: "idempotency-running", title: "A request with this idempotency key is still in progress", retry: time.Second},
	{err: ErrTooLarge, status: 413, slug: "body-too-large", title: "The body is too large", tell: true},
	{err: room.ErrInvalid, status: 422, slug: "invalid", title: "The request is not valid", tell: true},
	{err: people.ErrLastOwner, status: 409, slug: "conflict", title: "The request conflicts with the room's state", tell: true},
	{err: people.ErrInvalid, status: 422, slug: "invalid", title: "The request is not valid", tell: true},
	{err: report.ErrInvalid, status: 422, slug: "invalid", title: "The request is not valid", tell: true},
	{err: avatar.ErrInvalid, status: 422, slug: "invalid", title: "The request is not valid", tell: true},
	{err: ErrCursor, status: 422, slug: "invalid", title: "The request is not valid", tell: true},
	{err: errKey, status: 422, slug: "invalid", title: "The request is not valid", tell: true},
	{err: errKeyMismatch, status: 422, slug: "idempotency-mismatch", title: "This idempotency key was used for a different request"},
	{err: errTooMany, status: 429, slug: "rate-limited", title: "Too many requests"},
	{err: feed.ErrTooManyStreams, status: 429, slug: "too-many-streams", title: "Too many event streams for this address or user", retry: 10 * time.Second},
	{err: live.ErrSocketQuota, status: 429, slug: "too-many-streams", title: "Too many audio sockets for this address or user", tell: true,
		retry: 10 * time.Second},
	{err: live.ErrSocketLimit, status: 503, slug: "overloaded", title: "This node is full; try another", tell: true, retry: 5 * time.Second},
	{err: ErrOverloaded, status: 503, slug: "overloaded", title: "This node is full; try another", retry: 5 * time.Second},
	{err: control.ErrUnavailable, status: 503, slug: "log-unavailable", title: "The control log is unavailable; nothing was changed", retry: 2 * time.Second},
	{err: oidc.ErrUnavailable, status: 503, slug: "sign-in-unavailable", title: "The identity provider is unavailable", retry: 5 * time.Second},
	{err: people.ErrUnavailable, status: 503, slug: "log-unavailable", title: "The control log is unavailable; nothing was changed", retry: 2 * time.Second},
	{err: delivery.ErrUnavailable, status: 503, slug: "log-unavailable", title: "The control log is unavailable; nothing was changed", retry: 2 * time.Second},
	{err: delivery.ErrUnknownOutcome, status: 504, slug: "outcome-unknown", title: "The change may or may not have been saved; check before you retry", retry: 2 * time.Second},
	{err: people.ErrUnknownOutcome, status: 504, slug: "outcome-unknown", title: "The change may or may not have been saved; check before you retry", retry: 2 * time.Second},
	{err: control.ErrUnknownOutcome, status: 504, slug: "outcome-unknown", title: "The change may or may not have been saved; check before you retry", retry: 2 * time.Second},
}

// Limits of a problem, whose texts may quote the request.
const (
	fieldProblemsMax = 10
	detailMax        = 1000 // bytes
	fieldTextMax     = 250  // bytes of a field's location, and of its message
)

// forRequest returns a copy of p with the ID of the request and with texts of a bounded length.
func (p *problem) forRequest(ctx context.Context) *problem {
	own := *p
	own.Request, own.Detail, own.Errors = RequestID(ctx), shortened(p.Detail, detailMax), slices.Clone(p.Errors)
	for i, e := range own.Errors {
		own.Errors[i].Location, own.Errors[i].Message = shortened(e.Location, fieldTextMax), shortened(e.Message, fieldTextMax)
	}
	return &own
}

// shortened removes the middle of a text that is longer than limit bytes, because the cause of an error is usually at its end.
func shortened(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit/2]+"…"+text[len(text)-limit/2:], "")
}

// byStatus names the problems that have no error of ours: what the decoder in front of the handlers refuses.
var byStatus = map[int]rule{
	400: {slug: "malformed", title: "The body cannot be read"},
	406: {slug: "not-acceptable", title: "Only JSON responses are available"},
	408: {slug: "timeout", title: "Timed out reading the request body"},
	413: {slug: "body-too-large", title: "The body is too large"},
	415: {slug: "unsupported-media-type", title: "The request body must be JSON"},
	422: {slug: "invalid", title: "The request is not valid"},
	500: {slug: "internal", title: "Internal server error"},
}

// sessionProblems are the problem types that package whip writes itself, by status.
var sessionProblems = map[int][]string{
	400: {"malformed-fragment", "unreadable", "empty"}, 403: {"not-yours"}, 404: {"unknown-session"}, 412: {"precondition-failed"}, 413: {"too-large"},
	415: {"media-type"}, 422: {"offer"}, 428: {"precondition-required"}, 503: {"busy"},
}

// problemOf finds err's problem. known is false for errors that stand in no table: they are ours to mend, are told to
// nobody and belong in the node's log.
func problemOf(rules []rule, err error) (p *problem, known bool) {
	if errors.As(err, &p) {
		return p, true
	}
	for _, r := range rules {
		if !errors.Is(err, r.err) {
			continue
		}
		p := r.problem(r.status)
		if r.tell {
			p.Detail = strings.TrimSuffix(err.Error(), ": "+room.ErrConflict.Error()) // which is the title
			if code := codeOf(err); code != "" {
				p.Errors = []fieldProblem{{Message: p.Detail, Code: code}}
				if f, ok := errors.AsType[room.FieldError](err); ok {
					p.Errors[0].Location = "body." + f.Field
				}
			}
		}
		if w, ok := errors.AsType[*waitError](err); ok {
			p.retryAfter = w.wait
		}
		if spent, ok := errors.AsType[*budget.SpentError](err); ok {
			p.RetryAt = &spent.RetryAt
		}
		if ban, ok := errors.AsType[*room.BanError](err); ok {
			p.Reason = ban.Reason
		}
		if ban, ok := errors.AsType[*people.BanError](err); ok {
			p.Ban = &meshBan{Reason: ban.Reason, Contact: ban.Contact}
		}
		return p, true
	}
	return byStatus[http.StatusInternalServerError].problem(http.StatusInternalServerError), false
}

// IsServerError reports whether WriteProblem would answer err with a status of 500 or above.
func IsServerError(err error) bool {
	p, _ := problemOf(rules, err)
	return p.Status >= http.StatusInternalServerError
}

// waitError is an error that says when to try again.
type waitError struct {
	err  error
	wait time.Duration
}

func (w *waitError) Error() string { return w.err.Error() }
func (w *waitError) Unwrap() error { return w.err }

// WriteProblem answers r with err, by the core's error table. Errors that it does not know become 500 without any
// detail. Router.Refuse also knows the errors of features.
func WriteProblem(w http.ResponseWriter, r *http.Request, err error) {
	found, _ := problemOf(rules, err)
	p := found.forRequest(r.Context())
	h := w.Header()
	maps.Copy(h, p.GetHeaders())
	h.Set("Content-Type", p.ContentType(""))
	h.Set("Cache-Control", "no-store")
	var body bytes.Buffer
	_ = json.NewEncoder(&body).Encode(p)              // strings, numbers and times always encode
	h.Set("Content-Length", strconv.Itoa(body.Len())) // the client must not wait for the end of linger
	w.WriteHeader(p.Status)
	if r.Method != http.MethodHead {
		_, _ = body.WriteTo(w) // an error means that the client has disconnected
	}
}
