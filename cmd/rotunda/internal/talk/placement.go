package talk

import (
	"os"
	"path/filepath"
	"time"

	"rotunda/client/participant"
)

const pinUsage = "stay on the link's node: do not move to a nearer one or fail over"

const retryUsage = "keep reconnecting for this long after the connection is lost (default 30s, or one attempt with --pin)"

// placement returns the node selection options for listen and speak. Both commands cache the nearest region in the
// user's cache directory.
func placement(pin bool, retryFor time.Duration) participant.Placement {
	p := participant.Placement{Pin: pin, RetryFor: retryFor}
	if cache, err := os.UserCacheDir(); err == nil {
		p.Hints = filepath.Join(cache, "rotunda", "nearest.json")
	}
	return p
}
