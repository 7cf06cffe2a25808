// Package access_test tests who may do and hear what, on whole nodes in virtual time.
package access_test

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
