package api

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

// The tests of this package need no routes. Those that send requests through the pipeline are in package routes.

// members is a fixed mesh.
type members []rotunda.Member

func (m members) Members() []rotunda.Member { return m }

// newAPI returns the API of the first member of a mesh, without any routes.
func newAPI(t *testing.T, mesh ...rotunda.Member) *API {
	t.Helper()
	log, self := new(eventlog.Memory), rotunda.Member{ID: "n1"}
	if len(mesh) > 0 {
		self = mesh[0]
	}
	c, users := apitest.Start(t, control.Config{Log: eventlog.RoomsOnly(log), Node: self.ID}, log)
	a, err := New(Config{Control: c, People: users, Access: apitest.Access(t, c, users), Mesh: members(mesh), Keyring: apitest.Keyring(t), Self: self})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestConfigIsChecked(t *testing.T) {
	_, err := New(Config{Limits: Limits{Guests: Rate{-1, 0}, Streams: -1}, GuestLife: -1})
	for _, want := range []string{"Control", "Self", "GuestLife", "Guests", "streams"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not speak of %s: %v", want, err)
		}
	}
}

func TestAuthorizationHeaderForms(t *testing.T) {
	a := newAPI(t)
	raw := apitest.Bearer(t, "ada", nil)
	for _, c := range []struct {
		values []string
		want   error
	}{
		{[]string{"Bearer " + raw}, nil},
		{[]string{"bearer " + raw}, nil},
		{nil, ErrNoToken},
		{[]string{raw}, ErrNoToken},
		{[]string{"Basic " + raw}, ErrNoToken},
		{[]string{"Bearer " + raw, "Bearer " + raw}, ErrNoToken},
		{[]string{"Bearer  " + raw}, token.ErrInvalid},
		{[]string{"Bearer " + raw + ", Bearer " + raw}, token.ErrInvalid},
		{[]string{"Bearer " + strings.Repeat("a.", 1<<19)}, token.ErrInvalid},
	} {
		r := httptest.NewRequest("GET", "/v1/rooms", nil)
		r.Header["Authorization"] = c.values
		got, err := a.authenticate(t.Context(), atEdge, "", a.credentialsOf(r, false).token)
		if (err == nil) != (c.want == nil) || c.want != nil && !strings.Contains(err.Error(), c.want.Error()) {
			t.Errorf("%.40q: %v, want %v", c.values, err, c.want)
		}
		if err == nil && got.User != "ada" {
			t.Errorf("%.40q: %+v", c.values, got)
		}
	}
}

func TestProxyCredentialsHideNoToken(t *testing.T) {
	a, ada := newAPI(t), apitest.Bearer(t, "ada", nil)
	jwt := func(header, claims string) string {
		return "Bearer " + base64.RawURLEncoding.EncodeToString([]byte(header)) + "." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2ln"
	}
	for _, foreign := range []string{
		"Basic YWRhOm9wZW4=", "Negotiate YIIB", "Bearer ya29.opaque", "Bearer",
		jwt(`{"alg":"RS256"}`, `{"iss":"https://id.example.org"}`), jwt(`{"alg":"EdDSA"}`, `{"iss":"proxy"}`),
	} {
		for _, own := range [][]string{{"Bearer " + ada}, nil} {
			r := httptest.NewRequest("GET", "/v1/rooms/r", nil)
			r.Header["Authorization"] = own
			if r.Header.Add("Authorization", foreign); len(r.Header["Authorization"]) == 1 {
				r.URL.RawQuery = "token=" + ada
			}
			if a.credentialsOf(r, true).token != ada {
				t.Errorf("%s hides the token of %v", foreign, r.URL)
			}
		}
	}
}

func TestRouteNeedsItsPolicy(t *testing.T) {
	a := newAPI(t)
	for want, op := range map[string]Operation{
		"Edge is required":   {Tokens: NoTokens, Audit: NotAudited},
		"Tokens is required": {Edge: Proxy, Audit: NotAudited},
		"Audit is required":  {Edge: Proxy, Tokens: NoTokens},
		"is required":        {Edge: Proxy, Tokens: NoTokens, Audit: NotAudited, Variant: &Variant{}},
		"contradicts":        {Edge: Proxy, Tokens: OperatorTokens, Audit: NotAudited},
		"must name a room":   {Edge: Proxy, Tokens: RoomTokens, Audit: NotAudited},
		"guarded room":       {Edge: Proxy, Tokens: UserTokens, Audit: AuditRead},
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("registration ends with %q", got)
				}
			}()
			op.ID, op.Method, op.Path = want, "GET", "/v1/"+strings.ReplaceAll(want, " ", "-")
			Register(a, op, func(context.Context, *struct{}) (*struct{}, error) { return nil, nil })
		})
	}
}

func TestAddresses(t *testing.T) {
	for in, want := range map[string]string{
		"192.0.2.1": "192.0.2.1", "::ffff:192.0.2.1": "192.0.2.1", "2001:db8:1:2:3:4:5:6": "2001:db8:1:2::/64", "fe80::1%eth0": "fe80::/64", "": "invalid IP",
	} {
		ip, _ := netip.ParseAddr(in)
		if got := addressName(ip); got != want {
			t.Errorf("addressName(%s) = %s, want %s", in, got, want)
		}
	}
}

func TestAnswersAreBounded(t *testing.T) {
	s := newAnswers()
	big, last := strings.Repeat("x", answerBytesMax/100), answersMax+500
	for i := range last + 1 {
		k := answerKey{"ada", "POST", "/v1/rooms", fmt.Sprint(i)}
		if before, err := s.begin(noon, k, [32]byte{}); before != nil || err != nil {
			t.Fatalf("key %d: %v %v", i, before, err)
		}
		rec := &recorder{ResponseWriter: httptest.NewRecorder()}
		if i%20 == 0 {
			_, _ = rec.Write([]byte(big))
		} else {
			rec.WriteHeader(http.StatusNoContent)
		}
		s.end(k, rec)
		if s.byKey.Len() > answersMax || s.bytes > answerBytesMax {
			t.Fatalf("after %d: %d answers, %d bytes", i, s.byKey.Len(), s.bytes)
		}
	}
	latest := answerKey{"ada", "POST", "/v1/rooms", fmt.Sprint(last)}
	if a, err := s.begin(noon, latest, [32]byte{}); a == nil || err != nil {
		t.Errorf("the latest answer is gone: %v", err)
	}
}

func TestDefaultOpenRoomsOfAHost(t *testing.T) {
	for want, c := range map[int]token.Claims{1000: {User: "g_ada", Create: true}, 50_000: {User: "ada"}, 100_000: {User: "backend", Create: true}} {
		if got := (Budgets{}).withDefaults().hostRooms(c); got != want {
			t.Errorf("%s may have %d open rooms, want %d", c.User, got, want)
		}
	}
}
