// Package featuretest serves a feature's routes in tests, on top of the real core API and an in-memory log.
package featuretest

import (
	"testing"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/api/routes"
	"rotunda/control/eventlog"
	"rotunda/control/people"
)

// Node is the API of one node, and a client of it.
type Node struct {
	apitest.Client
	API     *api.API
	Control *control.Control
	People  *people.Store
}

type noMembers struct{}

func (noMembers) Members() []rotunda.Member { return nil }

// NewNode starts a node that allows guests, and stops it when the test ends. edit adds the feature's extension.
func NewNode(t testing.TB, id rotunda.NodeID, log eventlog.Log, edit func(*api.Config)) *Node {
	t.Helper()
	c, users := apitest.Start(t, control.Config{Log: eventlog.RoomsOnly(log), Node: id}, log)
	cfg := api.Config{
		Control: c, People: users, Access: apitest.Access(t, c, users), Mesh: noMembers{}, Keyring: apitest.Keyring(t), Signer: apitest.Signer(t), Guests: true,
		Creator: api.CreatorEveryone,
		Self:    rotunda.Member{ID: id, Region: "us-east", State: rotunda.Alive},
	}
	edit(&cfg)
	cfg.Extensions = append([]api.Extension{routes.Extension()}, cfg.Extensions...)
	a, err := api.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return &Node{apitest.Client{T: t, Handler: a.Handler(), Pattern: a.Pattern}, a, c, users}
}
