// Package whip is the HTTP half of a media session: the rules of WHIP (RFC 9725) and WHEP (draft-ietf-wish-whep-03), and no
// media. It serves
//
//	GET POST OPTIONS         /v1/rooms/{room}/whip            /v1/rooms/{room}/whep
//	GET PATCH DELETE OPTIONS /v1/rooms/{room}/whip/{session}  /v1/rooms/{room}/whep/{session}
//	POST OPTIONS                                             /v1/rooms/{room}/whep/{session}/start
//
// A session belongs to the user who opened it: nobody else ends or changes it, whoever learns its address. What is refused
// is refused before it costs anything: media type, length and token come before the offer is looked at.
//
// The server behind it is ICE-lite and needs no candidates: a trickled one is checked, acknowledged and ignored.
package whip

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/metrics"
)

// Kind is the direction of a session, and the last element of its endpoint's path.
type Kind string

// The kinds.
const (
	Publish Kind = "whip" // audio from the client
	Play    Kind = "whep" // audio to the client
)

// Request is what is asked for when a session is to be opened.
type Request struct {
	Kind      Kind
	Room      rotunda.RoomID
	Claims    token.Claims // checked: the token is valid, and for this room
	Offer     string       // SDP, at most OfferMax bytes, otherwise unchecked
	Pass      string       // the parameter "pass", unchecked: proves to a locked room that the user was in it
	Muted     bool         // the publisher has its own mute button and starts muted
	SaveData  bool         // the listener asks for the low-bitrate rendition
	Wait      bool         // the listener wants to connect before the room starts
	Hold      bool         // the client wants to connect now, and join or speak later; for a listener, Open then returns a Held
	Gated     bool         // the publisher sends only digital silence until its user unmutes
	Overflow  bool         // the listener can hear the room through a CDN instead of waiting
	Pinned    bool         // the client refuses to use another node
	SentOn    bool         // another node has redirected the client
	Nearer    bool         // the listener has a session at another node, and would only prefer this one
	Browser   bool         // the request has an Origin header, so a Redirect is answered with 503
	Address   string       // of the client; see Config.Address
	OutOfTurn bool         // other listeners have waited longer for the free places; set by Config.Open
	Probe     bool         // the client is a monitor, whose joins do not count in the metrics
	Language  string       // the interpretation channel that the listener asks for, not yet validated; empty: the floor
	// Replaces is the name of the session that a publisher reconnects from, not yet validated. It is empty for a new device.
	Replaces string
	// Replaced is the open session on this node whose place a listener wants to keep, or nil. It belongs to the same user and room.
	Replaced Session
	// Named sends a publisher the name of its session. Open may call it before it returns. It may be nil.
	Named func(name string)
	// Silent tells who publishes, in the answer, why nobody hears them yet. Open may call it before it returns; nil: nobody wants to know.
	Silent func(why Silence)
}

// Silence is why the room does not hear somebody who has just connected. The answer says so in the header Rotunda-Muted.
type Silence string

// Why nobody is heard at once.
const (
	SilentOnEntry Silence = "entry"  // the room mutes everybody who comes in
	SilentBefore  Silence = "before" // the person was muted already
)

// ProbeParameter sets Request.Probe.
const ProbeParameter = "probe"

// mutedHeader carries it.
const mutedHeader = "Rotunda-Muted"

// A publisher receives the name of its session in SessionHeader, and sends it in ReplacesParameter when it reconnects. A listener sends the ID of
// its session, which ends the session's URL.
const (
	SessionHeader     = "Rotunda-Session"
	ReplacesParameter = "replaces"
)

// Session is an open media session.
type Session interface {
	ID() string       // unguessable; it names the session's resource
	Close()           // ends it; may be called twice
	AfterDone(func()) // calls it when the session has ended, on a goroutine of its own
	Why() string      // of a session that was ended by the node: one of the reasons below; else ""
	// Restart restarts ICE: the client's new credentials are of no use to a lite server, and the fragment (RFC 8840 §9) tells the client the
	// server's. ok is false when the session has ended.
	Restart() (fragment string, ok bool)
}

