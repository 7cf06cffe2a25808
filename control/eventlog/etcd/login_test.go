package etcd

import (
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/internal/dependency"
	"rotunda/internal/wait"
)

// startExternal runs an etcd that has authentication enabled. The user "rotunda" may read and write the log's prefix, and
// the user "reader" may only read it. Every password is "secret". It returns a client of the root user.
func startExternal(t *testing.T, address string) *clientv3.Client {
	t.Helper()
	ec := embed.NewConfig()
	ec.Dir, ec.BcryptCost, ec.UnsafeNoFsync, ec.EnableGRPCGateway = t.TempDir(), 4, true, false
	ec.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	ec.ListenPeerUrls, ec.ListenClientUrls = nil, []url.URL{{Scheme: "http", Host: address}}
	server, err := embed.StartEtcd(ec)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	<-server.Server.ReadyNotify()
	root, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: "root", Password: "secret", Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for user, permission := range map[string]clientv3.PermissionType{
		"root": clientv3.PermissionType(clientv3.PermReadWrite), "rotunda": clientv3.PermissionType(clientv3.PermReadWrite), "reader": clientv3.PermissionType(clientv3.PermRead),
	} {
		must(root.UserAdd(t.Context(), user, "secret"))
		must(root.RoleAdd(t.Context(), user))
		must(root.RoleGrantPermission(t.Context(), user, rootPrefix, clientv3.GetPrefixRangeEnd(rootPrefix), permission))
		must(root.UserGrantRole(t.Context(), user, user))
	}
	must(root.AuthEnable(t.Context()))
	return root
}

func writePassword(t *testing.T, name, password string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte("\ufeff"+password+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestCheckAccess(t *testing.T) {
	address := ports(t, 1)[0]
	root := startExternal(t, address)
	for _, tc := range []struct{ user, password, want string }{
		{"rotunda", "secret", ""}, {"rotunda", "wrong", "wrong user name or password"}, {"reader", "secret", "readwrite /rotunda/"}, {"", "", "requires a user name"},
	} {
		l := open(t, Config{Endpoints: []string{"http://" + address}, User: tc.user, PasswordFile: writePassword(t, filepath.Join(t.TempDir(), "password"), tc.password)})
		err := l.CheckAccess(t.Context())
		if tc.want == "" && err != nil || tc.want != "" && (!errors.Is(err, ErrDenied) || dependency.Diagnose(err).Cause != dependency.Credentials || !strings.Contains(err.Error(), tc.want)) {
			t.Errorf("user %q, password %q: %v, want %q", tc.user, tc.password, err, tc.want)
		}
	}
	if resp, err := root.Get(t.Context(), rootPrefix, clientv3.WithPrefix()); err != nil || resp.Count > 0 {
		t.Errorf("the checks wrote keys: %v, %v", resp, err)
	}
}

// A log opens while etcd is down, needs no permission beyond its prefix, and continues after a password change.
func TestLogin(t *testing.T) {
	address, file := ports(t, 1)[0], writePassword(t, filepath.Join(t.TempDir(), "password"), "secret")
	l := open(t, Config{Endpoints: []string{"http://" + address}, User: "rotunda", PasswordFile: file})
	root := startExternal(t, address)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if id, err := l.Ping(ctx); err != nil || id == "" {
		t.Fatalf("Ping = %q, %v", id, err)
	}
	// listen starts a watch, appends to the room, and waits for the entry. The watch stays open.
	listen := func(room rotunda.RoomID) {
		t.Helper()
		started, received, ended := make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{})
		go func() {
			defer close(ended)
			_ = l.Listen(ctx, room, func(_ rotunda.RoomID, entries []eventlog.Entry) error {
				signal := started
				if len(entries) > 0 {
					signal = received
				}
				wait.Notify(signal)
				return nil
			})
		}()
		t.Cleanup(func() { <-ended })
		for _, signal := range []chan struct{}{started, received} {
			select {
			case <-signal:
			case <-ctx.Done():
				t.Fatalf("the watch of %s delivers nothing", room)
			}
			if signal == started {
				appendUntilKept(t, l, room, eventlog.Position{}, "a")
			}
		}
	}
	listen("before")
	if _, err := root.UserChangePassword(ctx, "rotunda", "changed"); err != nil { // revokes the token
		t.Fatal(err)
	}
	writePassword(t, file, "changed")
	listen("after")
}
