package media

import (
	"sync"
	"time"

	"rotunda/metrics"
	"rotunda/node/media/egress"
	"rotunda/node/media/uplink"
)

// losses holds the loss that each listener has last reported.
type losses struct {
	gauge *metrics.Gauge // their mean

	mu   sync.Mutex // guards the rest
	last map[*Session]uplink.Report
	sum  float64
}

func lossOf(r uplink.Report) float64 { return float64(r.Lost) / float64(max(r.Sent, 1)) }

func (l *losses) report(n *Session, from, to time.Time, s egress.Sample) {
	r := uplink.Report{From: from, To: to, Sent: s.Sent, Lost: s.Lost}
	if p := n.to.Load(); p != nil && p.stream == nil {
		r.Address = p.at.Addr()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last == nil {
		l.last = map[*Session]uplink.Report{}
	}
	l.sum += lossOf(r) - lossOf(l.last[n])
	l.last[n] = r
	l.publish()
}

func (l *losses) forget(n *Session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r, ok := l.last[n]; ok {
		l.sum -= lossOf(r)
		delete(l.last, n)
		l.publish()
	}
}

// appendTo appends the reports of the listeners on UDP. TCP hides the losses of the others.
func (l *losses) appendTo(reports []uplink.Report) []uplink.Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range l.last {
		if r.Address.IsValid() {
			reports = append(reports, r)
		}
	}
	return reports
}

// publish sets the metric. The caller holds l.mu.
func (l *losses) publish() {
	if len(l.last) == 0 {
		l.sum = 0 // discard rounding errors
		l.gauge.Set(0)
		return
	}
	l.gauge.Set(l.sum / float64(len(l.last)))
}
