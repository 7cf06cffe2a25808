// Package oidctest is a small OpenID provider for tests. It serves discovery, keys, a sign-in page and a token endpoint that checks codes,
// clients and PKCE like a real provider, with real signatures. A test can alter the response for one sign-in to check that it is rejected.
// Products makes it imitate real providers.
//
// Only tests import it. An Issuer may be used concurrently.
package oidctest

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"html"
	"io"
	"maps"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The mesh's client credentials at the provider.
const (
	ClientID     = "rotunda"
	ClientSecret = "s3cret"
)

// Issuer is the provider.
type Issuer struct {
	URL   string // base URL
	Slash bool   // the issuer name has a trailing slash; set before the first request
	// CodeLength is the number of extra characters in each authorization code. Set it before the first sign-in.
	CodeLength int
	Away       atomic.Bool // makes discovery return 503

	RedirectURL   string      // the only registered redirect URL; empty: any; set before the first request
	Public        bool        // the client has no secret; set before the first request
	RefusesScopes atomic.Bool // every authorization request results in invalid_scope

	product Product
	alg     string
	key     crypto.Signer
	asked   atomic.Int32 // number of discovery requests

	mu    sync.Mutex // guards the rest
	codes map[string]grant
	infos map[string]map[string]any // UserInfo claims by access token
	given int
	next  func(*Token) // applied to the next sign-in through the page
}

// Token describes the provider's response for one authorization code.
type Token struct {
	Claims  map[string]any
	Signer  *Issuer        // the issuer whose key signs the token
	Alg     string         // replaces the provider's algorithm
	Secret  string         // replaces the client secret as the key of HS256
	Raw     string         // replaces the whole ID token
	Cut     bool           // leave the signature empty
	Missing bool           // no ID token
	Info    map[string]any // UserInfo claims; if nil, that endpoint returns 401
	Status  int            // if nonzero, the token endpoint fails with this status
}

type grant struct {
	token     Token
	challenge string
	redirect  string
}

// rsaKey is shared by the imitations, because generating a key is slow.
var rsaKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// New starts a provider that signs with alg, which is RS256 or ES256, and a key of its own. The provider stops when the test ends.
func New(t testing.TB, alg string) *Issuer {
	t.Helper()
	var key crypto.Signer
	var err error
	if alg == "ES256" {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	} else {
		key, err = rsa.GenerateKey(rand.Reader, 2048)
	}
	if err != nil {
		t.Fatal(err)
	}
	return start(t, Product{Alg: alg}, key)
}

// Imitate is like New, but the provider behaves like p. Its URL does not include p.Path.
func Imitate(t testing.TB, p Product) *Issuer {
	t.Helper()
	key, err := rsaKey()
	if err != nil {
		t.Fatal(err)
	}
	return start(t, p, key)
}

func start(t testing.TB, p Product, key crypto.Signer) *Issuer {
	s := &Issuer{product: p, alg: cmp.Or(p.Alg, "RS256"), key: key, codes: map[string]grant{}, infos: map[string]map[string]any{}}
	mux := http.NewServeMux()
	wellKnown := strings.TrimSuffix(p.Path, "/") + "/.well-known/openid-configuration"
	mux.HandleFunc("GET "+cmp.Or(p.MovedTo, wellKnown), s.discovery)
	if p.MovedTo != "" && p.MovedTo != wellKnown {
		mux.Handle("GET "+wellKnown, http.RedirectHandler(p.MovedTo, http.StatusMovedPermanently))
	}
	mux.HandleFunc("GET /keys", s.keys)
	mux.HandleFunc("GET /authorize", s.authorize)
	mux.HandleFunc("POST /token", s.token)
	mux.HandleFunc("GET /userinfo", s.userinfo)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// Asked returns the number of requests for the discovery document.
func (s *Issuer) Asked() int { return int(s.asked.Load()) }

// Given returns the number of tokens issued.
func (s *Issuer) Given() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.given
}

// Authorize simulates a user who opens location and signs in as Ada. It returns the state and code of the redirect. If edit is not nil, it
// modifies the token for that code.
func (s *Issuer) Authorize(t testing.TB, location string, edit func(*Token)) (state, code string) {
	t.Helper()
	u, err := url.Parse(location)
	if err != nil {
		t.Fatal(err)
	}
	return u.Query().Get("state"), s.issue(u.Query(), edit)
}

