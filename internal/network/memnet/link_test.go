package memnet_test

import (
	"io"
	"slices"
	"testing"
	"time"

	"rotunda/internal/network/memnet"
)

// departures sends four packets of 1,000 bytes with headers, 10 ms apart. It returns the milliseconds at which those that
// arrive have left the link.
func departures(from, to *memnet.Host) (ms []int64) {
	sender, receiver, start := must(from.ListenPacket(":0")), must(to.ListenPacket(to.IP().String()+":0")), time.Now()
	go func() {
		for range 4 {
			must(sender.WriteTo(make([]byte, 972), receiver.LocalAddr()))
			time.Sleep(10 * time.Millisecond)
		}
	}()
	receiver.SetReadDeadline(start.Add(time.Second))
	for {
		if _, _, err := receiver.ReadFrom(nil); err != nil {
			return ms
		}
		ms = append(ms, (time.Since(start) - delay).Milliseconds())
	}
}

func TestLink(t *testing.T) {
	unchanged := []int64{0, 10, 20, 30}
	for name, c := range map[string]struct {
		limits           memnet.Limits
		stall, interrupt time.Duration
		want             []int64
	}{
		"rate":            {limits: memnet.Limits{Rate: 80_000}, want: []int64{100, 200, 300, 400}},
		"full queue":      {limits: memnet.Limits{Rate: 320_000, Queue: 2000}, want: []int64{25, 50, 75}},
		"at the MTU":      {limits: memnet.Limits{MTU: 1000}, want: unchanged},
		"above the MTU":   {limits: memnet.Limits{MTU: 999}},
		"stall":           {stall: 25 * time.Millisecond, want: []int64{25, 25, 25, 30}},
		"stall and queue": {limits: memnet.Limits{Rate: 8e6, Queue: 2999}, stall: 500 * time.Millisecond, want: []int64{501, 502}},
		"interruption":    {interrupt: 20 * time.Millisecond, want: []int64{20, 30}},
	} {
		for i, kind := range []string{"uplink", "pair", "downlink"} {
			inBubble(t, func(t *testing.T, a, b *memnet.Host) {
				l := []*memnet.Link{a.Uplink(), a.LinkTo(b), b.Downlink()}[i]
				l.SetLimits(c.limits)
				l.Stall(c.stall)
				l.Interrupt(c.interrupt)
				if got := departures(a, b); !slices.Equal(got, c.want) || l.Dropped() != 4-len(c.want) {
					t.Errorf("%s, %s: packets left at %v ms and %d were dropped, want %v", name, kind, got, l.Dropped(), c.want)
				}
				l.Stall(time.Second)
				if got := departures(b, a); !slices.Equal(got, unchanged) {
					t.Errorf("%s, %s: in the other direction, packets left at %v ms, want %v", name, kind, got, unchanged)
				}
			})
		}
	}
}

func TestLinkDelaysTCPWithoutLoss(t *testing.T) {
	inBubble(t, func(t *testing.T, a, b *memnet.Host) {
		client, server := connect(t, a, b)
		a.Uplink().SetLimits(memnet.Limits{Rate: 12_000, Queue: 100, MTU: 576})
		a.Uplink().Interrupt(time.Second)
		start := time.Now()
		must(client.Write(make([]byte, 3*1460)))
		for i := range time.Duration(3) {
			must(io.ReadFull(server, make([]byte, 1460)))
			if got, want := time.Since(start), (2+i)*time.Second+delay; got != want {
				t.Errorf("segment %d arrived after %v, want %v", i, got, want)
			}
		}
	})
}
