package api

import (
	"encoding/json"
	"fmt"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda/control/eventlog"
	"rotunda/control/room"
)

// committedDocument returns the OpenAPI document that is checked into the repository.
var committedDocument = sync.OnceValues(func() (doc map[string]any, err error) {
	b, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "openapi.json"))
	if err != nil {
		return nil, err
	}
	return doc, json.Unmarshal(b, &doc)
})

// checkResponse checks a response's status, media type and body against the OpenAPI document. pattern is the matched
// route, or "" if there is none.
func checkResponse(t testing.TB, pattern string, a answered) {
	t.Helper()
	doc, err := committedDocument()
	if err != nil {
		t.Fatal(err)
	}
	method, path, _ := strings.Cut(pattern, " ")
	op := at(doc, "paths", path, strings.ToLower(method))
	if op == nil { // unknown path or method, or a CORS preflight request
		if a.status >= 400 {
			reportViolations(t, pattern, a, conforms(doc, map[string]any{"$ref": "#/components/schemas/Problem"}, a.body, "body"))
		}
		return
	}
	response := at(op, "responses", fmt.Sprint(a.status))
	if response == nil {
		t.Errorf("%s returned the undocumented status %d: %.300s", pattern, a.status, a.raw)
		return
	}
	content, _ := at(response, "content").(map[string]any)
	kind := a.header.Get("Content-Type")
	if a.raw == "" {
		return
	}
	media, ok := content[kind]
	if !ok {
		plain, _, _ := strings.Cut(kind, ";")
		media, ok = content[plain]
	}
	if !ok {
		t.Errorf("%s returned %d with content type %q, want one of %v", pattern, a.status, kind, content)
		return
	}
	if a.body != nil && strings.HasSuffix(kind, "json") {
		reportViolations(t, pattern, a, conforms(doc, at(media, "schema"), a.body, "body"))
	}
}

func reportViolations(t testing.TB, pattern string, a answered, faults []string) {
	t.Helper()
	if len(faults) > 0 {
		t.Errorf("%s returned %d with a body that violates the schema: %s\n%.300s", pattern, a.status, strings.Join(faults, "; "), a.raw)
	}
}

// conforms lists the places where a JSON value violates a schema. It supports the subset of JSON Schema 2020-12 that the document uses.
func conforms(doc, schema, v any, where string) (faults []string) {
	s, _ := schema.(map[string]any)
	if ref, ok := s["$ref"].(string); ok {
		return conforms(doc, at(doc, strings.Split(strings.TrimPrefix(ref, "#/"), "/")...), v, where)
	}
	wrong := func(format string, args ...any) { faults = append(faults, where+" "+fmt.Sprintf(format, args...)) }
	if types := kinds(s["type"]); len(types) > 0 && !slices.ContainsFunc(types, func(k string) bool { return isKind(k, v) }) {
		wrong("is %v, want %v", v, types)
		return faults
	}
	if enum, ok := s["enum"].([]any); ok && !slices.Contains(enum, v) {
		wrong("is %v, want one of %v", v, enum)
	}
	switch v := v.(type) {
	case map[string]any:
		required, _ := s["required"].([]any)
		for _, name := range required {
			if _, ok := v[name.(string)]; !ok {
				wrong("has no %s", name)
			}
		}
		properties, _ := s["properties"].(map[string]any)
		for name, member := range v {
			if p, ok := properties[name]; ok {
				faults = append(faults, conforms(doc, p, member, where+"."+name)...)
			} else if more, ok := s["additionalProperties"].(map[string]any); ok {
				faults = append(faults, conforms(doc, more, member, where+"."+name)...)
			} else if properties != nil {
				wrong("has the undocumented member %s", name)
			}
		}
	case []any:
		for i, item := range v {
			faults = append(faults, conforms(doc, s["items"], item, fmt.Sprintf("%s[%d]", where, i))...)
		}
	case float64:
		most := map[any]float64{"int32": math.MaxInt32, "int64": math.MaxInt64}[s["format"]]
		if most != 0 && math.Abs(v) > most {
			wrong("is %v, which does not fit in %v", v, s["format"])
		}
		if low, ok := s["minimum"].(float64); ok && v < low {
			wrong("is %v, below %v", v, low)
		}
		if high, ok := s["maximum"].(float64); ok && v > high {
			wrong("is %v, above %v", v, high)
		}
	case string:
		if fault := stringViolation(s, v); fault != "" {
			wrong("%s", fault)
		}
	}
	return faults
}