// issue creates an authorization code for Ada from the authorization request q.
func (s *Issuer) issue(q url.Values, edit func(*Token)) (code string) {
	now := time.Now()
	k := Token{Signer: s, Claims: map[string]any{
		"iss": s.name(), "aud": ClientID, "sub": "248289761001", "nonce": q.Get("nonce"), "iat": now.Unix(), "exp": now.Add(time.Hour).Unix(),
		"name": "Ada Lovelace", "preferred_username": "ada",
	}}
	if s.product.Claims != nil {
		delete(k.Claims, "name")
		delete(k.Claims, "preferred_username")
		maps.Copy(k.Claims, s.product.Claims)
	}
	if k.Info = maps.Clone(s.product.Info); k.Info != nil {
		k.Info["sub"] = k.Claims["sub"]
	}
	if edit != nil {
		edit(&k)
	}
	code = rand.Text() + strings.Repeat("x", s.CodeLength)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.codes[code] = grant{k, q.Get("code_challenge"), q.Get("redirect_uri")}
	return code
}

// Next sets a function that modifies the token of the next sign-in through the page.
func (s *Issuer) Next(edit func(*Token)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next = edit
}

// authorize serves the sign-in page and redirects back to the client.
func (s *Issuer) authorize(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	back, err := url.Parse(q.Get("redirect_uri"))
	if err != nil || !back.IsAbs() || q.Get("client_id") != ClientID || q.Get("response_type") != "code" || q.Get("code_challenge_method") != "S256" {
		answer(w, http.StatusBadRequest, map[string]string{"error": "invalid_request"})
		return
	}
	to := url.Values{"state": {q.Get("state")}}
	checks := !s.product.ChecksLater || q.Has("answer")
	unknown := func(scope string) bool {
		return !slices.Contains([]string{"openid", "profile", "email", "groups"}, scope)
	}
	switch unregistered := checks && s.RedirectURL != "" && back.String() != s.RedirectURL; {
	case unregistered && s.product.ErrorPage != "":
		http.Redirect(w, r, s.product.ErrorPage, http.StatusFound)
		return
	case unregistered:
		http.Error(w, "Invalid parameter: redirect_uri", http.StatusBadRequest)
		return
	case checks && (s.RefusesScopes.Load() || s.product.StrictScopes && slices.ContainsFunc(strings.Fields(q.Get("scope")), unknown)):
		to.Set("error", "invalid_scope")
	case q.Get("answer") == "yes":
		s.mu.Lock()
		edit := s.next
		s.next = nil
		s.mu.Unlock()
		to.Set("code", s.issue(q, edit))
	case q.Get("answer") == "no":
		to.Set("error", "access_denied")
	default:
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		here := html.EscapeString(r.URL.String())
		_, _ = io.WriteString(w, `<!DOCTYPE html><html lang="en"><title>Accounts</title><h1>Who are you?</h1>`+
			`<p><a href="`+here+`&amp;answer=yes">Continue as Ada Lovelace</a> <a href="`+here+`&amp;answer=no">Cancel</a></html>`)
		return
	}
	back.RawQuery = to.Encode()
	http.Redirect(w, r, back.String(), http.StatusSeeOther)
}

func answer(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the test detects a truncated response
}

func (s *Issuer) discovery(w http.ResponseWriter, _ *http.Request) {
	s.asked.Add(1)
	if s.Away.Load() {
		answer(w, http.StatusServiceUnavailable, map[string]string{"error": "away"})
		return
	}
	algs := s.product.Algs
	if algs == nil {
		algs = []string{s.alg, "none"}
	}
	answer(w, http.StatusOK, map[string]any{
		"issuer": s.name(), "authorization_endpoint": s.URL + "/authorize", "token_endpoint": s.URL + "/token", "jwks_uri": s.URL + "/keys", "userinfo_endpoint": s.URL + "/userinfo",
		"response_types_supported": []string{"code"}, "subject_types_supported": []string{"public"}, "end_session_endpoint": s.product.Logout,
		"id_token_signing_alg_values_supported": algs, "token_endpoint_auth_methods_supported": s.product.AuthMethods,
	})
}

