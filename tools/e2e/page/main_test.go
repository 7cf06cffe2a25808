// Package page tests the web client in real browsers.
package page

import (
	"testing"

	"rotunda/tools/e2e"
)

func TestMain(m *testing.M) {
	defer closeShared()
	e2e.Suite{PerCore: 1.5}.Main(m)
}
