package admin

import (
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
)

type exampleBody struct {
	Reason string `json:"reason"`
}

type exampleCall struct {
	User  string `path:"user"`
	Query string `query:"q"`
	Limit int    `query:"limit"`
	Body  *exampleBody
}

var exampleRoute = Route[exampleCall, None]{Pattern: "PUT /bans/{user}", BodyOptional: true}

// receive returns the request that a handler of exampleRoute gets.
func receive(r *http.Request) (got exampleCall) {
	handler := exampleRoute.Handle(func(_ *http.Request, in exampleCall) (None, error) {
		got = in
		return None{}, nil
	})
	newMux([]Handler{handler}, nil).ServeHTTP(httptest.NewRecorder(), r)
	return got
}

func TestParametersReachTheHandler(t *testing.T) {
	for want, in := range map[string]exampleCall{
		`/bans/eve `: {User: "eve"},
		`/bans/a%2Fb?limit=7&q=x%26y {"reason":"Spam."}`: {User: "a/b", Query: "x&y", Limit: 7, Body: &exampleBody{"Spam."}},
	} {
		sent, err := exampleRoute.request(t.Context(), "", in)
		if err != nil {
			t.Fatal(err)
		}
		var body []byte
		if sent.Body != nil {
			body, _ = io.ReadAll(sent.Body)
		}
		if got := sent.URL.String() + " " + string(body); got != want {
			t.Errorf("sent %q, want %q", got, want)
		}
		if got := receive(httptest.NewRequest(sent.Method, sent.URL.String(), strings.NewReader(string(body)))); !reflect.DeepEqual(got, in) {
			t.Errorf("received %+v, want %+v", got, in)
		}
	}
}

func TestInvalidNumberIsZero(t *testing.T) {
	for text, want := range map[string]int{"": 0, "-1": 0, "many": 0, "99999999999999999999": 1<<30 - 1} {
		if got := receive(httptest.NewRequest(http.MethodPut, "/bans/eve?limit="+text, nil)); got.User != "eve" || got.Limit != want {
			t.Errorf("limit=%s: received %+v, want the limit %d", text, got, want)
		}
	}
}
