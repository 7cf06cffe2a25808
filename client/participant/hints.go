package participant

import (
	"encoding/json"
	"maps"
	"os"
	"time"

	"rotunda/client/nearest"
	"rotunda/control/atomicfile"
)

// savedHint is an entry of the hints file, a JSON object keyed by the origin of a link. The file is only a cache. If it
// is missing, damaged or read-only, the client runs a full search.
type savedHint struct {
	Region string    `json:"region"`
	RTT    int64     `json:"rtt_ms"`
	At     time.Time `json:"at"`
}

// readHints returns the hints that have not expired.
func readHints(file string, now time.Time) map[string]savedHint {
	var hints map[string]savedHint
	if data, err := os.ReadFile(file); err != nil || json.Unmarshal(data, &hints) != nil || hints == nil {
		return map[string]savedHint{}
	}
	maps.DeleteFunc(hints, func(_ string, h savedHint) bool { return now.Sub(h.At).Abs() >= nearest.HintAgeMax })
	return hints
}

func (h savedHint) hint() nearest.Hint {
	return nearest.Hint{Region: h.Region, RTT: time.Duration(h.RTT) * time.Millisecond}
}

func loadHint(file, mesh string, now time.Time) nearest.Hint {
	return readHints(file, now)[mesh].hint()
}

// saveHint stores a hint. If the hint only confirms the stored one, the old timestamp is kept, so that a full search
// runs at least once a day and finds new regions.
func saveHint(file, mesh string, h nearest.Hint, now time.Time) {
	hints := readHints(file, now)
	if file == "" || hints[mesh].hint().Agrees(h) {
		return
	}
	hints[mesh] = savedHint{Region: h.Region, RTT: h.RTT.Milliseconds(), At: now}
	if data, err := json.Marshal(hints); err == nil {
		_ = new(atomicfile.Disk).Replace(file, data)
	}
}
