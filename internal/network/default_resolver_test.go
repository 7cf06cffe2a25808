package network

import "testing"

// UseResolvConf makes the package read text instead of /etc/resolv.conf, until the test ends.
func UseResolvConf(t *testing.T, text string) {
	previous := readResolvConf.Swap(new(func() []byte { return []byte(text) }))
	t.Cleanup(func() { readResolvConf.Store(previous) })
}
