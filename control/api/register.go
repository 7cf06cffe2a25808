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

	"rotunda/control/api/feed"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/control/sanitize"
)

// Register adds an operation to the table of routes and to the OpenAPI document. handle receives the decoded request.
func Register[I, O any](to Registrar, op Operation, handle func(context.Context, *I) (*O, error)) {
	a := to.router()
	if a.addingRemote {
		a.Handle(op, nil)
		return
	}
	h := huma.Operation{
		OperationID: op.ID, Method: op.Method, Path: op.Path, Tags: []string{op.Tag}, Summary: op.Summary, Description: op.About,
		DefaultStatus: op.Status, MaxBodyBytes: int64(cmp.Or(op.BodyMax, BodyMax)), BodyReadTimeout: bodyTime, RejectUnknownQueryParameters: !op.IgnoresUnknownQuery,
		Responses: a.refusals(op, reflect.TypeFor[I]()),
	}
	for status, c := range op.Responses {
		h.Responses[strconv.Itoa(status)] = a.response(c)
	}
	switch {
	case op.NeedsToken:
		h.Security = []map[string][]string{{"bearer": {}}}
	case op.AcceptsToken:
		h.Security = []map[string][]string{{}, {"bearer": {}}}
	default:
		h.Security = []map[string][]string{} // said, not left open: nothing is needed
	}
	if (op.NeedsToken || op.Once) && op.Method != http.MethodGet {
		h.Parameters = []*huma.Param{idempotencyKey}
	}
	if strings.Contains(op.Path, "{room}") {
		h.Parameters = append(h.Parameters, afterParam)
	}
	h.Middlewares = huma.Middlewares{a.lenient}
	huma.Register(a.huma, h, func(ctx context.Context, in *I) (*O, error) {
		out, err := handle(ctx, in)
		if x := exchangeOf(ctx); x != nil && x.writes() && !op.Crowd { // one write to the log wakes many commands, whose responses may be large
			x.awaitAddressTurn()
		}
		if err == nil {
			return out, nil
		}
		p, known := problemOf(a.problems, err)
		if !known && ctx.Err() == nil {
			a.cfg.Logger.Error("call failed", "call", op.ID, "request", RequestID(ctx), "error", err)
		}
		return nil, p
	})
	a.Handle(op, a.decoders.last)
	if c := op.Request; c != nil { // set afterwards, so that huma does not try to decode it
		a.huma.OpenAPI().Paths[op.Path].Post.RequestBody = &huma.RequestBody{Description: c.Description, Content: a.mediaTypes(*c)}
	}
}

var idempotencyKey = &huma.Param{
	Name: "Idempotency-Key", In: "header",
	Description: "Makes retries safe. For 24 hours, repeating a request with the same key returns the original response. Another node " +
		"returns the room's current state instead, without repeating the action.",
	Schema:  &huma.Schema{Type: huma.TypeString, MinLength: new(1), MaxLength: new(keyMax)},
	Example: "0b0c1f6e-5a5e-4a0e-9d0c-1f6e5a5e4a0e",
}