func stringViolation(s map[string]any, v string) string {
	var err error
	switch s["format"] {
	case "date-time":
		_, err = time.Parse(time.RFC3339, v)
	case "uri":
		var u *url.URL
		if u, err = url.Parse(v); err == nil && !u.IsAbs() {
			err = fmt.Errorf("%q is not an absolute URL", v)
		}
	case "uri-reference":
		_, err = url.Parse(v)
	}
	if pattern, ok := s["pattern"].(string); ok && err == nil && !regexp.MustCompile(pattern).MatchString(v) {
		err = fmt.Errorf("%q does not match %s", v, pattern)
	}
	if err != nil {
		return "is not a valid " + fmt.Sprint(s["format"]) + ": " + err.Error()
	}
	return ""
}

// kinds returns the types that a schema allows.
func kinds(v any) (names []string) {
	switch v := v.(type) {
	case string:
		return []string{v}
	case []any:
		for _, name := range v {
			names = append(names, name.(string))
		}
	}
	return names
}

func isKind(name string, v any) bool {
	switch v := v.(type) {
	case nil:
		return name == "null"
	case bool:
		return name == "boolean"
	case string:
		return name == "string"
	case float64:
		return name == "number" || name == "integer" && v == math.Trunc(v)
	case []any:
		return name == "array"
	}
	return name == "object"
}

// documented reports whether the OpenAPI document lists the given stream event.
func documented(event string) bool {
	doc, err := committedDocument()
	if err != nil {
		return false
	}
	events := at(doc, "paths", "/v1/rooms/{room}/events", "get", "responses", "200", "content", "text/event-stream", "schema", "items", "oneOf").([]any)
	return slices.ContainsFunc(events, func(e any) bool { return slices.Contains(at(e, "properties", "event", "enum").([]any), any(event)) })
}

// Every kind of room conforms to the OpenAPI document. The ask helper validates each response.
func TestAllRoomKindsConformToDocument(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	for _, mode := range []room.Mode{room.Discussion, room.Questions, room.Lecture, room.Rotating} {
		for _, requests := range []room.Asking{room.Everyone, room.Listed, room.Invited, room.Closed} {
			n.want(201, "POST", "/v1/rooms", ada, fmt.Sprintf(`{"title":"x","mode":%q,"policy":{"requests":%q}}`, mode, requests))
		}
	}
	n.want(200, "GET", "/v1/rooms", "", "")
	for _, e := range append(room.EventTypes(), "snapshot", "presence", "reason", "move", "stay", "token", room.EventWithheld) {
		if !documented(string(e)) {
			t.Errorf("the event %s is not in the document", e)
		}
	}
}

// Fields of type uint32 must not be declared as int32 in the OpenAPI document, or generated clients could not decode
// large values.
func TestIntegersFitTheirFormats(t *testing.T) {
	doc, err := committedDocument()
	if err != nil {
		t.Fatal(err)
	}
	for schema, members := range map[string][]string{"Participant": {"ssrc"}, "RosterEntry": {"ssrc"}, "Room": {"epoch"}, "EdgeEntry": {"listeners"}} {
		for _, name := range members {
			s := at(doc, "components", "schemas", schema, "properties", name)
			if faults := conforms(doc, s, float64(math.MaxUint32), name); s == nil || len(faults) > 0 {
				t.Errorf("%s: %v %v", schema, s, faults)
			}
		}
	}
}
