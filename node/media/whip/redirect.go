package whip

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rotunda/metrics"
)

// Redirect is an error of Open that sends the client to another node (RFC 9725 §4.5). Pages receive a 503 with the nodes in
// its body, because a browser follows a redirect to another origin without the token.
type Redirect struct {
	URL    string      // of the endpoint there
	Why    error       // for people
	Header http.Header // added to the redirect
	Nodes  []Node      // for a page, best first
	Waited bool        // the client has waited in line here, so a second redirect is no loop
}

// Node is an entry of the list "edges" in a problem.
type Node struct {
	URL  string `json:"url"`
	Edge bool   `json:"edge,omitempty"`
}

// followed reports whether the client of a request is redirected, instead of getting a problem.
func (r *Redirect) followed(by *http.Request) bool {
	return by.Header.Get("Origin") == "" && (!MustStay(by) || r.Waited && !Pinned(by))
}

func (r *Redirect) Error() string { return fmt.Sprintf("%v; use %s instead", r.Why, r.URL) }

// passed is the parameter with Request.Pass.
const passed = "pass"

// sentOn marks a URL that is the target of a redirect. The client is not redirected again, so that full nodes cannot form a loop.
const sentOn = "sent-on"

// Moved is the parameter in which a client says why it comes from another node.
const Moved = "moved"

// MustStay reports whether a request must be served or refused here: the client is pinned, or another node has already redirected it.
func MustStay(r *http.Request) bool { return SentOn(r) || Pinned(r) }

// SentOn reports whether another node has redirected a request.
func SentOn(r *http.Request) bool { return r.URL.Query().Has(sentOn) }

// Pinned reports whether a client refuses to use another node.
func Pinned(r *http.Request) bool { return IsSet(r.URL.Query(), "pin") }

// These are the parameters for Request.SaveData, Request.Wait, Request.Hold and Request.Gated.
const saveData, waitParameter, holdParameter, gatedParameter = "save-data", "wait", "hold", "gated"

// LanguageParameter is the query parameter that selects an interpretation channel.
const LanguageParameter = "lang"

// IsSet reports whether a Boolean parameter is present with any value other than "false" and "0".
func IsSet(query url.Values, name string) bool {
	return query.Has(name) && !strings.EqualFold(query.Get(name), "false") && query.Get(name) != "0"
}

// CountMove counts a new session in rotunda_moves_total if it comes from another node.
func CountMove(m *metrics.Set, r *http.Request) {
	reason := r.URL.Query().Get(Moved)
	if r.URL.Query().Has(sentOn) {
		reason = "sent"
	}
	if slices.Contains(metrics.MoveReasons(), reason) {
		m.Moves.With(reason).Inc()
	}
}

// onwards returns the query of a request that is redirected to another node. It keeps what admits the client and selects its session.
func onwards(r *http.Request) string {
	query := sentOn
	for _, name := range []string{passed, "key", "token", LanguageParameter, ReplacesParameter} {
		if value := r.URL.Query().Get(name); value != "" {
			query += "&" + name + "=" + url.QueryEscape(value)
		}
	}
	for _, name := range []string{saveData, waitParameter, holdParameter, gatedParameter} {
		if IsSet(r.URL.Query(), name) {
			query += "&" + name
		}
	}
	return query
}

// Onwards is a redirect to the same path at another node.
func Onwards(base string, r *http.Request) string { return base + r.URL.Path + "?" + onwards(r) }
