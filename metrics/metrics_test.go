package metrics

import (
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func scrape(t *testing.T, s *Set) string {
	t.Helper()
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	body, err := io.ReadAll(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

func TestNamesPassLint(t *testing.T) {
	problems, err := testutil.GatherAndLint(New("test", "none").registry)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		t.Errorf("%s: %s", p.Metric, p.Text)
	}
}

// Whatever is thrown at the labels, the number of series has a bound.
func TestSeriesAreBounded(t *testing.T) {
	s := New("test", "none")
	count := func() int { return strings.Count(scrape(t, s), "\n") }
	flood := func(from int) {
		for i := from; i < from+1000; i++ {
			v := fmt.Sprintf("attacker-%d", i)
			s.Members(v, v).Add(1)
			s.LinkRTT(v).Set(1)
			s.IngestDropped.With(v).Inc()
			s.CommandTime(v, v).Observe(1)
		}
	}
	flood(0)
	first := count()
	flood(1000)
	if again := count(); again != first {
		t.Errorf("%d lines of metrics after 1,000 invented values, %d after 2,000", first, again)
	}
	if !strings.Contains(scrape(t, s), `rotunda_ingest_dropped_total{reason="other"} 2000`) {
		t.Error("invented drop reasons are not counted as other")
	}
}

func TestNilCountsNothing(t *testing.T) {
	var s *Set
	s.Members("r", "alive").Set(1)
	s.LinkRTT("r").Set(1)
	s.CommandTime("mute", "ok").Observe(1)
	var v *CounterVec
	v.With("x").Inc()
}

func TestCountingAllocatesNothing(t *testing.T) {
	s := New("test", "none")
	if n := testing.AllocsPerRun(100, func() {
		s.IngestPackets.Inc()
		s.IngestDropped.With("muted").Inc()
		s.FrameAge.Observe(.01)
	}); n != 0 {
		t.Errorf("%v allocations per packet", n)
	}
}
