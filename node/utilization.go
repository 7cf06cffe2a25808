package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rotunda/internal/dependency"
	"rotunda/node/config"
	"rotunda/node/env"
	"rotunda/node/media/uplink"
	"rotunda/node/rooms"
)

const (
	// memoryFull is the share of its memory at which a node admits no more listeners. The garbage collector needs the rest.
	memoryFull = 0.8
	// idleMemory and listenerMemory estimate the bytes that a node needs by itself, and for each listener over HTTPS.
	idleMemory, listenerMemory = 100 << 20, 64 << 10
)

// measureUtilization publishes the use of each resource, and returns the highest. That is the node's load.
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
	n.metrics.Load.Set(highest)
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

// capacityWarnings says if the uplink or the memory is full.
func (n *Node) capacityWarnings() (warnings []string) {
	if s := n.media.Uplink(); s.Restriction > 0 {
		warnings = append(warnings, describeUplink(s))
	}
	if n.media.MemoryFull() {
		warnings = append(warnings, fmt.Sprintf("the memory of %d MiB is nearly used up, so new listeners are refused", n.quota.Memory>>20))
	}
	return warnings
}

func describeUplink(s uplink.State) string {
	cause := fmt.Sprintf("the uplink is full (the node sends at most %.1f Mbit/s)", s.Capacity*8/1e6)
	if s.Limited {
		cause = fmt.Sprintf("the traffic has reached limits.bandwidth_mbps (%.0f Mbit/s)", s.Capacity*8/1e6)
	}
	switch {
	case s.Losing:
		return cause + ", and listeners on most networks lose audio"
	case s.Restriction.Reaches(uplink.LowBitrate):
		return cause + ", so some or all listeners get the low bitrate, and new ones go to another node or wait in line"
	case s.Restriction.Reaches(uplink.Merged):
		return cause + ", so some or all listeners get merged packets"
	}
	return cause + ", so listeners get no redundancy"
}

// machineProbes checks the limits of the operating system. A node works without them, but not at its full capacity.
func machineProbes(cfg config.Config, e env.Env) (probes []dependency.Probe) {
	q := e.Quota()
	add := func(name string, ok bool, found, key, remedy string) {
		probes = append(probes, dependency.Probe{Kind: dependency.Machine, Name: name, Advisory: true, Try: func(context.Context) (string, error) {
			if ok {
				return found, nil
			}
			return "", &dependency.Fault{Cause: dependency.Configuration, Key: key, Remedy: remedy, Err: errors.New(found)}
		}})
	}
	if q.SocketBuffer > 0 {
		add("socket buffers", q.SocketBuffer >= socketBuffer, fmt.Sprintf("the kernel grants %d KiB", q.SocketBuffer>>10), "",
			fmt.Sprintf("set net.core.rmem_max and net.core.wmem_max to %d, or bursts of packets are dropped", socketBuffer))
	}
	if q.Memory > 0 {
		listeners := max(int(memoryFull*float64(q.Memory)-idleMemory)/listenerMemory, 0)
		add("memory", listeners >= cfg.Limits.Listeners, fmt.Sprintf("%d MiB hold about %d listeners", q.Memory>>20, listeners), "limits.listeners",
			"raise the memory limit, or lower limits.listeners")
	}
	return probes
}
