package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
)

// hasParameters reports whether a request starts with a path or query parameter. See Route.
func hasParameters[In any]() bool {
	t := reflect.TypeFor[In]()
	return t.Kind() == reflect.Struct && t.NumField() > 0 && t.Field(0).Tag.Get("path")+t.Field(0).Tag.Get("query") != ""
}

// parts is a request as the client sends it.
type parts struct {
	values []string // of the path's wildcards
	query  url.Values
	body   any // nil if there is none
}

// splitParameters returns the parts of a request that has parameters. It omits empty query parameters.
func splitParameters(in any) parts {
	p := parts{query: url.Values{}}
	for field, value := range reflect.ValueOf(in).Fields() {
		switch {
		case field.Tag.Get("path") != "":
			p.values = append(p.values, value.String())
		case value.IsZero():
		case field.Name == "Body":
			p.body = value.Interface()
		default:
			p.query.Set(field.Tag.Get("query"), fmt.Sprint(value))
		}
	}
	return p
}

// readParameters sets the parameters of the request that in points to. It returns a pointer to its body, or nil if it has none.
func readParameters(r *http.Request, in any) (body any) {
	for field, value := range reflect.ValueOf(in).Elem().Fields() {
		text := r.URL.Query().Get(field.Tag.Get("query"))
		switch {
		case field.Tag.Get("path") != "":
			value.SetString(r.PathValue(field.Tag.Get("path")))
		case field.Name == "Body":
			body = value.Addr().Interface()
		case value.CanInt():
			n, _ := strconv.ParseUint(text, 10, 30) // 0 if it is negative or not a number, and the maximum if it is too large
			value.SetInt(int64(n))
		default:
			value.SetString(text)
		}
	}
	return body
}
