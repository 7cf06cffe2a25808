package whip

import (
	"errors"
	"fmt"
	"strings"
)

// The bounds of a trickled fragment.
const (
	fragmentLinesMax = 128
	candidatesMax    = 64
)

var errNoCredentials = errors.New("a=ice-ufrag and a=ice-pwd are required")

// ufragMax is the longest ICE username fragment (RFC 8839 §5.4).
const ufragMax = 256

// iceUfrag returns a copy of the first ICE username fragment in an offer or an SDP fragment, or "".
func iceUfrag(description string) string {
	for line := range strings.Lines(description) {
		if value, ok := strings.CutPrefix(line, "a=ice-ufrag:"); ok {
			return strings.Clone(strings.TrimSpace(value[:min(len(value), ufragMax)]))
		}
	}
	return ""
}

// parseFragment checks an SDP fragment of RFC 8840 §9, as clients trickle it: session attributes, m-lines with their mid,
// candidates. Their values are of no use to an ICE-lite server and are not looked into.
func parseFragment(fragment string) error {
	lines := strings.Split(strings.TrimRight(fragment, "\r\n"), "\n")
	if len(lines) > fragmentLinesMax {
		return fmt.Errorf("the SDP fragment has more than %d lines", fragmentLinesMax)
	}
	var ufrag, pwd bool
	candidates := 0
	for i, line := range lines {
		line = strings.TrimSuffix(line, "\r")
		if strings.ContainsFunc(line, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }) {
			return fmt.Errorf("line %d contains a control character", i+1)
		}
		switch {
		case strings.HasPrefix(line, "m="):
		case strings.HasPrefix(line, "a="):
			name, value, _ := strings.Cut(line[2:], ":")
			switch name {
			case "ice-ufrag":
				ufrag = value != ""
			case "ice-pwd":
				pwd = value != ""
			case "candidate":
				if candidates++; candidates > candidatesMax {
					return fmt.Errorf("the SDP fragment has more than %d candidates", candidatesMax)
				}
			case "":
				return fmt.Errorf("line %d has an attribute without a name", i+1)
			}
		default: // s=, c= and the like do not belong here
			return fmt.Errorf("line %d must start with a= or m=", i+1)
		}
	}
	if !ufrag || !pwd {
		return errNoCredentials
	}
	return nil
}
