package routes

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/json"
	"reflect"
	"testing"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/residency"
)

// published is a ring of a node in a region, whose key is in the log.
func published(t *testing.T, log eventlog.Log, region rotunda.Region) *residency.Ring {
	t.Helper()
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	prove := func(proof []byte) (rotunda.Region, *ecdh.PublicKey, error) {
		return rotunda.Region(proof), key.PublicKey(), nil
	}
	ring, err := residency.New(residency.Config{Region: region, Keys: []*ecdh.PrivateKey{key}, Proof: []byte(region), Prove: prove, Log: log})
	if err == nil {
		err = ring.Publish(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func TestRegions(t *testing.T) {
	keys := new(eventlog.Memory)
	published(t, keys, "ap-south")
	published(t, keys, "mars")
	ring := published(t, keys, "us-east")
	world := members{
		member("busy", "ap-south", rotunda.Alive, 200, 0.9), member("idle", "ap-south", rotunda.Alive, 210, 0.1), member("gone", "mars", rotunda.Dead, 0, 0),
		member("self", "us-east", rotunda.Alive, 0, 0), member("draining", "us-east", rotunda.Draining, 0, 0), member("keyless", "eu-west", rotunda.Alive, 0, 0),
	}
	n := newNode(t, "self", new(eventlog.Memory), func(c *api.Config) {
		c.Control = control.New(control.Config{Log: new(eventlog.Memory), Node: "self", Region: "us-east", Fence: ring})
		c.Mesh, c.Self = world, rotunda.Member{ID: "self", Region: "us-east"}
	})
	got := n.want(200, "GET", "/v1/regions", "", "")
	want := `{"own":"us-east","regions":[{"region":"ap-south","nodes":2,"url":"https://idle.example"},{"region":"mars","nodes":0},{"region":"us-east","nodes":1,"url":"https://self.example"}]}`
	var a, b any
	if json.Unmarshal([]byte(got.raw), &a) != nil || json.Unmarshal([]byte(want), &b) != nil || !reflect.DeepEqual(a, b) {
		t.Errorf("regions %s\nwant %s", got.raw, want)
	}
	keyless := newNode(t, "keyless", new(eventlog.Memory), nil)
	keyless.wantProblem(403, "fence-off", "GET", "/v1/regions", "")
}
