package api

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
)

// operation describes one call.
type operation struct {
	id, method, path, tag, summary, about string

	status    int                       // of success; 0: 200
	user      bool                      // needs a token; and Idempotency-Key counts
	known     bool                      // may carry a token, and then is answered as that person
	once      bool                      // Idempotency-Key counts without a token, per address
	lenient   bool                      // may carry a token, which the handler checks itself
	linked    bool                      // may carry the token in the query, for players that send no headers; and known
	loose     bool                      // takes query parameters that it does not know
	purpose   purpose                   // the special-purpose token that it accepts; 0: none
	addressed bool                      // no token; its own rate counts, per address
	only      bool                      // needs an operator's token; and user
	check     func() error              // of a command: why it cannot be given here, nil: it can
	operator  bool                      // of a command: an operator may give it too, regardless of their role in the room
	bodyMax   int                       // longest body; 0: bodyMax
	rate      *buckets                  // besides the rates of all calls: per user, or per address where no token is needed
	more      map[string]*huma.Response // answers besides the refusals, by status, where they are not what handle returns
	errors    []int                     // statuses of refusal besides those that follow from the rest
}

// register adds a call: handle gets what was decoded and answers, or says what is wrong.
func register[I, O any](a *API, op operation, handle func(context.Context, *I) (*O, error)) {
	h := huma.Operation{
		OperationID: op.id, Method: op.method, Path: op.path, Tags: []string{op.tag}, Summary: op.summary, Description: op.about,
		DefaultStatus: op.status, MaxBodyBytes: int64(cmp.Or(op.bodyMax, bodyMax)) + 1, BodyReadTimeout: bodyTime, RejectUnknownQueryParameters: !op.loose,
		Responses: a.refusals(op, reflect.TypeFor[I]()),
	}
	maps.Copy(h.Responses, op.more)
	a.purposes[op.method+" "+op.path] = op.purpose
	if op.bodyMax > 0 {
		a.bodies[op.method+" "+op.path] = op.bodyMax
	}
	switch {
	case op.user:
		h.Security = []map[string][]string{{"bearer": {}}}
	case op.known || op.lenient:
		h.Security = []map[string][]string{{}, {"bearer": {}}}
	default:
		h.Security = []map[string][]string{} // said, not left open: nothing is needed
	}
	if (op.user || op.once) && op.method != http.MethodGet {
		h.Parameters = []*huma.Param{idempotencyKey}
	}
	if op.user || op.once || op.known || op.addressed {
		h.Middlewares = huma.Middlewares{a.gate(op)}
	}
	h.Middlewares = append(h.Middlewares, a.lenient)
	huma.Register(a.huma, h, func(ctx context.Context, in *I) (*O, error) {
		out, err := handle(ctx, in)
		if err == nil {
			return out, nil
		}
		p, known := problemOf(err)
		if !known && ctx.Err() == nil {
			a.cfg.Logger.Error("call failed", "call", op.id, "request", RequestID(ctx), "error", err)
		}
		return nil, p
	})
}

var idempotencyKey = &huma.Param{
	Name: "Idempotency-Key", In: "header",
	Description: "Makes retries safe. For 24 hours, repeating a request with the same key returns the original response. Another node " +
		"returns the room's current state instead, without repeating the action.",
	Schema:  &huma.Schema{Type: huma.TypeString, MinLength: new(1), MaxLength: new(keyMax)},
	Example: "0b0c1f6e-5a5e-4a0e-9d0c-1f6e5a5e4a0e",
}

// gate stands before the decoder: the token, the caller's own rates, and requests that were answered before.
func (a *API) gate(op operation) func(huma.Context, func(huma.Context)) {
	return func(ctx huma.Context, next func(huma.Context)) {
		r, w := humago.Unwrap(ctx)
		if err := a.pass(op, w, r, func(w http.ResponseWriter, r *http.Request) {
			next(humago.NewContext(ctx.Operation(), r, w))
		}); err != nil {
			a.refuse(w, r, err)
		}
	}
}

