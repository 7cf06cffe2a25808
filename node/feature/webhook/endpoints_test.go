package webhook

import (
	"errors"
	"net/netip"
	"testing"
)

func TestCheckURL(t *testing.T) {
	office := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
	for address, want := range map[string]struct{ open, office bool }{
		"https://example.org/hooks": {true, true}, "https://192.0.2.7/": {true, true}, "https://10.1.2.3/": {false, true}, "http://10.1.2.3:8000/hooks": {false, true},
		"https://127.0.0.1/": {}, "https://[::1]/": {}, "http://example.org/": {false, true}, "ftp://example.org/": {}, "https://ada:secret@example.org/": {true, true}, "example.org": {}, "": {},
	} {
		for _, networks := range [][]netip.Prefix{nil, office} {
			err := CheckURL(address, networks)
			may := want.open
			if networks != nil {
				may = want.office
			}
			if (err == nil) != may || err != nil && !errors.Is(err, ErrEndpoint) {
				t.Errorf("CheckURL(%q, %v) = %v, want allowed: %v", address, networks, err, may)
			}
		}
	}
}
