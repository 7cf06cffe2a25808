package meshtest

import (
	"encoding/json"
	"fmt"
	"net/http"

	"rotunda"
)

// CreateShow creates a show that u owns, and lets the hosts join its team with an invitation.
func (u *User) CreateShow(name string, hosts ...*User) rotunda.UserID {
	u.mesh.t.Helper()
	var show struct{ User rotunda.UserID }
	u.mesh.check(json.Unmarshal([]byte(u.Expect(http.StatusCreated, http.MethodPost, "/v1/shows", fmt.Sprintf(`{"name":%q}`, name))), &show))
	path := "/v1/shows/" + string(show.User)
	var invitation struct{ Key string }
	u.mesh.check(json.Unmarshal([]byte(u.Expect(http.StatusOK, http.MethodPost, path+"/invitation", "")), &invitation))
	for _, host := range hosts {
		host.Expect(http.StatusOK, http.MethodPost, path+"/team", fmt.Sprintf(`{"key":%q}`, invitation.Key))
	}
	return show.User
}
