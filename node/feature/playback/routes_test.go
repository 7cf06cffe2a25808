package playback

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/eventlog"
	"rotunda/metrics"
	"rotunda/node/feature"
	"rotunda/node/feature/featuretest"
	"rotunda/node/feature/playback/quality"
	"rotunda/node/rooms"
)

// crowd is a node with this many listeners in small rooms, which is the case with the most reports.
type crowd int

func (crowd) Listeners(rotunda.RoomID) (int, bool)                   { return 10, true }
func (c crowd) Sessions() rooms.Sessions                             { return rooms.Sessions{Listeners: int(c)} }
func (crowd) IsAnonymousSession(rotunda.RoomID, string) bool         { return false }
func (crowd) Annotate(rotunda.RoomID, string, rooms.ReportedQuality) {}

func (crowd) EachListener(_ rotunda.RoomID, fn func(rotunda.UserID, string, time.Time)) {
	fn("ada", "session", time.Now().Add(-time.Hour))
}

// fixture is a node at which every request comes from another address.
type fixture struct {
	*featuretest.Node
	service *service
	token   string
}

func newFixture(t testing.TB, listeners int) *fixture {
	f := &fixture{service: newService(&feature.Host{Metrics: metrics.New("test", "none")}, crowd(listeners)), token: apitest.Bearer(t, "ada", nil)}
	var requests atomic.Uint32
	f.Node = featuretest.NewNode(t, "n1", new(eventlog.Memory), func(c *api.Config) {
		unlimited := api.Rate{PerSecond: 1e9, Burst: 1e9}
		c.Limits = api.Limits{Reads: unlimited, Commands: unlimited, UserCommands: unlimited}
		c.Extensions = []api.Extension{f.service.extension()}
		c.Address = func(*http.Request) netip.Addr {
			n := requests.Add(1)
			return netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)})
		}
	})
	return f
}

// liveRoom creates a room, and returns the path of its reports.
func (f *fixture) liveRoom() string {
	path := f.Want(http.StatusCreated, "POST", "/v1/rooms", f.token, `{"title":"Tides"}`).Header.Get("Location")
	return path + "/playback"
}

// choppyReport returns a report with many spans.
func choppyReport(session, spans int) []byte {
	r := quality.Report{Code: fmt.Sprintf("%08d", session), Transport: "udp", PeriodMs: 15_000}
	for i := range spans {
		r.Spans = append(r.Spans, quality.Span{StartMs: 2500 * i, LengthMs: 2500, ImpairedMs: 500, MissedMs: 500})
	}
	b, _ := json.Marshal(r) // numbers and strings always encode
	return b
}

func TestReportsAreBounded(t *testing.T) {
	f := newFixture(t, 1)
	path := f.liveRoom()
	f.Want(http.StatusOK, "POST", path, f.token, string(choppyReport(1, 32)))
	for _, body := range []string{
		string(choppyReport(2, 33)),
		`{"code":"K7QM-2X9U","transport":"udp","periodMs":1}`,
		`{"code":"K7QM-2X9F","transport":"pigeon","periodMs":1}`,
		`{"code":"K7QM-2X9F","transport":"udp","periodMs":120001}`,
		`{"code":"K7QM-2X9F","transport":"udp","periodMs":1,"spans":[{"startMs":-1,"lengthMs":1,"impairedMs":1,"missedMs":1}]}`,
	} {
		f.Want(http.StatusUnprocessableEntity, "POST", path, f.token, body)
	}
}

func TestSeriesDoNotGrowWithRoomsOrListeners(t *testing.T) {
	f := newFixture(t, 1)
	series := func() int {
		w := httptest.NewRecorder()
		f.service.host.Metrics.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "/metrics", nil))
		return strings.Count(w.Body.String(), "\nrotunda_")
	}
	before := series()
	for room := range 5 {
		path := f.liveRoom()
		for listener := range 50 {
			f.Want(http.StatusOK, "POST", path, f.token, string(choppyReport(100*room+listener, listener%4)))
		}
	}
	if after := series(); after != before || before == 0 {
		t.Errorf("%d series before the reports, and %d after", before, after)
	}
}

// BenchmarkReports measures the share of a core that 10,000 listeners need if all of them have trouble. It uses HTTPS, and includes the client's work.
func BenchmarkReports(b *testing.B) {
	const listeners = 10_000
	f := newFixture(b, listeners)
	server := httptest.NewUnstartedServer(f.Handler)
	server.EnableHTTP2 = true
	server.StartTLS()
	defer server.Close()
	url, n := server.URL+f.liveRoom(), 0
	for b.Loop() {
		n++
		r, err := http.NewRequestWithContext(b.Context(), "POST", url, bytes.NewReader(choppyReport(n, 4)))
		if err != nil {
			b.Fatal(err)
		}
		r.Header = http.Header{"Authorization": {"Bearer " + f.token}, "Content-Type": {"application/json"}}
		res, err := server.Client().Do(r)
		if err != nil || res.StatusCode != http.StatusOK {
			b.Fatal(res, err)
		}
		_, _ = io.Copy(io.Discard, res.Body) // an error would fail the next request
		_ = res.Body.Close()
	}
	each := b.Elapsed() / time.Duration(b.N)
	b.ReportMetric(100*listeners*quality.Share(10, listeners)*float64(each)/float64(quality.EveryInTrouble), "%core")
}

func TestOverloadIsRememberedBriefly(t *testing.T) {
	s, now := newService(&feature.Host{}, crowd(1)), time.Now()
	if s.wasOverloaded(now) {
		t.Error("a new node was overloaded")
	}
	s.overloadedAt = now
	if !s.wasOverloaded(now.Add(20*time.Second)) || s.wasOverloaded(now.Add(time.Minute)) {
		t.Error("an overload must explain a poor uplink until it has recovered, and not a minute later")
	}
}
