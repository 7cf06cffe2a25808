// Package audio_test tests what listeners receive, on whole nodes in virtual time.
package audio_test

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
