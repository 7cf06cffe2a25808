package meshtest

import (
	"cmp"
	"time"

	"rotunda"
	"rotunda/control/auth/token"
	"rotunda/node/client/api"
	"rotunda/node/identity"
)

// Operator returns a user with an operator token, on a machine in n's region. The name must be unique in the mesh.
func (n *Node) Operator(name string) *User {
	n.mesh.t.Helper()
	return n.WithToken(name, token.Claims{User: rotunda.UserID(name), Operator: true})
}

// WithToken is like Operator, for a token with the given claims. The token's ID is its user's. By default, it lasts an hour.
func (n *Node) WithToken(name string, claims token.Claims) *User {
	m := n.mesh
	m.t.Helper()
	id, key, err := identity.LoadSigningKey(m.path("token.key"))
	m.check(err)
	signer, err := token.NewSigner(id, key)
	m.check(err)
	now := time.Now().Truncate(time.Second)
	claims.ID, claims.Issued, claims.Expires = string(claims.User), now, cmp.Or(claims.Expires, now.Add(time.Hour))
	raw, err := signer.Mint(claims)
	m.check(err)
	c, err := api.SignIn(m.t.Context(), api.Target{Base: n.URL, Token: raw, Network: m.AddHost(name, n.Region)}, name)
	m.check(err)
	return &User{Client: c, mesh: m, name: name}
}
