package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rotunda"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
	"rotunda/metrics"
	"rotunda/node/rooms"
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
		waiting, since := s.people.Reports.Waiting()
		n.metrics.Reports.Set(float64(waiting))
		n.metrics.ReportsDanger.Set(float64(s.people.Reports.Urgent()))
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
		utilization := n.measureUtilization(used, open)
		load := rotunda.Load{Listeners: uint32(listeners), Speakers: uint32(open.Speakers), CPU: float32(used), Utilization: float32(utilization)}
		n.metrics.Load.Set(utilization + n.measurePlaces(now, s, open, &load))
		n.mesh.SetLoad(load)
		if !wait.Receive(ctx, tick.C) {
			return nil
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

const (
	// memoryFull is the share of its memory at which a node admits no more listeners. The garbage collector needs the rest.
	memoryFull = 0.8
	// idleMemory and listenerMemory estimate the bytes that a node needs by itself, and for each listener over HTTPS.
	idleMemory, listenerMemory = 100 << 20, 64 << 10
)

// measureUtilization publishes the use of each resource, and returns the highest.
func (n *Node) measureUtilization(cpu float64, open rooms.Sessions) (highest float64) {
	media, memory := n.media.Utilization(), 0.0
	if n.quota.Memory > 0 {
		memory = float64(n.env.Memory()) / (memoryFull * float64(n.quota.Memory))
	}
	n.media.SetMemoryFull(memory >= 1)
	players := float64(open.Players+open.Sockets) / float64(n.settings.Load().cfg.Limits.Players)
	for resource, share := range map[string]float64{
		"cpu": cpu, "loop": media.Loop, "bandwidth": media.Bandwidth, "memory": memory, "places": max(media.Places, players),
	} {
		n.metrics.Utilization.With(resource).Set(min(share, 1))
		highest = max(highest, min(share, 1))
	}
	return highest
}

// cpuMeter measures how much of its CPU quota the node uses.
type cpuMeter struct {
	read  func() time.Duration
	cores float64
	at    time.Time
	used  time.Duration
}

// share returns the share of the quota that was used since the last call. The first call returns 0.
func (m *cpuMeter) share(now time.Time) float64 {
	last := *m
	m.at, m.used = now, m.read()
	if last.at.IsZero() || !now.After(last.at) {
		return 0
	}
	return min(1, max(0, float64(m.used-last.used)/float64(now.Sub(last.at))/m.cores))
}

// memoryProblem says if the memory is full, and returns "" otherwise.
func (n *Node) memoryProblem() string {
	if !n.media.MemoryFull() {
		return ""
	}
	return fmt.Sprintf("the memory of %d MiB is nearly used up, so new listeners are refused", n.quota.Memory>>20)
}