func (a *API) pass(op operation, w http.ResponseWriter, r *http.Request, do func(http.ResponseWriter, *http.Request)) error {
	address := a.address(r)
	who, ctx := "address "+address, context.WithValue(context.WithValue(r.Context(), addressKey{}, address), hostKey{}, r.Host)
	if raw := r.URL.Query().Get("token"); op.linked && raw != "" && r.Header.Get("Authorization") == "" {
		r.Header.Set("Authorization", "Bearer "+raw)
	}
	if op.user || op.known && r.Header.Get("Authorization") != "" {
		c, err := a.authenticateFor(op.purpose, r)
		if err != nil {
			a.tokenRefused(r, err)
			return err
		}
		if op.only && !c.Operator {
			return errOperator
		}
		ctx = context.WithValue(ctx, claimsKey{}, c)
		if op.user {
			who = "user " + string(c.User)
			if op.method != http.MethodGet {
				if err := allow(a.limits.userCommands, a.cfg.Now(), who); err != nil {
					return err
				}
			}
		}
	}
	r = r.WithContext(ctx)
	if op.rate != nil {
		if err := allow(op.rate, a.cfg.Now(), who); err != nil {
			return err
		}
	}
	if op.method == http.MethodGet { // changes nothing, so nothing is carried out twice
		do(w, r)
		return nil
	}
	return a.once(w, r, once{who, cmp.Or(op.bodyMax, bodyMax)}, do)
}

// roomBody is a room as one reader sees it.
type roomBody struct {
	room.View
	Listeners *int `json:"listeners,omitempty" example:"120" doc:"The number of listeners across the mesh, if known."`
}

// roomAnswer is a room after a command, or as it is.
type roomAnswer struct {
	ETag string `header:"ETag" example:"\"17\"" doc:"The room's sequence number."`
	Body roomBody
}

func (a *API) roomBody(s *room.State, reader room.Reader) roomBody {
	b := roomBody{View: s.ViewAs(reader)}
	if a.cfg.Presence != nil && s.Phase == room.Live {
		if n, ok := a.cfg.Presence.Listeners(s.ID); ok {
			b.Listeners = &n
		}
	}
	return b
}

func etag(seq uint64) string { return `"` + strconv.FormatUint(seq, 10) + `"` }

// command adds a call that is one command about a room. It answers with the room after it.
func command[I any](a *API, op operation, decode func(*I) (id string, cmd room.Command)) {
	op.user = true
	op.errors = append(op.errors, http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable, http.StatusGatewayTimeout)
	register(a, op, func(ctx context.Context, in *I) (*roomAnswer, error) {
		if op.check != nil {
			if err := op.check(); err != nil {
				return nil, err
			}
		}
		name, cmd := decode(in)
		id := rotunda.RoomID(name)
		actor, s, err := a.actor(ctx, claimsOf(ctx), id)
		if err != nil {
			return nil, err
		}
		actor = commandActor(claimsOf(ctx), s, actor, cmd, op.operator)
		s, err = a.cfg.Control.Do(ctx, id, actor, cmd)
		if actor.System {
			err = a.audited(ctx, commandEntry(op.id, id, cmd), err)
		}
		if err != nil {
			return nil, err
		}
		if moderation[op.id] {
			a.cfg.Logger.Info("decided", "call", op.id, "room", id, "by", claimsOf(ctx).User, "seq", s.Seq, "request", RequestID(ctx))
		}
		short, ok := any(in).(interface{ brief() bool })
		to := room.Reader{User: readerOf(claimsOf(ctx), s), Brief: ok && short.brief()}
		return &roomAnswer{ETag: etag(s.Seq), Body: a.roomBody(s, to)}, nil
	})
}

