package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
)

// A host with a long backlog leaves a slot free, and hosts that wait take turns.
func TestQueueIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q buildQueue
		start := time.Now()
		submit := func(host rotunda.UserID, n int) (last *job) {
			for i := range n {
				var err error
				last, _, err = q.submit(host, fmt.Sprint(host, i), func() (string, error) {
					time.Sleep(time.Minute)
					return time.Since(start).String(), nil
				})
				must(t, err)
			}
			return last
		}
		var ended []string
		for _, j := range []*job{submit("ada", 10), submit("bob", 1), submit("cy", 3), submit("dan", 1)} {
			<-j.done
			ended = append(ended, j.path)
		}
		if want := []string{"11m0s", "1m0s", "4m0s", "2m0s"}; !slices.Equal(ended, want) {
			t.Errorf("the hosts' last jobs ended after %v, want %v", ended, want)
		}
	})
}

func TestQueueIsBounded(t *testing.T) {
	var q buildQueue
	release := make(chan struct{})
	defer close(release)
	submit := func(host, n int) (added bool, err error) {
		_, added, err = q.submit(rotunda.UserID(fmt.Sprint(host)), fmt.Sprint(host, n), func() (string, error) { <-release; return "", nil })
		return added, err
	}
	for host := range queueJobsMax/hostJobsMax + 1 {
		for n := range hostJobsMax + 1 {
			fits := n < hostJobsMax && host < queueJobsMax/hostJobsMax
			if added, err := submit(host, n); added != fits || errors.Is(err, ErrUnavailable) == fits {
				t.Fatalf("job %d of host %d: added = %t (%v), want %t", n, host, added, err, fits)
			}
		}
	}
	if added, err := submit(0, 3); added || err != nil {
		t.Errorf("a second request for a queued file: added = %t (%v), want it to join the job", added, err)
	}
}
