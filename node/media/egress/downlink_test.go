package egress

import (
	"math/rand/v2"
	"testing"
	"time"
)

// network is a listener's downlink.
type network struct {
	capacity float64 // kbit/s; 0: unlimited
	random   float64 // share of packets lost regardless of the bitrate
	buffered bool    // excess traffic builds a queue of a second and is not dropped
}

// downlinkSim runs a Downlink against a network, with one report every interval.
type downlinkSim struct {
	Downlink
	now      time.Time
	interval time.Duration
	rng      *rand.Rand
}

// run returns the time spent in each state, and the number of state changes.
func (s *downlinkSim) run(n network, d time.Duration) (spent [3]time.Duration, changes int) {
	for end := s.now.Add(d); s.now.Before(end); {
		was := s.State()
		kbps, perSecond := [...]float64{Clear: 62, Lossy: 124, Congested: 21}[was], [...]float64{Clear: 50, Lossy: 50, Congested: 50. / 3}[was]
		took := max(s.interval, time.Duration(samplePackets/perSecond*float64(time.Second)))
		passes, rtt := 1-n.random, 40*time.Millisecond
		switch {
		case n.capacity == 0 || kbps <= n.capacity:
		case n.buffered:
			rtt += time.Second
		default:
			passes *= n.capacity / kbps
		}
		sample := Sample{Sent: int(perSecond * took.Seconds())}
		for range sample.Sent {
			if s.rng.Float64() >= passes {
				sample.Lost++
			}
		}
		s.now, spent[was] = s.now.Add(took), spent[was]+took
		s.RoundTrip(uint32(s.now.Unix()/5), rtt)
		if s.Update(s.now, sample) != was {
			changes++
		}
	}
	return spent, changes
}

func TestDownlink(t *testing.T) {
	for _, c := range []struct {
		name       string
		network    network
		want       LinkState // for 90 % of half an hour
		changesMax int
	}{
		{"clean", network{}, Clear, 0},
		{"10 % loss", network{random: .1}, Lossy, 1},
		{"20 % loss", network{random: .2}, Lossy, 5},
		{"40 % loss", network{random: .4}, Lossy, 8},
		{"32 kbit/s", network{capacity: 32}, Congested, 13},
		{"48 kbit/s", network{capacity: 48}, Congested, 14},
		{"32 kbit/s and 10 % loss", network{capacity: 32, random: .1}, Congested, 13},
		{"48 kbit/s with a long queue", network{capacity: 48, buffered: true}, Congested, 13},
		{"too narrow for redundancy", network{capacity: 70, random: .08}, Congested, 30},
	} {
		for _, interval := range []time.Duration{time.Second, 5 * time.Second} {
			s := downlinkSim{now: time.Unix(1e9, 0), interval: interval, rng: rand.New(rand.NewPCG(1, 2))}
			s.run(network{}, 10*time.Second)
			if spent, changes := s.run(c.network, 30*time.Minute); spent[c.want] < 27*time.Minute || changes > c.changesMax {
				t.Errorf("%s, reports every %v: spent %v in the states with %d changes; want state %d and at most %d changes", c.name, interval, spent, changes, c.want, c.changesMax)
			}
			s.run(network{}, probeAfterMax+time.Minute)
			if spent, _ := s.run(network{}, time.Minute); spent[Clear] != time.Minute {
				t.Errorf("%s, reports every %v: spent %v in the states after the network recovered", c.name, interval, spent)
			}
		}
	}
}

func TestOutageIsNotCongestion(t *testing.T) {
	var d Downlink
	for _, s := range []Sample{{Sent: 250}, {Sent: 250, Lost: 150}, {Sent: 250}} {
		if got := d.Update(time.Unix(1e9, 0), s); got != Clear {
			t.Errorf("after %+v: state %d, want Clear", s, got)
		}
	}
}

func TestLossMeter(t *testing.T) {
	var m LossMeter
	for i, c := range []struct {
		seconds       int64
		highest, lost uint32
		skipped       int32
		want          Sample // zero: none
	}{
		{0, 1000, 0, 0, Sample{}},
		{1, 1020, 2, 0, Sample{}},
		{2, 1100, 10, 0, Sample{Sent: 100, Lost: 10}},
		{3, 1200, 30, 20, Sample{Sent: 80}},          // only upstream gaps
		{4, 1300, 30, 30, Sample{Sent: 90}},          // the listener has not yet noticed these
		{5, 1400, 45, 30, Sample{Sent: 90, Lost: 5}}, // now it has
		{6, 1500, 1<<24 - 5, 30, Sample{Sent: 100}},  // duplicates make the total negative
		{11, 1510, 0, 30, Sample{Sent: 10, Lost: 5}}, // a silent room
		{12, 7, 0, 30, Sample{}},                     // the client has restarted its count
	} {
		if got, ok := m.Report(time.Unix(1e9+c.seconds, 0), Totals{Highest: c.highest, Lost: c.lost, Skipped: c.skipped}); got != c.want || ok != (c.want != Sample{}) {
			t.Errorf("report %d: got %+v, %t; want %+v", i, got, ok, c.want)
		}
	}
	if got, _ := m.Report(time.Unix(1e9+13, 0), Totals{Highest: 107, Lost: 1, Skipped: 30, Resent: 10}); got != (Sample{Sent: 110, Lost: 11}) {
		t.Errorf("after ten retransmissions: got %+v, want them counted as sent and lost", got)
	}
}