// keys serves the public key (RFC 7517, RFC 7518 §6).
func (s *Issuer) keys(w http.ResponseWriter, _ *http.Request) {
	b64 := base64.RawURLEncoding.EncodeToString
	if s.alg == "HS256" {
		answer(w, http.StatusOK, map[string]any{})
		return
	}
	key := map[string]string{"kid": "k1", "use": "sig", "alg": s.alg}
	switch k := s.key.Public().(type) {
	case *rsa.PublicKey:
		key["kty"], key["n"], key["e"] = "RSA", b64(k.N.Bytes()), b64(big.NewInt(int64(k.E)).Bytes())
	case *ecdsa.PublicKey:
		raw, err := k.Bytes() // SEC 1 §2.3.3: 4, x, y
		if err != nil {
			panic(err)
		}
		key["kty"], key["crv"], key["x"], key["y"] = "EC", "P-256", b64(raw[1:33]), b64(raw[33:])
	}
	answer(w, http.StatusOK, map[string]any{"keys": []any{key}})
}

// token exchanges a code for an ID token. It accepts each code once, and checks the client credentials and the PKCE verifier.
func (s *Issuer) token(w http.ResponseWriter, r *http.Request) {
	id, secret, basic := r.BasicAuth()
	if !basic || s.product.AuthMethods != nil && !slices.Contains(s.product.AuthMethods, "client_secret_basic") {
		id, secret = r.PostFormValue("client_id"), r.PostFormValue("client_secret")
	}
	sum := sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
	s.mu.Lock()
	defer s.mu.Unlock()
	g, ok := s.codes[r.PostFormValue("code")]
	if (id != ClientID || secret != ClientSecret && !s.Public) && (ok || !s.product.ChecksCode) {
		refusal := cmp.Or(s.product.WrongSecret, Refusal{http.StatusUnauthorized, "invalid_client"})
		answer(w, refusal.Status, map[string]string{"error": refusal.Code})
		return
	}
	delete(s.codes, r.PostFormValue("code"))
	if !ok || base64.RawURLEncoding.EncodeToString(sum[:]) != g.challenge || r.PostFormValue("redirect_uri") != g.redirect {
		answer(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
		return
	}
	if g.token.Status != 0 {
		answer(w, g.token.Status, map[string]string{"error": "broken"})
		return
	}
	s.given++
	access := rand.Text()
	s.infos[access] = g.token.Info
	body := map[string]any{"access_token": access, "token_type": "Bearer", "expires_in": 60}
	if !g.token.Missing {
		body["id_token"] = cmp.Or(g.token.Raw, g.token.sign())
	}
	answer(w, http.StatusOK, body)
}

// userinfo serves the user's claims to the holder of an access token (OpenID Connect Core §5.3).
func (s *Issuer) userinfo(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	info := s.infos[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")]
	if info == nil {
		answer(w, http.StatusUnauthorized, map[string]string{"error": "invalid_token"})
		return
	}
	answer(w, http.StatusOK, info)
}

// name returns the provider's issuer identifier.
func (s *Issuer) name() string {
	if s.Slash {
		return s.URL + "/"
	}
	return s.URL + s.product.IssuerPath
}

// sign makes the ID token (RFC 7515).
func (k Token) sign() string {
	s, b64 := k.Signer, base64.RawURLEncoding.EncodeToString
	alg := s.alg
	if k.Alg != "" {
		alg = k.Alg
	}
	claims, err := json.Marshal(k.Claims)
	if err != nil {
		panic(err)
	}
	text := b64([]byte(`{"alg":"`+alg+`","kid":"k1"}`)) + "." + b64(claims)
	sum := sha256.Sum256([]byte(text))
	var sig []byte
	switch {
	case k.Cut, alg == "none":
	case alg == "HS256":
		m := hmac.New(sha256.New, []byte(cmp.Or(k.Secret, ClientSecret)))
		m.Write([]byte(text))
		sig = m.Sum(nil)
	case alg == "ES256":
		x, y, err := ecdsa.Sign(rand.Reader, s.key.(*ecdsa.PrivateKey), sum[:])
		if err != nil {
			panic(err)
		}
		sig = append(x.FillBytes(make([]byte, 32)), y.FillBytes(make([]byte, 32))...)
	default:
		if sig, err = s.key.Sign(rand.Reader, sum[:], crypto.SHA256); err != nil {
			panic(err)
		}
	}
	return text + "." + b64(sig)
}