// registerAll adds the routes of all extensions, and completes the OpenAPI document.
func (a *Router) registerAll() {
	policyEdit := policyEditType()
	names := map[reflect.Type]string{
		policyEdit:                   "PolicyBody",
		reflect.TypeFor[live.View](): "Room", reflect.TypeFor[room.ViewParticipant](): "Participant",
		reflect.TypeFor[room.ViewRequest](): "SpeakRequest", reflect.TypeFor[room.ViewRemoval](): "Removal", reflect.TypeFor[*live.View](): "Room",
		reflect.TypeFor[feed.AllRoomsChange](): "RoomChange", reflect.TypeFor[feed.AllRoomsSnapshot](): "RoomWhole",
	}
	for _, e := range a.cfg.Extensions {
		maps.Copy(names, e.SchemaNames)
	}
	registry := huma.NewMapRegistry("#/components/schemas/", func(t reflect.Type, hint string) string {
		if name, ok := names[t]; ok {
			return name
		}
		return huma.DefaultSchemaNamer(t, hint)
	})
	registry.RegisterTypeAlias(reflect.TypeFor[room.PolicyEdit](), policyEdit)
	format := huma.Format{Marshal: huma.DefaultJSONFormat.Marshal, Unmarshal: decodeStrict}
	a.huma = humago.New(&a.decoders, huma.Config{
		OpenAPI:       document(registry),
		Formats:       map[string]huma.Format{"application/json": format, "json": format},
		DefaultFormat: "application/json",
		Transformers:  []huma.Transformer{asProblem},
	})
	a.registerFallbacks()
	a.documentMedia()
	for _, e := range a.cfg.Extensions {
		if e.Remote {
			a.addRemote(e.Routes)
		} else if e.Routes != nil {
			e.Routes(a)
		}
		if e.Callbacks != nil {
			a.huma.OpenAPI().Extensions = map[string]any{"webhooks": e.Callbacks}
		}
	}
	describe(registry.Map(), inputSchemas(a.huma.OpenAPI()))
	a.openapi = sync.OnceValues(func() ([]byte, error) {
		doc, err := json.MarshalIndent(a.huma.OpenAPI(), "", "  ")
		return append(doc, '\n'), err
	})
}

// asProblem makes the decoder's own errors problems of ours. What the caller sent is not sent back.
func asProblem(ctx huma.Context, _ string, v any) (any, error) {
	if found, ok := v.(*problem); ok {
		return found.forRequest(ctx.Context()), nil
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
	if e.Status >= http.StatusInternalServerError {
		return p.forRequest(ctx.Context()), nil
	}
	for _, d := range e.Errors[:min(len(e.Errors), fieldProblemsMax)] {
		if d != nil {
			field := fieldProblem{Location: d.Location, Message: withExample(d.Message)}
			if strings.HasPrefix(d.Message, "expected length <=") {
				field.Code = codeOf(sanitize.ErrLong)
			}
			p.Errors = append(p.Errors, field)
		}
	}
	if len(p.Errors) > 0 {
		p.Detail = strings.TrimPrefix(p.Errors[0].Location+": ", ": ") + p.Errors[0].Message
	}
	return p.forRequest(ctx.Context()), nil
}

// refusals documents how a call can fail.
func (a *Router) refusals(op Operation, in reflect.Type) map[string]*huma.Response {
	codes := append([]int{http.StatusTooManyRequests, http.StatusInternalServerError}, op.Errors...)
	if op.NeedsToken || op.AcceptsToken {
		codes = append(codes, http.StatusUnauthorized)
	}
	if op.Tokens == OperatorTokens || op.AcceptsToken {
		codes = append(codes, http.StatusForbidden)
	}
	if strings.Contains(op.Path, "{room}") {
		codes = append(codes, http.StatusNotFound)
	}
	if _, body := in.FieldByName("Body"); body {
		codes = append(codes, http.StatusBadRequest, http.StatusRequestTimeout, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType)
	}
	if _, raw := in.FieldByName("RawBody"); raw {
		codes = append(codes, http.StatusBadRequest, http.StatusRequestTimeout, http.StatusRequestEntityTooLarge)
	}
	if (op.NeedsToken || op.Once) && op.Method != http.MethodGet { // a request with the same key may be running
		codes = append(codes, http.StatusConflict)
	}
	if in.NumField() > 0 || op.NeedsToken || op.Once {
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
		for _, r := range a.problems {
			if r.status == code && !slices.Contains(slugs, r.slug) {
				slugs = append(slugs, r.slug)
			}
		}
		if r, ok := byStatus[code]; ok && !slices.Contains(slugs, r.slug) {
			slugs = append(slugs, r.slug)
		}
		if strings.Contains(op.Path, "/whip") || strings.Contains(op.Path, "/whep") {
			slugs = append(slugs, sessionProblems[code]...)
		}
		responses[strconv.Itoa(code)] = &huma.Response{
			Description: http.StatusText(code) + ". Types: " + strings.Join(slugs, ", ") + ".",
			Content:     map[string]*huma.MediaType{"application/problem+json": {Schema: schema}},
		}
	}
	return responses
}
