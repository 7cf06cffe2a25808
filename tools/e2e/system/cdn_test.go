package system

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rotunda/client/hlscrowd"
	"rotunda/tools/e2e"
)

// speechRate is the sample rate at which speech is compared.
const speechRate = 8000

// startReading starts a room at the first node, in which Ada sends read speech to the last. It returns the link and the file of one repetition.
func startReading(t *testing.T, mesh *e2e.Mesh) (link, speech string) {
	t.Helper()
	dir, ada := t.TempDir(), e2e.NewCaller(t, mesh.URLs[0], "Ada")
	shell(t, dir, `sox /usr/share/pocketsphinx/test/data/librivox/*.wav one.wav && sox one.wav all.wav repeat 30`, nil).Wait(e2e.Patience)
	link = mesh.URLs[2] + "/r/" + ada.Room("Sense and Sensibility")
	e2e.Terminal(t, "speak", link, "--token", ada.Token, "--file", filepath.Join(dir, "all.wav"), "--pin")
	return link, filepath.Join(dir, "one.wav")
}

// startCrowd runs `rotunda bench --hls`. The returned function waits for its result.
func startCrowd(t *testing.T, link string, listeners int, duration time.Duration) func() hlscrowd.Result {
	t.Helper()
	c := e2e.Terminal(t, "bench", link, "--hls", "--json", "--listeners", fmt.Sprint(listeners), "--duration", duration.String())
	return func() (r hlscrowd.Result) {
		if err := json.Unmarshal([]byte(c.Wait(duration+e2e.Patience)), &r); err != nil {
			t.Fatal(err)
		}
		if r.Listeners != listeners || r.Conflicts > 0 {
			t.Errorf("got %+v, want %d listeners and no name with two bodies", r, listeners)
		}
		return r
	}
}

// fillMesh takes every place with listeners of a silent room. Only a full mesh counts a crowd.
func fillMesh(t *testing.T, mesh *e2e.Mesh) {
	t.Helper()
	other := e2e.NewCaller(t, mesh.URLs[0], "Cy").Room("Another room")
	for _, node := range mesh.URLs {
		if _, err := e2e.NewCaller(t, node, "Early").DialPlayer("/v1/rooms/" + other + "/whep?pin"); err != nil {
			t.Fatal(err)
		}
	}
}

// total sums a series over all nodes.
func total(t *testing.T, mesh *e2e.Mesh, series string) (sum float64) {
	t.Helper()
	for i := range mesh.URLs {
		sum += mesh.Series(t, i, series)
	}
	return sum
}

func TestSpeechThroughACDNMatchesItsSource(t *testing.T) {
	mesh, _ := e2e.StartMeshWithCDN(t, "nginx")
	link, speech := startReading(t, mesh)
	decode := func(input string) []float64 {
		script := fmt.Sprintf(`ffmpeg -v error -i %q -t 25 -f s8 -ac 1 -ar %d -af volume=2 -`, input, speechRate)
		var samples []float64
		for _, b := range []byte(shell(t, t.TempDir(), script, nil).Wait(e2e.Patience)) {
			samples = append(samples, float64(int8(b)))
		}
		return samples
	}
	source := decode(speech)
	heard := decode(strings.Replace(link, "/r/", "/v1/rooms/", 1) + "/listen.m3u8")[3*speechRate:] // a room without listeners has no earlier audio
	source = slices.Concat(source, source)
	similarity := func(a, b []float64) float64 {
		var ab, aa, bb float64
		for i, x := range a {
			ab, aa, bb = ab+x*b[i], aa+x*x, bb+b[i]*b[i]
		}
		return ab / math.Sqrt(aa*bb+1)
	}
	offset, best := 0, 0.0
	for i := range len(source) / 2 {
		if s := similarity(heard[:speechRate], source[i:]); s > best {
			offset, best = i, s
		}
	}
	lowest := 1.0
	for at := 0; at+2*speechRate <= len(heard); at += 2 * speechRate { // a lost or repeated packet would shift all later windows
		lowest = min(lowest, similarity(heard[at:at+2*speechRate], source[offset+at:]))
	}
	if t.Logf("the lowest correlation of 2 s is %.3f", lowest); lowest < 0.9 || len(heard) < 16*speechRate {
		t.Errorf("%d samples correlate with their source by %.3f, want at least 0.9", len(heard), lowest)
	}
}

