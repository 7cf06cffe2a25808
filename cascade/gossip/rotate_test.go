package gossip

import (
	"bytes"
	"testing"

	"github.com/hashicorp/memberlist"
)

// A rotation that was restarted leaves several keys to remove at once.
func TestSetKeysRemovesAllOthers(t *testing.T) {
	var keys [][]byte
	for i := range byte(5) {
		keys = append(keys, bytes.Repeat([]byte{i}, 32))
	}
	ring, err := memberlist.NewKeyring(keys, keys[0])
	if err == nil {
		err = (&Gossip{ring: ring}).SetKeys(keys[4:])
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := ring.GetKeys(); len(got) != 1 || !bytes.Equal(got[0], keys[4]) {
		t.Errorf("the ring has %x, want only the last key", got)
	}
}
