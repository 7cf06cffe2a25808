package main

import (
	"os"
	"path/filepath"

	"rotunda/node/client/participant"
)

const pinUsage = "stay on the link's node: do not move to a nearer one or fail over"

// placement returns the node selection options for listen and speak. Both commands cache the nearest region in the
// user's cache directory.
func placement(pin bool) participant.Placement {
	p := participant.Placement{Pin: pin}
	if cache, err := os.UserCacheDir(); err == nil {
		p.Hints = filepath.Join(cache, "rotunda", "nearest.json")
	}
	return p
}
