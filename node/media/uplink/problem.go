package uplink

import "fmt"

// Problem describes the restriction and its cause, or returns "" if there is none.
func (s State) Problem() string {
	if s.Restriction == 0 {
		return ""
	}
	cause := fmt.Sprintf("the uplink is full (the node sends at most %.1f Mbit/s)", s.Capacity*8/1e6)
	if s.Limited {
		cause = fmt.Sprintf("the traffic has reached limits.bandwidth_mbps (%.0f Mbit/s)", s.Capacity*8/1e6)
	}
	switch {
	case s.Losing:
		return cause + ", and listeners on most networks lose audio"
	case s.Restriction.Reaches(LowBitrate):
		return cause + ", so some or all listeners get the low bitrate, and new ones go to another node or wait in line"
	case s.Restriction.Reaches(Merged):
		return cause + ", so some or all listeners get merged packets"
	}
	return cause + ", so listeners get no redundancy"
}