// Why a node ends a session. DELETE of a session that is over says so in the header Rotunda-Ended, so that clients need not guess whether to
// connect again.
const (
	Replaced = "replaced" // the same person speaks from another device, or has connected again
	Removed  = "removed"  // from the room
	Expired  = "expired"  // the token is believed no more
	RoomOver = "over"     // the room has ended
	Unusable = "unusable" // the node cannot carry the audio that the client sends
)

// endedHeader carries the reason.
const endedHeader = "Rotunda-Ended"

// Errors that Open may wrap to have them answered as RFC 9725 or WHEP says. Config.Problem answers all others.
var (
	ErrOffer   = errors.New("the offer cannot be answered")        // 422
	ErrBusy    = errors.New("no capacity for another session")     // 503 and Retry-After
	ErrFull    = fmt.Errorf("%w", ErrBusy)                         // ErrBusy at the capacity limit; a listener may wait in line
	ErrUnknown = errors.New("no such media session")               // 404
	errForeign = errors.New("the session belongs to another user") // 403
)

// Config is what the handler calls.
type Config struct {
	// Address returns the address of a request's client. It may be nil.
	Address func(*http.Request) string
	// Claims returns the checked token of a request, or the zero value for a listener without one.
	Claims func(*http.Request) token.Claims
	// Problem writes the answer to an error that this package does not know.
	Problem func(http.ResponseWriter, *http.Request, error)
	// Open checks whether the session may be and opens it. ctx ends with the request.
	Open func(ctx context.Context, r Request) (s Session, answer string, err error)
	// Page reports whether an origin is that of a page of this mesh. Those of before the parameter muted expect to begin muted; nil: none is.
	Page func(origin string) bool
	// SessionBase returns the scheme and host of a new session's URL. If it is nil or returns "", the URL is relative.
	SessionBase func(*http.Request) string
	// Relays are external TURN servers, sent to clients that open a session with a token. The zero value lists none.
	Relays Relays
	// EmbeddedRelay is the node's own TURN server. It reaches only this node, so clients without a token get it too.
	EmbeddedRelay Relays
	// Refused hears of every request that was refused, after the answer; nil: nobody does.
	Refused func(*http.Request, Refusal)
	// Metrics may be nil.
	Metrics *metrics.Set
}

// Refusal is why a session was not opened, or not changed or ended.
type Refusal struct {
	Kind   Kind
	Room   rotunda.RoomID // "": what was asked for is no room's id
	User   rotunda.UserID // "": whoever it was had no token that is good here
	Status int
	Why    string // partly the words of who asked
}

const (
	// OfferMax is the longest offer that is read, in bytes.
	OfferMax     = 32 << 10
	fragmentMax  = 8 << 10         // of a trickled fragment
	bodyTime     = 5 * time.Second // how long an offer or a fragment may take to arrive
	retryAfter   = 2 * time.Second
	offerType    = "application/sdp"
	fragmentType = "application/trickle-ice-sdpfrag"
)

// Server serves the resources of media sessions. Its caller routes, limits and authenticates the requests.
type Server struct {
	Config
	sessions registry
}

// New returns the server of all media session resources.
func New(cfg Config) *Server {
	if cfg.Metrics == nil {
		cfg.Metrics = metrics.Discard()
	}
	return &Server{Config: cfg}
}

// Refuse responds to a request that was refused before it reached the server. If the request was to open a session, it counts
// as a failed join.
func (h *Server) Refuse(w http.ResponseWriter, r *http.Request, kind Kind, err error) {
	cors(w.Header())
	counted := &statusWriter{ResponseWriter: w}
	h.fail(counted, r, err)
	if r.PathValue("session") == "" && isJoin(r) {
		h.Metrics.Joins.With(counted.joinResult()).Inc()
	}
	h.refused(counted, r, kind)
}

// isJoin reports whether a refused offer counts in the metrics. No user waits for a monitor, and a client repeats a refused held offer as an ordinary one.
func isJoin(r *http.Request) bool {
	return !IsSet(r.URL.Query(), ProbeParameter) && !IsSet(r.URL.Query(), holdParameter)
}

