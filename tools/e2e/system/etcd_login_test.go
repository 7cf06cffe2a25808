package system

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// enableEtcdAuth creates the users "rotunda", which may read and write only the log's prefix, and "reader", which may
// only read it. Every password is "secret".
func enableEtcdAuth(t *testing.T, address string) {
	t.Helper()
	e2e.Until(t, "etcd serves", func() bool { return e2e.Answers(t.Context(), "http://"+address+"/health") })
	post := func(path, body string) {
		t.Helper()
		resp, err := http.Post("http://"+address+"/v3/auth/"+path, "application/json", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s", path, resp.Status)
		}
	}
	from, to := base64.StdEncoding.EncodeToString([]byte("/rotunda/")), base64.StdEncoding.EncodeToString([]byte("/rotunda0"))
	for user, permission := range map[string]string{"root": "READWRITE", "rotunda": "READWRITE", "reader": "READ"} {
		post("user/add", fmt.Sprintf(`{"name": %q, "password": "secret"}`, user))
		post("role/add", fmt.Sprintf(`{"name": %q}`, user))
		post("role/grant", fmt.Sprintf(`{"name": %q, "perm": {"permType": %q, "key": %q, "range_end": %q}}`, user, permission, from, to))
		post("user/grant", fmt.Sprintf(`{"user": %q, "role": %[1]q}`, user))
	}
	post("enable", "{}")
}

// Two nodes use Debian's etcd as a user with permission for the log's prefix only. They continue after etcd restarts,
// which invalidates their tokens. --check fails for credentials that would not work.
func TestExternalEtcdWithAuthentication(t *testing.T) {
	s := e2e.NewSite(t)
	first, second := s.Machine(1), s.Machine(2)
	address, etcd := startEtcdProcess(s, "127.0.0.2")
	enableEtcdAuth(t, address)
	s.WriteFile("etcd.password", "secret\n")
	s.WriteFile("wrong.password", "wrong\n")
	section := func(credentials string) string { return `{endpoints: ["http://` + address + `"]` + credentials + `}` }
	for credentials, want := range map[string]string{
		"": "requires a user name", ", user: rotunda, password_file: wrong.password": "wrong user name or password",
		", user: reader, password_file: etcd.password": "readwrite /rotunda/",
	} {
		e2e.Until(t, "--check reports: "+want, func() bool { // a slow etcd gives only a warning
			out, err := exec.Command(e2e.BuiltBinary(t), "node", "--check", "--config", first.Configure(section(credentials))).CombinedOutput()
			return err != nil && strings.Contains(string(out), want) && !strings.Contains(string(out), "good:")
		})
	}
	good := section(", user: rotunda, password_file: etcd.password")
	e2e.Until(t, "--check passes", func() bool {
		return !strings.Contains(s.Run("node", "--check", "--config", first.Configure(good)), "log.")
	})
	first.Start(good)
	second.Start(good)
	var rooms []string
	checkReplication(t, "with a password", &rooms, first, second)

	_ = etcd.Cmd.Process.Kill()
	<-etcd.Ended
	startEtcdProcess(s, "127.0.0.2")
	e2e.Until(t, "etcd serves again", func() bool { return e2e.Answers(t.Context(), "http://"+address+"/health") })
	e2e.AwaitLog(t, first.URL())
	e2e.AwaitLog(t, second.URL())
	checkReplication(t, "after a restart of etcd", &rooms, first, second)
}
