// Package features_test tests the features and presence, on whole nodes in virtual time.
package features_test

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
