package serve

import (
	"context"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"rotunda/internal/wait"
)

// notifySupervisor sends a state update to the service manager (sd_notify(3)). systemd waits for READY=1 from a unit
// of Type=notify. It does nothing if NOTIFY_SOCKET is unset.
func notifySupervisor(state ...string) {
	at := os.Getenv("NOTIFY_SOCKET")
	if at == "" {
		return
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: at, Net: "unixgram"})
	if err != nil {
		return // the node works without the notification
	}
	defer c.Close()
	_, _ = c.Write([]byte(strings.Join(state, "\n")))
}

// reportState reports the node's life cycle to the service manager. It sends READY=1 before the control log is
// available, because a log of three nodes has no quorum until the second one has started.
func reportState(ready, stop <-chan struct{}) {
	notifySupervisor("READY=1", "STATUS=waiting for the control log")
	select {
	case <-ready:
		notifySupervisor("STATUS=serving clients")
		<-stop
	case <-stop:
	}
	notifySupervisor("STOPPING=1")
}

// feedWatchdog sends the keepalives that a unit with WatchdogSec expects (sd_watchdog_enabled(3)), until ctx ends. It
// withholds them while stalled returns a reason, so that systemd aborts and restarts the node.
func feedWatchdog(ctx context.Context, stalled func() string, notify func(...string)) {
	micros, err := strconv.ParseInt(os.Getenv("WATCHDOG_USEC"), 10, 64)
	if pid := os.Getenv("WATCHDOG_PID"); err != nil || micros <= 0 || pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return
	}
	// Frequent keepalives let the process survive a pause of almost the whole timeout.
	for wait.Sleep(ctx, time.Duration(micros)*time.Microsecond/10) {
		if stalled() == "" {
			notify("WATCHDOG=1")
		}
	}
}
