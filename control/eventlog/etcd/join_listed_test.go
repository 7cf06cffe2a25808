package etcd

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

func TestNewMemberWaitsForLaggingPeers(t *testing.T) {
	for lag, want := range map[time.Duration]time.Duration{0: 0, 3 * time.Second: 3 * time.Second, time.Hour: listedTimeout} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			awaitListed(t.Context(), 2, []string{"current", "down", "lagging"}, func(url string) ([]*membership.Member, error) {
				switch {
				case url == "down":
					return nil, errors.New("connection refused")
				case url == "lagging" && time.Since(began) < lag:
					return []*membership.Member{{ID: 1}}, nil
				}
				return []*membership.Member{{ID: 1}, {ID: 2}}, nil
			})
			if took := time.Since(began); took != want {
				t.Errorf("with a peer that lags by %v, the new member waits for %v, want %v", lag, took, want)
			}
		})
	}
}
