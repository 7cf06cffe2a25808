package ceiling

// Durations in frames.
const (
	second        = 50
	momentary     = 20         // the shorter window of EBU R 128
	shortTerm     = 3 * second // the longer one
	concealFrames = 3          // decoders continue the last audio for about this long into a gap
	historyFrames = 256        // a frame that is reordered by more than this, less shortTerm, is dropped
)

// windows holds the lengths of the ceiling's windows.
var windows = [...]int64{momentary, shortTerm}

// energies holds a sum of frame powers for each of the windows.
type energies [len(windows)]float64

var (
	// limits is the ceiling, less a margin for rounding and for the mixer's codec.
	limits = energies{momentary * powerOf(-10.2), shortTerm * powerOf(-14.15)}
	// reservedPower is set aside for each future frame of a window, so that a speaker who reaches the ceiling stays audible.
	reservedPower = powerOf(-21)
)

// history holds the powers of a stream's recent frames, by their index.
type history struct {
	powers [historyFrames]float32
	newest int64
}

func (h *history) at(index int64) *float32 { return &h.powers[index&(historyFrames-1)] }

// advance makes room for the next n frames. It fills the start of a gap with the concealment of the last frame.
func (h *history) advance(n int64) {
	last, index := *h.at(h.newest), h.newest+n
	for i := max(h.newest+1, index-historyFrames+1); i <= index; i++ {
		if *h.at(i) = 0; i < index && i <= h.newest+concealFrames {
			*h.at(i) = last
		}
	}
	h.newest = index
}

// assume accounts for what another node may have played of a stream with the given short-term power, as before a change of home.
// The energy's position in the window is unknown, so it counts as late as the power of the current frame makes likely.
func (h *history) assume(short, current float64) {
	power := min(max(current, 2*short), .75*limits[0]/momentary)
	missing := min(short*shortTerm, limits[1]-shortTerm/2*reservedPower) - h.sum(h.newest, shortTerm) // the speaker stays audible
	for i := int64(0); i < shortTerm/2 && missing > 0; i++ {
		added := max(0, min(missing, power-float64(*h.at(h.newest - i))))
		*h.at(h.newest - i) += float32(added)
		missing -= added
	}
}

// set sets the power of the newest frame.
func (h *history) set(power float64) { *h.at(h.newest) = float32(power) }

// sum returns the sum of the n frames that end at index.
func (h *history) sum(index, n int64) (total float64) {
	for i := range n {
		total += float64(*h.at(index - i))
	}
	return total
}

// mean returns the mean power of the newest n frames.
func (h *history) mean(n int64) float64 { return h.sum(h.newest, n) / float64(n) }

// least returns the lowest power of the newest n frames.
func (h *history) least(n int64) float64 {
	power := *h.at(h.newest)
	for i := range n {
		power = min(power, *h.at(h.newest - i))
	}
	return float64(power)
}

// countAbove returns how many of the newest n frames exceed a power.
func (h *history) countAbove(power float64, n int64) (count int) {
	for i := range n {
		if float64(*h.at(h.newest - i)) > power {
			count++
		}
	}
	return count
}

// allowance returns the highest power of the newest frame with which every window that overlaps it can stay within its limit. The frame
// counts twice in a window that continues after it, because a decoder repeats it if the next one is lost.
func (h *history) allowance(limit energies) float64 {
	most := limit[0]
	for w, frames := range windows {
		reserve, left := reservedPower*limit[w]/limits[w], limit[w]
		for before := int64(1); before <= frames; before++ {
			if power := (left - reserve*float64(frames-before)) / 2; power < most {
				most = power
			}
			left -= float64(*h.at(h.newest - before))
		}
		most = min(most, left)
	}
	return max(0, most)
}
