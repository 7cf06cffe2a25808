package node

import (
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/jobstatus"
	"rotunda/metrics"
)

// loadEvery is how often a node reports its load.
const loadEvery = time.Second

// reportLoad passes the numbers of sessions and of open reports to gossip and the metrics, until ctx ends.
func (n *Node) reportLoad(ctx context.Context) error {
	s, cpu := n.services.Load(), cpuMeter{read: n.env.CPU, cores: n.quota.Cores}
	tick := time.NewTicker(loadEvery)
	defer tick.Stop()
	for sampled := time.Now(); ; {
		open, now := s.rooms.Sessions(), time.Now()
		listeners := open.Listeners + open.Players + open.Sockets
		n.metrics.Listeners.Set(float64(listeners))
		n.metrics.ListenerSeconds.Add(float64(listeners) * now.Sub(sampled).Seconds())
		sampled = now
		n.metrics.Transports.With("http").Set(float64(open.Players))
		n.metrics.Transports.With("websocket").Set(float64(open.Sockets))
		n.metrics.Transcoded.Set(float64(open.Transcoded))
		n.metrics.TranscodedLimit.Set(float64(n.socketLimits().Transcoded))
		n.metrics.Speakers.Set(float64(open.Speakers))
		n.metrics.ClockSkew.Set(n.mesh.ClockSkew().Seconds())
		waiting, since := s.people.Waiting()
		n.metrics.Reports.Set(float64(waiting))
		n.metrics.ReportAge.Set(age(now, since))
		space := n.logSpace()
		n.metrics.LogSize.Set(float64(space.Size))
		n.metrics.LogSizeMax.Set(float64(space.Quota))
		failing := n.jobs.Failing()
		for _, job := range jobstatus.Jobs {
			n.metrics.JobsFailing.With(string(job)).Set(metrics.Bool(slices.ContainsFunc(failing, func(f jobstatus.Failure) bool { return f.Job == job })))
		}
		n.metrics.BudgetsSpent.Set(float64(len(s.ledger.Spent())))
		n.metrics.LogDiskFull.Set(metrics.Bool(s.log.StorageProblem() != ""))
		used := cpu.share(now)
		n.mesh.SetLoad(rotunda.Load{
			Listeners: uint32(listeners), Speakers: uint32(open.Speakers), CPU: float32(used), Utilization: float32(n.measureUtilization(used, open)),
		})
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// age returns the seconds from since until now. It returns 0 if since is zero or in the future.
func age(now, since time.Time) float64 {
	if since.IsZero() {
		return 0
	}
	return max(0, now.Sub(since).Seconds())
}
