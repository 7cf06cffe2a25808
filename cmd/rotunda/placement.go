package main

import (
	"os"
	"path/filepath"

	"rotunda/node/client/participant"
)

const pinUsage = "use only the node that the link names: no search for a nearer one, and no failover"

// placement says how listen and speak choose their node. They remember the nearest region in the user's cache folder.
func placement(pin bool) participant.Placement {
	p := participant.Placement{Pin: pin}
	if cache, err := os.UserCacheDir(); err == nil {
		p.Hints = filepath.Join(cache, "rotunda", "nearest.json")
	}
	return p
}
