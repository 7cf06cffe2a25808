package rotunda

import (
	_ "embed"
	"strings"
)

//go:embed VERSION
var versionFile string

// Version returns the release that this source belongs to, such as "0.6.0".
func Version() string { return strings.TrimSpace(versionFile) }
