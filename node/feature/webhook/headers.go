package webhook

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// headerName matches a field name (RFC 9110 §5.1).
var headerName = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")

// reservedHeaders are set by the sender or by the HTTP client.
var reservedHeaders = []string{
	"Connection", "Content-Encoding", "Content-Length", "Content-Type", "Host", "Transfer-Encoding", "Upgrade", "Webhook-Id", "Webhook-Signature", "Webhook-Timestamp",
}

// ParseHeaders parses extra request headers, one "Name: value" per line. It ignores empty lines and lines that start
// with #. Errors never include a value, because values are usually secret.
func ParseHeaders(text string) (http.Header, error) {
	headers := http.Header{}
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		name, value, found := strings.Cut(line, ":")
		name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
		switch {
		case !found || !headerName.MatchString(name) || value == "":
			return nil, fmt.Errorf(`line %d must have the form "Name: value"`, i+1)
		case slices.Contains(reservedHeaders, name):
			return nil, fmt.Errorf("line %d: the header %s cannot be changed", i+1, name)
		case strings.ContainsFunc(value, func(r rune) bool { return r != '\t' && unicode.IsControl(r) }):
			return nil, fmt.Errorf("line %d: the value contains a control character", i+1)
		}
		headers.Add(name, value)
	}
	return headers, nil
}
