package etcd

import (
	"errors"
	"os"
	"strings"
	"testing"

	"rotunda/control/eventlog"
	"rotunda/control/eventlog/eventlogtest"
)

// The embedded etcd and its clients accept certificates and keys as Windows saves them, also when a file is replaced
// while the server runs.
func TestTLSFilesInOtherEncodings(t *testing.T) {
	convert := func(utf16 bool, names ...string) {
		for _, name := range names {
			data, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			text, mark := strings.ReplaceAll(string(data), "\n", "\r\n"), "\ufeff"
			if utf16 {
				text, mark = strings.Join(strings.Split(text, ""), "\x00")+"\x00", "\xff\xfe"
			}
			// Replace the file atomically, because the server may be reading it.
			if err := errors.Join(os.WriteFile(name+".new", []byte(mark+text), 0o600), os.Rename(name+".new", name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	a, address := newAuthority(t), ports(t, 1)[0]
	server, client := a.node(t, "one"), a.node(t, "two")
	convert(true, server.CA, server.Key, client.Cert)
	convert(false, client.Key)
	open(t, Config{Name: "one", DataDir: t.TempDir(), ListenClient: address, TLS: server})
	convert(false, server.Cert)
	remote := open(t, Config{Endpoints: []string{"https://" + address}, TLS: client})
	eventlogtest.MustAppend(t, remote, "shared", eventlog.Position{}, "a")
	eventlogtest.WantRead(t, remote, "shared", eventlog.Position{}, "a")
}
