// Package failover_test tests failures, drains and changes of membership, on whole nodes in virtual time.
package failover_test

import (
	"testing"

	"rotunda/node/meshtest"
)

func TestMain(m *testing.M) { meshtest.Main(m) }

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