// Endpoint serves the address at which sessions are opened.
func (h *Server) Endpoint(w http.ResponseWriter, r *http.Request, kind Kind) {
	cors(w.Header())
	const allowed = "GET, HEAD, POST, OPTIONS"
	switch r.Method {
	case http.MethodGet, http.MethodHead: // RFC 9725 §4.1; WHEP players recognize an endpoint by its media type
		w.Header().Set("Accept-Post", offerType)
		w.Header().Set("Content-Type", offerType)
		w.WriteHeader(http.StatusNoContent)
	case http.MethodPost:
		counted := &statusWriter{ResponseWriter: w}
		h.open(counted, r, kind)
		if waiting, ok := errors.AsType[*Waiting](counted.err); ok && waiting.Repeated {
			return // a listener in line is counted and logged once
		}
		if counted.status != http.StatusCreated && isJoin(r) { // a session counts when it connects, or fails to
			h.Metrics.Joins.With(counted.joinResult()).Inc()
		}
		h.refused(counted, r, kind)
	case http.MethodOptions:
		w.Header().Set("Accept-Post", offerType)
		options(w, allowed)
	default:
		notAllowed(w, allowed)
	}
}

// Resource serves the address of one session.
func (h *Server) Resource(w http.ResponseWriter, r *http.Request, kind Kind) {
	cors(w.Header())
	const allowed = "GET, HEAD, PATCH, DELETE, OPTIONS"
	switch r.Method {
	case http.MethodPatch, http.MethodDelete:
	case http.MethodOptions:
		w.Header().Set("Accept-Patch", fragmentType)
		options(w, allowed)
		return
	case http.MethodGet, http.MethodHead: // RFC 9725 §4.1; the response does not reveal whether the session exists
		w.WriteHeader(http.StatusNoContent)
		return
	default:
		notAllowed(w, allowed)
		return
	}
	counted := &statusWriter{ResponseWriter: w}
	h.change(counted, r, kind)
	h.refused(counted, r, kind)
}

// refused tells of an answer that says no.
func (h *Server) refused(w *statusWriter, r *http.Request, kind Kind) {
	if h.Refused == nil || w.status < http.StatusBadRequest {
		return
	}
	q := Refusal{Kind: kind, User: w.user, Status: w.status, Why: w.why}
	if room := rotunda.RoomID(r.PathValue("room")); room.Valid() == nil {
		q.Room = room
	}
	h.Refused(r, q)
}

// ownSession returns the session that a request names, if it belongs to the caller.
func (h *Server) ownSession(w http.ResponseWriter, r *http.Request, kind Kind) (*entry, error) {
	claims := h.caller(w, r)
	return h.sessions.find(r.PathValue("session"), rotunda.RoomID(r.PathValue("room")), kind, claims.User)
}

// change patches or ends a session.
func (h *Server) change(w http.ResponseWriter, r *http.Request, kind Kind) {
	e, err := h.ownSession(w, r, kind)
	switch {
	case err != nil:
		h.fail(w, r, err)
	case r.Method == http.MethodDelete:
		if why := e.end(); why != "" {
			w.Header().Set(endedHeader, why)
		}
		w.WriteHeader(http.StatusOK) // OBS takes nothing else
	case e.ended():
		h.fail(w, r, ErrUnknown)
	default:
		h.patch(w, r, e)
	}
}

// caller returns the claims of a request, and notes its user for the log.
func (h *Server) caller(w http.ResponseWriter, r *http.Request) token.Claims {
	c := h.Claims(r)
	knownAs(w, c.User)
	return c
}

