package failover_test

import (
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/internal/dependency"
	"rotunda/node"
	"rotunda/node/env"
	"rotunda/node/internal/quota"
	"rotunda/node/meshtest"
)

// A node that has used up its quota of CPU or memory says so, and the other nodes stop recommending it.
func TestLoadIsTheScarcestResource(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var busy atomic.Bool
		var memory atomic.Int64
		began := time.Now()
		m := meshtest.StartWith(t, meshtest.Options{Env: func(n *meshtest.Node, e *env.Env) {
			if n.Region != "eu-west" {
				return
			}
			e.Quota, e.Memory = func() quota.Quota { return quota.Quota{Cores: .5, Memory: 1 << 30} }, memory.Load
			e.CPU = func() time.Duration {
				if busy.Load() {
					return time.Since(began) / 2
				}
				return time.Since(began) / 10
			}
		}}, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := us.Guest("Ada")
		check := func(load float64, recommended bool) {
			t.Helper()
			time.Sleep(6 * time.Second)
			regions := ada.Expect(200, "GET", "/v1/edges/regions", "")
			if got := eu.Metric("rotunda_load_ratio"); math.Abs(got-load) > .01 || strings.Contains(regions, string(eu.ID)) != recommended {
				t.Errorf("the load is %.2f, want %.2f; the regions are %s", got, load, regions)
			}
		}
		check(.2, true)
		memory.Store(900 << 20)
		check(1, false)
		if body := eu.AdminGet("/healthz").Body; !strings.Contains(body, "the memory of 1024 MiB is nearly used up") {
			t.Errorf("the health is %s", body)
		}
		if members := us.AdminGet("/v1/members").Body; !strings.Contains(members, `"cpu":0.2,"utilization":1`) {
			t.Errorf("the members are %s", members)
		}
		memory.Store(0)
		check(.2, true)
		busy.Store(true)
		check(1, false)
	})
}

func TestDoctorWarnsAboutTheMachine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cfg, e := meshtest.Start(t, "us-east").Node("us-east").Setup()
		for q, warns := range map[quota.Quota]bool{{Memory: 2 << 30, SocketBuffer: 4 << 20}: false, {Memory: 512 << 20, SocketBuffer: 208 << 10}: true} {
			e.Quota = func() quota.Quota { return q }
			probes := node.Probes(cfg, e)
			for _, r := range dependency.Examine(t.Context(), probes[len(probes)-2:]) {
				if r.Kind != dependency.Machine || !r.OK || r.Warning != warns {
					t.Errorf("%+v: %+v", q, r)
				}
			}
		}
	})
}
