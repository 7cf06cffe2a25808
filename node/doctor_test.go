package node

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/env"
)

// The client of etcd opens real sockets, so this test runs in real time.
func TestBrokenEtcdIsDiagnosed(t *testing.T) {
	t.Parallel()
	for cause, refusal := range map[dependency.Cause][2]string{
		dependency.Credentials: {"3", "etcdserver: authentication failed, invalid user ID or password"},
		dependency.RateLimited: {"8", "etcdserver: too many requests"},
		dependency.Unreachable: {},
	} {
		t.Run(string(cause), func(t *testing.T) {
			t.Parallel()
			l, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			address, password := l.Addr().String(), filepath.Join(t.TempDir(), "password")
			must(t, os.WriteFile(password, []byte("secret"), 0o600))
			if cause == dependency.Unreachable {
				must(t, l.Close())
			} else {
				server := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("Content-Type", "application/grpc")
					w.Header().Set("Grpc-Status", refusal[0])
					w.Header().Set("Grpc-Message", refusal[1])
				})}
				server.Protocols.SetUnencryptedHTTP2(true)
				go server.Serve(l)
				defer server.Close()
			}
			n := &Node{dependencies: new(dependency.Board), logger: slog.New(slog.DiscardHandler)}
			n.cfg.Log = config.Log{Endpoints: []string{"http://" + address}, User: "rotunda", PasswordFile: password}
			go n.watchEtcd(t.Context())
			probes := slices.DeleteFunc(Probes(n.cfg, env.System()), func(p dependency.Probe) bool { return p.Kind != dependency.Etcd })
			if got := dependency.Examine(t.Context(), probes)[0]; got.Cause != cause || !strings.HasPrefix(got.Key, "log.") {
				t.Errorf("doctor reports %+v", got)
			}
			for began := time.Now(); !strings.Contains(fmt.Sprint(n.dependencies.Warnings()), string(cause)+": "); time.Sleep(10 * time.Millisecond) {
				if time.Since(began) > time.Minute {
					t.Fatal("health does not name the cause")
				}
			}
		})
	}
}
