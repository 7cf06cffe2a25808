package api

import (
	"cmp"
	"errors"
	"net/http"
	"strings"
)

// Operation describes a route of the public port, for the pipeline and for the OpenAPI document.
type Operation struct {
	ID, Method, Path, Tag, Summary, About string

	// Edge, Tokens and Audit have no default. Registration panics if one is missing.
	Edge   Placement
	Tokens Tokens
	Audit  Auditing
	// Variant overrides Edge, Tokens and Audit for some requests. It may be nil.
	Variant *Variant

	Kind  Kind
	Guard Guard
	// Refuse responds in place of Router.Refuse if the request exceeds a rate limit or has no acceptable token, or if a
	// private room does not admit the request for a page. It may be nil.
	Refuse func(http.ResponseWriter, *http.Request, error)

	Status              int     // the status of a successful response; the default is 200
	NeedsToken          bool    // a token is required; the route then honours Idempotency-Key
	AcceptsToken        bool    // a token is optional; if present, it identifies the caller
	TokenInQuery        bool    // the token may be in the query, for players that send no headers
	IgnoresBadToken     bool    // with AcceptsToken: a refused token counts as none
	Purpose             Purpose // the special-purpose token that the route also accepts; 0: none
	IgnoresUnknownQuery bool
	// AfterErasure lets every caller with credentials pass the admission of an erased private room. The handler must check access.
	AfterErasure bool
	// PerAddress makes a write that needs no token honour Idempotency-Key, for each address. Once also documents the header.
	PerAddress, Once bool
	SkipsProfile     bool        // the request does not use the caller's name, so it does not wait for their profile
	Compressed       bool        // a Web route's large responses are compressed, as those of every Call are
	Crowd            bool        // a whole audience may call it at once; see Router.AwaitTurn
	Consistency      Consistency // how new the state of the room in the path must be
	Storage          Storage     // how the request counts against the storage budgets
	// Rate applies in addition to the limits of all routes. It counts per user, or per address if no token is needed.
	Rate *Limiter

	// Check and OperatorMay apply only to Command. Check returns why the command is unavailable, or nil. OperatorMay lets
	// operators give the command regardless of their role in the room.
	Check       func() error
	OperatorMay bool

	BodyMax   int             // the longest body, in bytes; 0 means the constant BodyMax
	Errors    []int           // error statuses besides those that follow from the other fields
	Request   *Content        // the body of a POST request, if the handler reads it itself
	Responses map[int]Content // by status, the responses that are not JSON
}

// Variant is the policy for the requests to a route that match a condition.
type Variant struct {
	Name    string
	Matches func(*http.Request) bool
	Edge    Placement
	Tokens  Tokens
	Audit   Auditing
}

// Placement says what an edge does with a request, and whether that works without a core node.
type Placement string

// The placements. An edge that cannot reach a core node refuses Proxy and Redirect routes with 503.
const (
	Serve           Placement = "serve"          // the edge serves the request
	Proxy           Placement = "proxy"          // the edge passes the request to its core node
	ProxyOrServe    Placement = "proxy/serve"    // like Proxy, but an edge without a core node serves the request
	Redirect        Placement = "redirect"       // the edge redirects to a core node, so that it sees no cookies or recorded audio
	RedirectOrServe Placement = "redirect/serve" // like Redirect, but an edge without a core node serves the request
)

func (p Placement) needsCore() bool { return p == Proxy || p == Redirect }

// Tokens names the weakest kind of token that a route accepts. Operation.NeedsToken says whether one is required.
type Tokens string

// The kinds of token, from the weakest to the strongest.
const (
	NoTokens       Tokens = "none"     // the route reads no bearer token
	MediaTokens    Tokens = "media"    // for media, feeds and urgent moderation
	RoomTokens     Tokens = "room"     // the route has no effect outside its room, and issues no lasting token
	UserTokens     Tokens = "user"     // the user's own token
	OperatorTokens Tokens = "operator" // a token with the operator scope
)

// Auditing says which requests to a route are recorded, and as which action.
type Auditing struct {
	when   string
	action string // empty: the operation's ID
}

// The ways in which a route is audited.
var (
	// NotAudited is for routes on which an operator changes no data of other users, and reads no content of a private room.
	NotAudited = Auditing{when: "never"}
	// AuditChange records what an operator or a room's back end changes. Router.Execute does so for room commands. Other
	// handlers call Router.Audited, because only they know the outcome.
	AuditChange = Auditing{when: "change"}
	// AuditModeration is like AuditChange, and also writes the commands of hosts to the node's log.
	AuditModeration = Auditing{when: "moderation"}
	// AuditRead records a request for a private room when the caller has access only through the operator scope.
	AuditRead = Auditing{when: "read", action: "readRoom"}
	// AuditListening and AuditDownload are AuditRead for live and for recorded audio and captions.
	AuditListening, AuditDownload = AuditRead.As("listenIn"), AuditRead.As("downloadRecording")
)

// As returns a with another action.
func (a Auditing) As(action string) Auditing { return Auditing{a.when, action} }

// AuditAction returns the route's action in the audit log, or "" if it has none.
func (op *Operation) AuditAction() string {
	if op.Audit == NotAudited {
		return ""
	}
	return cmp.Or(op.Audit.action, op.ID)
}

// Kind selects a route's response headers and its rate limit.
type Kind int

// The kinds of route.
const (
	Call    Kind = iota // an operation of the API
	Feed                // a Call whose client is present in the room until the response ends
	Media               // carries a room's live audio, and sets its own headers
	Session             // Media under the rate limit of media sessions
	Web                 // a page or a file, which sets its own headers
)

func (k Kind) isCall() bool  { return k == Call || k == Feed }
func (k Kind) isMedia() bool { return k == Media || k == Session }

// Guard says how the pipeline protects the room that a request names.
type Guard int

// The guards.
const (
	// Guarded serves the {room} in the path only in its regions, and only to the callers whom it admits.
	Guarded Guard = iota
	// AdmissionOnly also serves other regions. If the path has no {room}, the query parameter "room" names it.
	AdmissionOnly
	// Unguarded leaves both checks to the handler.
	Unguarded
)

// Pattern returns the route's pattern, in the syntax of http.ServeMux.
func (op *Operation) Pattern() string { return strings.TrimSpace(op.Method + " " + op.Path) }

// validate checks that the operation declares a complete and consistent policy.
func (op *Operation) validate() error {
	namesRoom := strings.Contains(op.Path, "{room}") || op.Guard == AdmissionOnly
	switch {
	case op.Edge == "":
		return errors.New("the field Edge is required")
	case op.Tokens == "":
		return errors.New("the field Tokens is required")
	case op.Audit.when == "":
		return errors.New("the field Audit is required")
	case op.Tokens == NoTokens && (op.NeedsToken || op.AcceptsToken), op.Tokens == OperatorTokens && !op.NeedsToken:
		return errors.New("the field Tokens contradicts NeedsToken or AcceptsToken")
	case (op.Tokens == MediaTokens || op.Tokens == RoomTokens) && !namesRoom:
		return errors.New("a route that accepts room tokens must name a room")
	case op.Audit.when == AuditRead.when && (!namesRoom || op.Guard == Unguarded):
		return errors.New("only the reads of a guarded room can be audited")
	}
	return nil
}
