// Package system tests real processes without a browser.
package system

import (
	"testing"

	"rotunda/tools/e2e"
)

func TestMain(m *testing.M) {
	e2e.Suite{PerCore: 3}.Main(m)
}