// routes registers all calls.
func (a *API) routes() {
	names := map[reflect.Type]string{
		reflect.TypeFor[roomBody](): "Room", reflect.TypeFor[room.ViewParticipant](): "Participant", reflect.TypeFor[listedRoom](): "RoomSummary",
		reflect.TypeFor[room.ViewRequest](): "SpeakRequest", reflect.TypeFor[room.ViewRemoval](): "Removal", reflect.TypeFor[*roomBody](): "Room",
		reflect.TypeFor[allRoomsChange](): "RoomChange", reflect.TypeFor[allRoomsSnapshot](): "RoomWhole",
		reflect.TypeFor[caption.Line](): "CaptionLine", reflect.TypeFor[caption.Post](): "CaptionPost",
	}
	registry := huma.NewMapRegistry("#/components/schemas/", func(t reflect.Type, hint string) string {
		if name, ok := names[t]; ok {
			return name
		}
		return huma.DefaultSchemaNamer(t, hint)
	})
	format := huma.Format{Marshal: huma.DefaultJSONFormat.Marshal, Unmarshal: decodeStrict}
	a.huma = humago.New(a.mux, huma.Config{
		OpenAPI:       document(registry),
		Formats:       map[string]huma.Format{"application/json": format, "json": format},
		DefaultFormat: "application/json",
		Transformers:  []huma.Transformer{asProblem},
	})
	a.registerRooms()
	a.registerPeople()
	a.registerStage()
	a.registerRecording()
	a.registerAttendance()
	a.registerCaptions()
	a.registerProfiles()
	a.registerReports()
	a.registerOperator()
	a.registerAllRooms()
	a.registerWebhooks()
	a.registerPush()
	a.registerSignIn()
	a.registerMesh()
	a.documentMedia()
	describe(registry.Map())
	a.openapi = sync.OnceValues(func() ([]byte, error) {
		doc, err := json.MarshalIndent(a.huma.OpenAPI(), "", "  ")
		return append(doc, '\n'), err
	})
}

// asProblem makes the decoder's own errors problems of ours. What the caller sent is not sent back.
func asProblem(ctx huma.Context, _ string, v any) (any, error) {
	if found, ok := v.(*problem); ok {
		p := *found // it may be many requests' answer
		p.Request = RequestID(ctx.Context())
		return &p, nil
	}
	e, ok := v.(*huma.ErrorModel)
	if !ok {
		return v, nil
	}
	r, ok := byStatus[e.Status]
	if !ok {
		r = byStatus[http.StatusInternalServerError]
	}
	p := r.problem(e.Status)
	p.Request = RequestID(ctx.Context())
	if e.Status >= http.StatusInternalServerError {
		return p, nil
	}
	for _, d := range e.Errors {
		if d != nil {
			p.Errors = append(p.Errors, fieldProblem{Location: d.Location, Message: withExample(d.Message)})
		}
	}
	if len(p.Errors) > 0 {
		p.Detail = strings.TrimPrefix(p.Errors[0].Location+": ", ": ") + p.Errors[0].Message
	}
	return p, nil
}

// refusals documents how a call can fail.
func (a *API) refusals(op operation, in reflect.Type) map[string]*huma.Response {
	codes := append([]int{http.StatusTooManyRequests, http.StatusInternalServerError}, op.errors...)
	if op.user || op.known {
		codes = append(codes, http.StatusUnauthorized)
	}
	if op.only || op.known {
		codes = append(codes, http.StatusForbidden)
	}
	if strings.Contains(op.path, "{room}") {
		codes = append(codes, http.StatusNotFound)
	}
	if _, body := in.FieldByName("Body"); body {
		codes = append(codes, http.StatusBadRequest, http.StatusRequestTimeout, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	if _, raw := in.FieldByName("RawBody"); raw {
		codes = append(codes, http.StatusBadRequest, http.StatusRequestTimeout, http.StatusRequestEntityTooLarge)
	}
	if (op.user || op.once) && op.method != http.MethodGet { // a request with the same key may be running
		codes = append(codes, http.StatusConflict)
	}
	if in.NumField() > 0 || op.user || op.once {
		codes = append(codes, http.StatusUnprocessableEntity)
	}
	schema := a.huma.OpenAPI().Components.Schemas.Schema(reflect.TypeFor[problem](), true, "Problem")
	responses := map[string]*huma.Response{}
	for _, code := range codes {
		if code == http.StatusNotModified {
			responses[strconv.Itoa(code)] = &huma.Response{Description: "The resource has not changed."}
			continue
		}
		var slugs []string
		for _, r := range rules {
			if r.status == code && !slices.Contains(slugs, r.slug) {
				slugs = append(slugs, r.slug)
			}
		}
		if r, ok := byStatus[code]; ok && !slices.Contains(slugs, r.slug) {
			slugs = append(slugs, r.slug)
		}
		responses[strconv.Itoa(code)] = &huma.Response{
			Description: http.StatusText(code) + ". Types: " + strings.Join(slugs, ", ") + ".",
			Content:     map[string]*huma.MediaType{"application/problem+json": {Schema: schema}},
		}
	}
	return responses
}