// open answers an offer with a session.
func (h *Server) open(w http.ResponseWriter, r *http.Request, kind Kind) {
	room := rotunda.RoomID(r.PathValue("room"))
	if err := room.Valid(); err != nil {
		problem(w, http.StatusNotFound, "unknown-room", err.Error())
		return
	}
	claims := h.caller(w, r)
	if err := claims.For(room); err != nil {
		h.fail(w, r, err)
		return
	}
	offer, ok := body(w, r, offerType, OfferMax)
	if !ok {
		return
	}
	var address string
	if h.Address != nil {
		address = h.Address(r)
	}
	var replaced Session
	if e, err := h.sessions.find(r.URL.Query().Get(ReplacesParameter), room, Play, claims.User); err == nil {
		replaced = e.session
	}
	session, answer, err := h.Open(r.Context(), Request{
		Address: address, Pinned: Pinned(r), SentOn: SentOn(r), Nearer: r.URL.Query().Get(Moved) == "nearer",
		Browser: r.Header.Get("Origin") != "", Hold: IsSet(r.URL.Query(), holdParameter), Overflow: IsSet(r.URL.Query(), "overflow"),
		Kind: kind, Room: room, Claims: claims, Offer: offer, Pass: r.URL.Query().Get(passed), Muted: h.beginsMuted(r), SaveData: IsSet(r.URL.Query(), saveData),
		Wait: kind == Play && IsSet(r.URL.Query(), waitParameter), Probe: IsSet(r.URL.Query(), ProbeParameter), Language: r.URL.Query().Get(LanguageParameter), Silent: func(why Silence) { w.Header().Set(mutedHeader, string(why)) },
		Gated:    IsSet(r.URL.Query(), gatedParameter),
		Replaces: r.URL.Query().Get(ReplacesParameter), Replaced: replaced, Named: func(name string) { w.Header().Set(SessionHeader, name) },
	})
	if err != nil {
		h.fail(w, r, err)
		return
	}
	e := &entry{session: session, user: claims.User, room: room, kind: kind, tag: newTag(), ufrag: iceUfrag(offer)}
	h.sessions.add(e)
	CountMove(h.Metrics, r)
	location := fmt.Sprintf("/v1/rooms/%s/%s/%s", room, kind, session.ID())
	if h.SessionBase != nil {
		location = h.SessionBase(r) + location
	}
	w.Header().Set("Location", location)
	w.Header().Set("ETag", e.tag)
	for _, link := range h.relayLinks(claims.User, time.Now()) {
		w.Header().Add("Link", link)
	}
	w.Header().Set("Content-Type", offerType)
	w.WriteHeader(http.StatusCreated) // OBS takes nothing else
	_, _ = io.WriteString(w, answer)
}

// beginsMuted reports whether who publishes begins muted: by the parameter muted, and without it only a page of the mesh. OBS, GStreamer and
// other people's pages have no button that would open the microphone in the room.
func (h *Server) beginsMuted(r *http.Request) bool {
	if q := r.URL.Query(); q.Has("muted") {
		return IsSet(q, "muted")
	}
	origin := r.Header.Get("Origin")
	return origin != "" && h.Page != nil && h.Page(origin)
}

