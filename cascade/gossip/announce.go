package gossip

import (
	"time"

	"rotunda"
)

// Every announcement reaches each member several times, so announcements make up most of the gossip traffic. A node
// therefore announces its record promptly only if the change can affect a decision of another node.
const (
	// announceMin and announceMax bound the interval between announcements. A change of state or readiness is announced at once.
	announceMin = 2 * time.Second
	announceMax = time.Minute
	// settleFor is how long a node announces itself every announceMin after it starts, because the first announcements
	// can be missed and its coordinate is still converging. Later, the replies to pings keep the coordinate up to date.
	settleFor = 15 * time.Second
	// countsEvery is the interval while the numbers of listeners and speakers change by less than a tenth.
	countsEvery = 15 * time.Second

	// Clients avoid nodes whose load is above highLoad. Below it, the load only breaks ties, so the smallest change
	// that is announced promptly is larger there.
	highLoad          = 0.5
	lowStep, highStep = 0.1, 0.02
)

// announceInterval returns the time between a node's last announcement and its next. announced and current are its
// record then and now. stable is the time since the node started, or changed its state, readiness, isolation or certificate.
// repeat is set if the last announcement was the first with a significant change. Even without packet loss, that one may reach
// nobody: memberlist's queue reuses IDs, so one broadcast can overwrite another.
func announceInterval(announced, current rotunda.Member, stable time.Duration, repeat bool) time.Duration {
	was, is := announced.Load, current.Load
	interval := min(stable/2, announceMax) // doubles with each announcement
	switch {
	case current.State != announced.State, current.Health.NotReady != announced.Health.NotReady:
		return 0
	case repeat, stable < settleFor, significant(announced, current):
		return announceMin
	case was.Listeners != is.Listeners, was.Speakers != is.Speakers, announced.Health != current.Health:
		return min(interval, countsEvery)
	}
	return interval
}

// significant reports whether the change in health or load between two records can affect a decision of another node.
func significant(a, b rotunda.Member) bool {
	return healthDiffers(a.Health, b.Health) || utilizationDiffers(a.Load.Utilization, b.Load.Utilization) ||
		countDiffers(a.Load.Listeners, b.Load.Listeners) || countDiffers(a.Load.Speakers, b.Load.Speakers)
}

// healthDiffers reports whether a flag differs, or the number of silent listeners differs by at least a tenth.
func healthDiffers(a, b rotunda.Health) bool {
	silent := countDiffers(a.Silent, b.Silent)
	a.Silent, b.Silent = 0, 0
	return silent || a != b
}

func utilizationDiffers(a, b float32) bool {
	low, high := min(a, b), max(a, b)
	return high-low >= lowStep || high > highLoad && high-low >= highStep
}

// countDiffers reports whether two counts differ by at least a tenth of the larger one.
func countDiffers(a, b uint32) bool {
	low, high := uint64(min(a, b)), uint64(max(a, b))
	return low != high && 10*(high-low) >= high
}
