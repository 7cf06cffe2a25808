package announce

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Format is the request format of a service.
type Format string

// The formats. Slack's also serves Mattermost, Rocket.Chat and the Matrix bridge hookshot.
const (
	Discord  Format = "discord"
	Slack    Format = "slack"
	Mastodon Format = "mastodon"
)

// Formats lists all formats.
var Formats = []Format{Discord, Slack, Mastodon}

// The errors of NewEndpoint and ParseKinds. None of them repeats a URL or a token.
var (
	ErrFormat = errors.New("the format must be discord, slack or mastodon")
	ErrURL    = errors.New("the URL is not valid")
	ErrToken  = errors.New("the format mastodon requires an access token without spaces, and the other formats accept none")
	ErrKind   = errors.New("the events of an announcement are live, scheduled and replay")
)

// Endpoint is a destination of announcements. URL and Token are secrets.
type Endpoint struct {
	Format Format `json:"format"`
	URL    string `json:"url"`
	Token  string `json:"token,omitempty"`
	Kinds  []Kind `json:"events"`
}

var (
	discordPath = regexp.MustCompile(`^/api(/v\d+)?/webhooks/\d+/[\w-]+`)
	account     = regexp.MustCompile(`^@?[\w.-]+@`)
	accessToken = regexp.MustCompile(`^(?i:bearer +)?([!-~]+)$`)
)

// NewEndpoint returns the endpoint for a URL and a token as users copy them. For Mastodon, address may be any URL on the server, its
// name, or an account's handle. The caller must check the scheme and the host.
func NewEndpoint(format Format, address, token string) (Endpoint, error) {
	e := Endpoint{Format: Format(strings.ToLower(string(format))), Kinds: []Kind{Live}}
	if address = strings.TrimSpace(address); !strings.Contains(address, "://") {
		address = "https://" + account.ReplaceAllString(address, "")
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" {
		return e, ErrURL
	}
	u.Host, u.Fragment = strings.ToLower(u.Host), ""
	switch e.Format {
	case Discord:
		if u.Path = discordPath.FindString(u.Path); u.Path == "" {
			return e, fmt.Errorf("%w: a Discord webhook has the form https://discord.com/api/webhooks/ID/TOKEN", ErrURL)
		}
		query := u.Query()
		query.Set("wait", "true") // otherwise Discord reports success for a message that it has not saved
		u.RawQuery = query.Encode()
	case Slack:
		if strings.Trim(u.Path, "/") == "" || strings.HasSuffix(u.Hostname(), ".slack.com") && u.Hostname() != "hooks.slack.com" {
			return e, fmt.Errorf("%w: an incoming webhook has a form such as https://hooks.slack.com/services/TEAM/BOT/TOKEN", ErrURL)
		}
	case Mastodon:
		u = &url.URL{Scheme: u.Scheme, Host: u.Host, Path: "/api/v1/statuses"}
	default:
		return e, ErrFormat
	}
	e.URL, token = u.String(), strings.TrimSpace(token)
	if match := accessToken.FindStringSubmatch(token); match != nil && e.Format == Mastodon {
		e.Token = match[1]
	} else if token != "" || e.Format == Mastodon {
		return e, ErrToken
	}
	return e, nil
}

// ParseKinds returns the kinds with the given names, each once.
func ParseKinds(names []string) (kinds []Kind, err error) {
	for _, name := range names {
		kind := Kind(strings.ToLower(name))
		if kind != Live && kind != Scheduled && kind != Replay {
			return nil, ErrKind
		}
		kinds = append(kinds, kind)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds), nil
}

var (
	punctuation = regexp.MustCompile(`[[:punct:]]`)
	// trigger matches a character that can start or continue a mention, a hashtag, an emoji code or a link.
	trigger = regexp.MustCompile(`[@#＠＃:.\]]+\S`)
	// markup replaces the characters of Slack's markup and of Markdown. Slack has no escape for most of them, so they become similar ones.
	markup = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "*", "∗", "_", "ˍ", "~", "∼", "`", "ˋ", `\`, "∖")
)

// defuse inserts zero-width spaces, so that no service finds a mention, a hashtag or a link in a title.
func defuse(title string) string {
	return trigger.ReplaceAllStringFunc(title, func(match string) string { return strings.Join(strings.Split(match, ""), "\u200b") })
}

func plainDate(t time.Time) string { return t.Format("2006-01-02 15:04 MST") }

// Request returns the extra headers and the JSON body that announce a at the endpoint.
func (e Endpoint) Request(a Announcement, link string) (header map[string]string, body []byte) {
	var fields map[string]any
	switch e.Format {
	case Discord:
		escape := func(title string) string { return punctuation.ReplaceAllString(title, `\$0`) }
		localDate := func(t time.Time) string { return fmt.Sprintf("<t:%d:F>", t.Unix()) } // each reader sees their own time zone
		fields = map[string]any{"content": a.text(link, escape, localDate), "allowed_mentions": map[string]any{"parse": []string{}}}
	case Slack:
		escape := func(title string) string { return markup.Replace(defuse(title)) }
		fields = map[string]any{"text": a.text(link, escape, plainDate), "mrkdwn": false, "unfurl_links": true}
	case Mastodon:
		header = map[string]string{"Authorization": "Bearer " + e.Token, "Idempotency-Key": a.ID()}
		fields = map[string]any{"status": a.text(link, defuse, plainDate)}
		if a.Kind == Test {
			fields["visibility"] = "direct" // it mentions nobody, so only the account sees it
		}
	}
	body, _ = json.Marshal(fields) // strings and booleans always encode
	return header, body
}

// Pause returns how long a response's rate limit headers ask the sender to wait. Discord sends seconds, and Mastodon sends a time.
func Pause(header func(name string) string, now time.Time) time.Duration {
	if header("X-RateLimit-Remaining") != "0" {
		return 0
	}
	seconds, _ := time.ParseDuration(header("X-RateLimit-Reset-After") + "s")
	reset, _ := time.Parse(time.RFC3339, header("X-RateLimit-Reset"))
	return max(0, cmp.Or(seconds, reset.Sub(now)))
}