// TestCDNShieldsTheMesh measures the figures in docs/internals/performance.md. 400 listeners send as many reports as any larger audience.
func TestCDNShieldsTheMesh(t *testing.T) {
	for _, cache := range []string{"nginx", "varnishd"} {
		t.Run(cache, func(t *testing.T) {
			t.Setenv("ROTUNDA_LIMITS_ADDRESS_STREAMS", "20000")
			mesh, _ := e2e.StartMeshWithCDN(t, cache)
			link, _ := startReading(t, mesh)
			fillMesh(t, mesh)
			type load struct{ bytes, requests, cpu float64 }
			sample := func() load {
				return load{total(t, mesh, "rotunda_hls_bytes_total"), total(t, mesh, "rotunda_hls_requests_total"), total(t, mesh, "process_cpu_seconds_total")}
			}
			const settle, window = 20 * time.Second, 30 * time.Second
			loads := map[int]load{}
			for _, listeners := range []int{100, 400, 10_000} {
				wait := startCrowd(t, link, listeners, settle+window+2*time.Second)
				ramp := time.Duration(listeners) * time.Second / 500
				time.Sleep(ramp + settle) // the test measures over fixed periods
				from := sample()
				time.Sleep(window)
				to, r, seconds := sample(), wait(), window.Seconds()
				l := load{(to.bytes - from.bytes) / seconds, (to.requests - from.requests) / seconds, (to.cpu - from.cpu) / seconds}
				loads[listeners] = l
				t.Logf("%d listeners: %.1f kB/s, %.2f requests/s, %.1f %% of a core, %d reports/s; counted %d; %d interrupted for at most %d ms",
					listeners, l.bytes/1000, l.requests, 100*l.cpu, r.ReportRate, r.Counted, r.Interrupted, r.SilenceMaxMs)
				if math.Abs(float64(r.Counted-listeners)) > 0.05*float64(listeners) || r.ReportRate > 240 || r.Retries > 0 {
					t.Errorf("got %+v, want a count within 5 %%, about 200 reports a second, and no failed request", r)
				}
			}
			if traffic, cpu := loads[10_000].bytes/loads[100].bytes, loads[10_000].cpu/loads[400].cpu; traffic > 1.2 || cpu > 1.2 {
				t.Errorf("10,000 listeners cost %.2f times the traffic and %.2f times the CPU time, want at most 1.2", traffic, cpu)
			}
		})
	}
}

func TestDoctorChecksTheCDN(t *testing.T) {
	mesh, cdn := e2e.StartMeshWithCDN(t, "nginx")
	const lock, good = "proxy_cache_lock on;", "collapses concurrent requests"
	for _, c := range []struct{ cache, old, changed, want string }{
		{"nginx", lock, lock, good},
		{"varnishd", lock, lock, good},
		{"nginx", lock, "", "turn on request collapsing"},
		{"nginx", "proxy_cache rotunda;", "", "does not cache"},
		{"nginx", lock, lock + "proxy_ignore_headers Cache-Control; proxy_cache_valid 200 1m;", "after they have expired"},
		{"nginx", lock, lock + "add_header Access-Control-Allow-Origin *;", "changes the header"},
	} {
		cdn.Stop()
		cdn.Start(c.cache, c.old, c.changed)
		doctor := exec.CommandContext(t.Context(), e2e.BuiltBinary(t), "doctor", "--config", filepath.Join(mesh.Data, mesh.IDs[0], "node.yaml"))
		doctor.Env = append(os.Environ(), "ROTUNDA_PUSH_NOTIFICATIONS=off")
		out, err := doctor.CombinedOutput()
		if !strings.Contains(string(out), c.want) || (err == nil) != (c.want == good) {
			t.Errorf("with %s and %q, doctor ends with %v and does not say %q:\n%s", c.cache, c.changed, err, c.want, out)
		}
	}
}
