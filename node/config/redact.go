package config

import (
	"regexp"
	"strings"
)

// placeholder replaces a password, as in url.URL.Redacted.
const placeholder = "xxxxx"

// credentials matches the password of a URL, or its user name if it has no password, because that may be a token. A proxy needs no scheme.
var credentials = regexp.MustCompile(`((?:://|"proxy": ")(?:[^/?#\s":]*:)?)[^/?#\s"]*@`)

// Redacted returns a copy of v without the passwords in its URLs.
func (v Values) Redacted() Values {
	out := Values{}
	for key, value := range v {
		out[key] = credentials.ReplaceAllString(value, "${1}"+placeholder+"@")
	}
	return out
}

// IsRedacted reports whether a value has lost a password in Redacted.
func IsRedacted(value string) bool {
	return strings.Contains(value, ":"+placeholder+"@") || strings.Contains(value, "://"+placeholder+"@")
}
