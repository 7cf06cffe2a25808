package api

import (
	"bytes"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
)

// Messages for values that cannot be parsed.
const (
	wantTime    = "expected a time with its time zone, such as 2026-12-24T18:00:00Z or 2026-12-24T20:00:00+02:00"
	wantInteger = "expected an integer, such as 60"
	wantBoolean = "expected true or false"
)

// withExample replaces a message of the request parser with one that shows a valid value.
func withExample(message string) string {
	switch {
	case strings.HasSuffix(message, "RFC 3339 date-time"), strings.HasPrefix(message, "invalid date/time"):
		return wantTime
	case message == "expected integer", message == "invalid integer":
		return wantInteger
	case message == "expected boolean", message == "invalid boolean":
		return wantBoolean
	}
	return message
}

// lenient is a middleware that rewrites common spellings of times and integers into the form that the operation's schema
// requires. It leaves anything invalid unchanged, for the parser to report.
func (a *Router) lenient(ctx huma.Context, next func(huma.Context)) {
	op, schemas := ctx.Operation(), a.huma.OpenAPI().Components.Schemas
	r, w := humago.Unwrap(ctx)
	if query := canonicalQuery(op, r); query != r.URL.RawQuery {
		r = r.Clone(r.Context())
		r.URL.RawQuery = query
		ctx = humago.NewContext(op, r, w)
	}
	if op.RequestBody != nil && op.RequestBody.Content["application/json"] != nil {
		data, err := io.ReadAll(r.Body) // bounded by limitBody
		if err != nil {
			a.Refuse(w, r, err)
			return
		}
		if int64(len(data)) <= op.MaxBodyBytes {
			data = canonicalBody(schemas, op.RequestBody.Content["application/json"].Schema, data)
		}
		r.Body = io.NopCloser(bytes.NewReader(data))
	}
	next(ctx)
}

// canonicalQuery returns the request's query with its times and integers in canonical form.
func canonicalQuery(op *huma.Operation, r *http.Request) string {
	if r.URL.RawQuery == "" {
		return ""
	}
	query, changed := r.URL.Query(), false
	for _, p := range op.Parameters {
		if p.In != "query" || p.Schema == nil {
			continue
		}
		for i, was := range query[p.Name] {
			if p.Schema.Type == huma.TypeInteger {
				query[p.Name][i] = canonicalInteger(was)
			} else if p.Schema.Format == "date-time" {
				query[p.Name][i] = canonicalTime(unescapedPlus.ReplaceAllString(was, "$1+$2"))
			}
			changed = changed || query[p.Name][i] != was
		}
	}
	if !changed {
		return r.URL.RawQuery
	}
	return query.Encode()
}

// canonicalBody returns a JSON body without a byte-order mark, and with its times and integers in canonical form.
func canonicalBody(schemas huma.Registry, schema *huma.Schema, data []byte) []byte {
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	var body any
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if checkJSON(data) != nil || d.Decode(&body) != nil { // the parser reports the error
		return data
	}
	body, changed := canonicalValue(schemas, schema, body)
	if !changed {
		return data
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if e.Encode(body) != nil {
		return data
	}
	return b.Bytes()
}

// canonicalValue rewrites the times and integers in a decoded JSON value, and reports whether there were any to rewrite.
func canonicalValue(schemas huma.Registry, s *huma.Schema, value any) (_ any, changed bool) {
	if s != nil && s.Ref != "" {
		s = schemas.SchemaFromRef(s.Ref)
	}
	if s == nil {
		return value, false
	}
	visit := func(s *huma.Schema, v any) any {
		v, rewritten := canonicalValue(schemas, s, v)
		changed = changed || rewritten
		return v
	}
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			of := s.Properties[name]
			if of == nil {
				of, _ = s.AdditionalProperties.(*huma.Schema)
			}
			v[name] = visit(of, member)
		}
	case []any:
		for i, item := range v {
			v[i] = visit(s.Items, item)
		}
	case json.Number:
		if s.Type == huma.TypeInteger {
			value = json.Number(canonicalInteger(string(v)))
			changed = value != v
		}
	case string:
		if s.Format == "date-time" {
			value = canonicalTime(v)
			changed = value != v
		}
	}
	return value, changed
}

var (
	decimal = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][+-]?\d+)?$`)
	// looseTime matches a time as databases, date(1) and common libraries print it. The time zone is required, because a
	// time without one is ambiguous.
	looseTime = regexp.MustCompile(`(?i)^\s*(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{2,5})?)\s*$`)
	// unescapedPlus matches a time zone offset whose plus sign was decoded from a query as a space.
	unescapedPlus = regexp.MustCompile(`(:\d\d(?:[.,]\d+)? ?) (\d\d(?::?\d\d)?)$`)
)

// canonicalInteger rewrites a number such as 3600.0 or 3.6e3 as 3600. It returns anything else unchanged.
func canonicalInteger(s string) string {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !decimal.MatchString(s) || f != math.Trunc(f) || math.Abs(f) >= 1<<53 {
		return s
	}
	return strconv.FormatInt(int64(f), 10)
}

// canonicalTime rewrites a time that looseTime matches in RFC 3339 format. It returns anything else unchanged.
func canonicalTime(s string) string {
	m := looseTime.FindStringSubmatch(s)
	if m == nil {
		return s
	}
	seconds, zone := strings.Replace(m[3], ",", ".", 1), "Z"
	if seconds == "" {
		seconds = ":00"
	}
	if m[4] != "" {
		zone = m[4] + ":" + (m[5] + "00")[:2]
	}
	return m[1] + "T" + m[2] + seconds + zone
}
