package meshtest

import (
	"encoding/json"
	"net/http"
	"strings"

	"rotunda"
)

// GuestWithRecoveryKey creates a guest and their recovery key.
func (n *Node) GuestWithRecoveryKey(name string) (user rotunda.UserID, key string) {
	n.mesh.t.Helper()
	var body struct{ User, Token, Key string }
	created := n.Bearer("").Request(http.MethodPost, "/v1/guests", `{"name":"`+name+`"}`)
	n.mesh.check(json.Unmarshal([]byte(created.Body), &body))
	cookie, _, _ := strings.Cut(created.Header.Get("Set-Cookie"), ";")
	r := n.Bearer(body.Token).Request(http.MethodPost, "/v1/guests/recovery", "", "Cookie", cookie)
	if json.Unmarshal([]byte(r.Body), &body) != nil || body.Key == "" {
		n.mesh.t.Fatalf("creating a recovery key returned %d %s", r.Status, r.Body)
	}
	return rotunda.UserID(body.User), body.Key
}

// WantRecovery checks that a recovery key yields a working token for the user.
func (n *Node) WantRecovery(user rotunda.UserID, key string) {
	n.mesh.t.Helper()
	var guest struct{ Token string }
	n.mesh.check(json.Unmarshal([]byte(n.Bearer("").Expect(http.StatusOK, http.MethodPost, "/v1/guests/recovery/redeem", `{"key":"`+key+`"}`)), &guest))
	WantText(n.mesh.t, "the recovered profile", n.Bearer(guest.Token).Expect(http.StatusOK, http.MethodGet, "/v1/profile", ""), true, string(user))
}
