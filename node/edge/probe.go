package edge

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"rotunda/internal/wait"
)

const (
	// An edge sends its core node a request every probeEvery. A core node that has restarted answers it with a stateless reset.
	probeEvery = 500 * time.Millisecond
	// A response is overdue after twice the longest recent delay, within these bounds. That delay decays by 1/probeMemory with each probe.
	overdueMin, overdueMax, probeMemory = 1300 * time.Millisecond, 4 * time.Second, 16
	// One of fullEvery requests and its response have probeSize more bytes, because a path may drop only large packets.
	fullEvery, probeSize = 10, 1200
)

// probe reports when the core node stops responding and when it responds again, until the connection fails.
func (c *connection) probe(ctx context.Context, report func(event)) error {
	var longest time.Duration
	for i := 1; wait.Sleep(ctx, probeEvery); i++ {
		began, reported := time.Now(), make(chan struct{})
		overdue := time.AfterFunc(min(max(2*longest, overdueMin), overdueMax), func() {
			report(event{overdue: true})
			close(reported)
		})
		err := c.echo(ctx, i%fullEvery == 0)
		if !overdue.Stop() && err == nil {
			<-reported
			report(event{})
		}
		if err != nil {
			return err
		}
		longest = max(longest-longest/probeMemory, min(time.Since(began), overdueMax))
	}
	return ctx.Err()
}

// echo makes one request.
func (c *connection) echo(ctx context.Context, full bool) error {
	method, url := http.MethodHead, "http://core/echo"
	if full {
		method, url = http.MethodGet, url+"?"+strings.Repeat("x", probeSize)
	}
	q, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return err
	}
	q.Header.Set("User-Agent", "") // omits the header
	res, err := c.transport.RoundTrip(q)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	_, err = io.Copy(io.Discard, res.Body)
	return err
}

func serveEcho(w http.ResponseWriter, r *http.Request) {
	w.Header()["Date"] = nil // omits the header
	if r.Method == http.MethodGet {
		_, _ = w.Write(make([]byte, probeSize)) // the edge detects a failure
	}
}
