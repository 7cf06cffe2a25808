package apitest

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
)

// DocumentFile returns the path of the committed OpenAPI document. The working directory must be inside the module.
func DocumentFile() string {
	dir, _ := os.Getwd() // after an error, reading the file fails
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return filepath.Join(dir, "docs", "reference", "openapi.json")
}

// Document returns the committed OpenAPI document.
var Document = sync.OnceValues(func() (doc map[string]any, err error) {
	b, err := os.ReadFile(DocumentFile())
	if err != nil {
		return nil, err
	}
	return doc, json.Unmarshal(b, &doc)
})

// CheckResponse checks a response's status, media type and body against the OpenAPI document. pattern is the matched
// route, or "" if there is none.
func CheckResponse(t testing.TB, pattern string, a Response) {
	t.Helper()
	doc, err := Document()
	if err != nil {
		t.Fatal(err)
	}
	method, path, _ := strings.Cut(pattern, " ")
	op := At(doc, "paths", path, strings.ToLower(method))
	if op == nil { // unknown path or method, or a CORS preflight request
		if a.Status >= 400 {
			reportViolations(t, pattern, a, Conforms(doc, map[string]any{"$ref": "#/components/schemas/Problem"}, a.Body, "body"))
		}
		return
	}
	response := At(op, "responses", fmt.Sprint(a.Status))
	if response == nil {
		t.Errorf("%s returned the undocumented status %d: %.300s", pattern, a.Status, a.Raw)
		return
	}
	content, _ := At(response, "content").(map[string]any)
	kind := a.Header.Get("Content-Type")
	if a.Raw == "" {
		return
	}
	media, ok := content[kind]
	if !ok {
		plain, _, _ := strings.Cut(kind, ";")
		media, ok = content[plain]
	}
	if !ok {
		t.Errorf("%s returned %d with content type %q, want one of %v", pattern, a.Status, kind, content)
		return
	}
	if a.Body != nil && strings.HasSuffix(kind, "json") {
		reportViolations(t, pattern, a, Conforms(doc, At(media, "schema"), a.Body, "body"))
	}
}

func reportViolations(t testing.TB, pattern string, a Response, faults []string) {
	t.Helper()
	if len(faults) > 0 {
		t.Errorf("%s returned %d with a body that violates the schema: %s\n%.300s", pattern, a.Status, strings.Join(faults, "; "), a.Raw)
	}
}

// Conforms lists the places where a JSON value violates a schema. It supports the subset of JSON Schema 2020-12 that the document uses.
func Conforms(doc, schema, v any, where string) (faults []string) {
	s, _ := schema.(map[string]any)
	if ref, ok := s["$ref"].(string); ok {
		return Conforms(doc, At(doc, strings.Split(strings.TrimPrefix(ref, "#/"), "/")...), v, where)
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
				faults = append(faults, Conforms(doc, p, member, where+"."+name)...)
			} else if more, ok := s["additionalProperties"].(map[string]any); ok {
				faults = append(faults, Conforms(doc, more, member, where+"."+name)...)
			} else if properties != nil {
				wrong("has the undocumented member %s", name)
			}
		}
	case []any:
		for i, item := range v {
			faults = append(faults, Conforms(doc, s["items"], item, fmt.Sprintf("%s[%d]", where, i))...)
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