// patch takes a trickled candidate, in the order of the checks of RFC 9725 §4.3.1.
func (h *Server) patch(w http.ResponseWriter, r *http.Request, e *entry) {
	fragment, ok := body(w, r, fragmentType, fragmentMax)
	if !ok {
		return
	}
	switch tag := r.Header.Get("If-Match"); tag {
	case "":
		problem(w, http.StatusPreconditionRequired, "precondition-required", "PATCH needs If-Match with the session's entity tag")
		return
	case "*", `"*"`: // WHEP's example has the quotes
		h.restart(w, e, fragment)
		return
	default:
		if !matches(tag, h.sessions.tag(e)) {
			problem(w, http.StatusPreconditionFailed, "precondition-failed", "If-Match does not match the current ICE session")
			return
		}
	}
	if err := parseFragment(fragment); err != nil {
		problem(w, http.StatusBadRequest, "malformed-fragment", err.Error())
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// restart restarts ICE (RFC 9725 §4.3.3) if the client's username fragment has changed. Some players, such as MediaMTX's, send
// "If-Match: *" with every trickled candidate.
func (h *Server) restart(w http.ResponseWriter, e *entry, fragment string) {
	if err := parseFragment(fragment); err != nil {
		problem(w, http.StatusBadRequest, "malformed-fragment", err.Error())
		return
	}
	ufrag := iceUfrag(fragment)
	if ufrag == h.sessions.ufrag(e) {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	answer, ok := e.session.Restart()
	if !ok {
		h.fail(w, nil, ErrUnknown)
		return
	}
	w.Header().Set("ETag", h.sessions.retag(e, ufrag))
	w.Header().Set("Content-Type", fragmentType)
	_, _ = io.WriteString(w, answer)
}

// matches reports whether the list of entity tags of an If-Match header has tag. Weak ones never match (RFC 9110 §13.1.1).
func matches(list, tag string) bool {
	for candidate := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(candidate) == tag {
			return true
		}
	}
	return false
}

// body reads a body of one media type, at most limit bytes of it, or answers why not.
func body(w http.ResponseWriter, r *http.Request, want string, limit int64) (string, bool) {
	media, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || media != want {
		if want == offerType {
			w.Header().Set("Accept-Post", want)
		} else {
			w.Header().Set("Accept-Patch", want)
		}
		problem(w, http.StatusUnsupportedMediaType, "media-type", "the body must be "+want)
		return "", false
	}
	c := http.NewResponseController(w)
	_ = c.SetReadDeadline(time.Now().Add(bodyTime)) // no connection, nothing to wait for
	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if err == nil {
		_ = c.SetReadDeadline(time.Time{}) // else it would end the request while Open works; the server reads on where there is more to come
	}
	var tooLong *http.MaxBytesError
	switch {
	case errors.As(err, &tooLong):
		problem(w, http.StatusRequestEntityTooLarge, "too-large", fmt.Sprintf("the body has more than %d bytes", limit))
		return "", false
	case err != nil:
		problem(w, http.StatusBadRequest, "unreadable", "the request body is incomplete")
		return "", false
	case len(b) == 0:
		problem(w, http.StatusBadRequest, "empty", "the body is empty")
		return "", false
	}
	return string(b), true
}

// fail is the one place where this package's errors become answers.
func (h *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	because(w, err.Error())
	retry := retryAfter
	if waiting, ok := errors.AsType[*Waiting](err); ok {
		if retry = waiting.Retry; waiting.Position > 0 {
			w.Header().Set(PositionHeader, strconv.Itoa(waiting.Position))
		} else if waiting.CDN != "" {
			w.Header().Set(cdnHeader, waiting.CDN)
		}
	}
	if s, ok := w.(*statusWriter); ok {
		s.err = err
	}
	var elsewhere *Redirect
	switch {
	case errors.As(err, &elsewhere) && !elsewhere.followed(r):
		w.Header().Set("Retry-After", strconv.Itoa(int(retry/time.Second)))
		problem(w, http.StatusServiceUnavailable, "elsewhere", err.Error(), elsewhere.Nodes...)
	case errors.As(err, &elsewhere):
		maps.Copy(w.Header(), elsewhere.Header)
		w.Header().Set("Location", elsewhere.URL+"?"+onwards(r))
		w.WriteHeader(http.StatusTemporaryRedirect)
	case errors.Is(err, ErrOffer):
		problem(w, http.StatusUnprocessableEntity, "offer", err.Error())
	case errors.Is(err, ErrBusy):
		w.Header().Set("Retry-After", strconv.Itoa(int(retry/time.Second)))
		problem(w, http.StatusServiceUnavailable, "busy", err.Error())
	case errors.Is(err, ErrUnknown):
		problem(w, http.StatusNotFound, "unknown-session", err.Error())
	case errors.Is(err, errForeign):
		problem(w, http.StatusForbidden, "not-yours", err.Error())
	default:
		h.Problem(w, r, err)
	}
}

// newTag is a strong entity tag (RFC 9110 §8.8.3) for one ICE session.
func newTag() string {
	var b [8]byte
	rand.Read(b[:])
	return `"` + hex.EncodeToString(b[:]) + `"`
}
