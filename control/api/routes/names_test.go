package routes

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
	"rotunda/control/sanitize"
)

// names lists display names as real devices enter them, each with its expected sanitized form.
var names = []struct{ why, name, want string }{
	{"Khmer keyboards type a zero-width space between words", "\u179f\u17bb\u1781\u17b6\u200b\u1785\u17b6\u1793\u17cb", "\u179f\u17bb\u1781\u17b6\u200b\u1785\u17b6\u1793\u17cb"},
	{"copied Hebrew begins with a direction mark", "\u200f\u05d3\u05e0\u05d4 \u05db\u05d4\u05df", "\u05d3\u05e0\u05d4 \u05db\u05d4\u05df"},
	{"phone contacts wrap names in embedding marks", "\u202aAda Lovelace\u202c", "Ada Lovelace"},
	{"the flag of Scotland is made of tag characters", "Eilidh 🏴\U000E0067\U000E0062\U000E0073\U000E0063\U000E0074\U000E007F", "Eilidh 🏴\U000E0067\U000E0062\U000E0073\U000E0063\U000E0074\U000E007F"},
	{"a soft hyphen from a word processor", "M\u00fcller\u00adSchmidt", "M\u00fcllerSchmidt"},
	{"copied from a spreadsheet", "Ada\tLovelace", "Ada Lovelace"},
	{"decomposed letters, as macOS writes file names", "Zoe\u0308", "Zo\u00eb"},
	{"a Persian word with its joiner", "\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645", "\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645"},
}

// Text is sanitized the same way in every field, and a search finds users by both the typed and the displayed form.
func TestNamesInEveryField(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada, bob := bearer(t, "ada", nil), bearer(t, "bob", nil)
	for _, c := range names {
		quoted, err := json.Marshal(c.name)
		if err != nil {
			t.Fatal(err)
		}
		text := string(quoted)
		named := bearer(t, "tom", func(k *token.Claims) { k.Name = c.name })
		room := n.want(201, "POST", "/v1/rooms", named, `{"title":`+text+`,"description":`+text+`,"rules":`+text+`,"tags":[`+text+`]}`)
		path := room.header.Get("Location")
		pin := n.want(200, "POST", path+"/pins", named, `{"url":"https://example.org","note":`+text+`}`)
		warned := n.want(200, "POST", path+"/participants/bob/warn", named, `{"reason":`+text+`}`)
		for field, got := range map[string]any{
			"guest":       n.want(201, "POST", "/v1/guests", "", `{"name":`+text+`}`).body["name"],
			"profile":     n.want(200, "PATCH", "/v1/profile", ada, `{"name":`+text+`,"bio":`+text+`}`).body["name"],
			"bio":         n.want(200, "GET", "/v1/profile", ada, "").body["bio"],
			"token":       at(room.body, "participants", "tom", "name"),
			"title":       room.body["title"],
			"description": room.body["description"],
			"rules":       room.body["rules"],
			"note":        at(pin.body, "pins", "p1", "note"),
			"warning":     at(warned.body, "warnings", "bob", "reason"),
			"report":      n.want(201, "POST", path+"/reports", bob, `{"reason":`+text+`}`).body["reason"],
		} {
			want := c.want
			if slices.Contains([]string{"description", "rules", "note", "warning"}, field) { // multi-line fields, which keep tabs
				want = sanitize.Clean(c.name, true)
			}
			if got != want {
				t.Errorf("%s: %s is %+q, want %+q", c.why, field, got, want)
			}
		}
		if got := room.body["tags"].([]any)[0]; got != strings.ToLower(c.want) {
			t.Errorf("%s: got tag %+q, want the sanitized name in lower case", c.why, got)
		}
		for _, q := range []string{c.name, c.want} {
			if found := n.want(200, "GET", path+"/participants?q="+url.QueryEscape(q), "", "").body["participants"].([]any); len(found) != 1 {
				t.Errorf("%s: search for %+q = %v, want one user", c.why, q, found)
			}
		}
	}
}

// Invalid text is reported with a machine-readable code, which the web client maps to its own message.
func TestInvalidTextCodes(t *testing.T) {
	n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
	ada := bearer(t, "ada", nil)
	long := `"` + strings.Repeat("x", 121) + `"`
	for _, c := range []struct{ method, path, body, code string }{
		{"POST", "/v1/guests", `{"name":` + long + `}`, "too-long"}, {"POST", "/v1/guests", `{"name":"\u200b"}`, "blank"},
		{"POST", "/v1/rooms", `{"title":` + long + `}`, "too-long"}, {"POST", "/v1/rooms", `{"title":" "}`, "blank"},
		{"POST", "/v1/rooms", `{"title":"x","tags":[` + long + `]}`, "too-long"}, {"PATCH", "/v1/profile", `{"name":"\u3164"}`, "blank"},
	} {
		a := n.want(422, c.method, c.path, ada, c.body)
		if errs, _ := a.body["errors"].([]any); len(errs) != 1 || at(errs[0], "code") != c.code {
			t.Errorf("%s %s: %s, want the code %s", c.path, c.body, a.raw, c.code)
		}
	}
}

// The reason for rejecting a token appears in the response and in the log, and clients cannot flood the log with rejections.
func TestTokenRejectionReason(t *testing.T) {
	var lines bytes.Buffer
	n := newNode(t, "us-east-1", new(eventlog.Memory), func(c *api.Config) {
		c.Logger = slog.New(slog.NewTextHandler(&lines, &slog.HandlerOptions{Level: slog.LevelDebug}))
	})
	ahead := bearer(t, "ada", func(c *token.Claims) { c.Issued = c.Issued.Add(1e11) })
	for range 20 {
		if a := n.want(401, "GET", "/v1/profile", ahead, ""); a.slug() != "invalid-token" || !strings.Contains(a.body["detail"].(string), "iat is ") {
			t.Fatalf("got %s, want invalid-token with a detail about iat", a.raw)
		}
	}
	if logged := strings.Count(lines.String(), "iat is "); logged < 1 || logged > 6 {
		t.Errorf("20 rejections logged %d lines, want 1 to 6:\n%s", logged, lines.String())
	}
}
