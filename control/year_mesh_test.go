package control

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// BenchmarkYear compares a mesh with a year of data to one with a hundredth of it. Each consists of two processes: a node that
// stores the log, and one that does not and gets all requests. Run it with make year.
func BenchmarkYear(b *testing.B) {
	binary := os.Getenv("YEAR_BINARY")
	if binary == "" {
		b.Fatal("YEAR_BINARY is not set; run make year")
	}
	meshes := [2]*yearMesh{
		newYearMesh(b, binary, 22100, yearData{10_000, 1000, 3500, 20}),
		newYearMesh(b, binary, 22300, yearData{1_000_000, 100_000, 350_000, 2000}),
	}
	report := func(name, unit string, small, large float64) {
		fmt.Printf("%-24s %10.2f %10.2f %-4s %6.2f x\n", name, small, large, unit, large/small)
		b.ReportMetric(large/small, strings.ReplaceAll(name, " ", "-")+"-ratio")
	}
	for b.Loop() {
		fmt.Printf("%-24s %10s %10s\n", "", "hundredth", "year")
		var ready, memory [2][]float64
		for i := range 10 { // alternating, so that both meshes meet the same noise
			took, bytes := meshes[i%2].restartEdge()
			ready[i%2], memory[i%2] = append(ready[i%2], took), append(memory[i%2], bytes/(1<<20))
		}
		report("start of a node", "s", quantile(ready[0], .5), quantile(ready[1], .5))
		report("memory of a node", "MiB", quantile(memory[0], .5), quantile(memory[1], .5))
		for _, m := range meshes {
			m.prepare()
		}
		took := make([][2][]float64, len(yearRequests))
		for i := range 2 * yearSamples {
			for r, request := range yearRequests {
				took[r][i%2] = append(took[r][i%2], 1000*request.measure(meshes[i%2].client(), i/2))
			}
			time.Sleep(yearSampling / (2 * yearSamples))
		}
		for r, request := range yearRequests {
			report(request.name+" median", "ms", quantile(took[r][0], .5), quantile(took[r][1], .5))
			report(request.name+" p95", "ms", quantile(took[r][0], .95), quantile(took[r][1], .95))
		}
		small, large := meshes[0], meshes[1]
		report("backup per hundredth", "s", small.backUp(), large.backUp()/100)
		report("restore per hundredth", "s", small.restored, large.restored/100)
		fmt.Printf("%-24s %10d %10d MiB\n", "size of the log", small.space().Size>>20, large.space().Size>>20)
		if size := large.space().Size; size >= 2<<30 {
			b.Errorf("the log has %d MiB, want under 2 GiB", size>>20)
		}
	}
}

// The samples are spread over one period of etcd's compaction, so that they meet it in proportion. They are far enough apart
// that a host's page has left the cache in both meshes when it is requested again.
const yearSamples, yearSampling = 400, 5 * time.Minute

// yearRequests are the measured requests. Each function returns the seconds that the ith sample takes.
var yearRequests = []struct {
	name    string
	measure func(c yearClient, i int) float64
}{
	{"profile write", func(c yearClient, _ int) float64 {
		c.token = c.guest()
		return timed(func() { c.call("PATCH", "/v1/profile", `{"name":"Ada","bio":"Sails."}`, nil) })
	}},
	{"join", func(c yearClient, _ int) float64 {
		return timed(func() {
			c.token = c.guest()
			c.call("GET", "/v1/rooms/"+c.mesh.live, "", nil)
			for _, stream := range []string{"/events", "/listen.opus"} {
				body := c.open("GET", "/v1/rooms/"+c.mesh.live+stream, "")
				_, err := bufio.NewReader(body).ReadByte()
				check(c.mesh.b, err)
				check(c.mesh.b, body.Close())
			}
		})
	}},
	{"ban", func(c yearClient, i int) float64 {
		c.token = c.mesh.operators[i%len(c.mesh.operators)]
		return timed(func() { c.call("PUT", "/v1/operator/bans/"+string(yearGuest(9000+i)), `{"reason":"Spam"}`, nil) })
	}},
	{"lobby page", func(c yearClient, _ int) float64 {
		return timed(func() {
			for _, query := range []string{"state=live&order=suggested", "state=scheduled", "state=ended&replay=true&limit=8", "state=ended&replay=false"} {
				c.call("GET", "/v1/rooms?"+query, "", nil)
			}
		})
	}},
	{"host page", func(c yearClient, i int) float64 {
		host := yearGuest(i * 37 % (c.mesh.data.rooms / roomsPerHost))
		return timed(func() { c.call("GET", "/v1/hosts/"+string(host), "", nil) })
	}},
}

func timed(do func()) float64 {
	began := time.Now()
	do()
	return time.Since(began).Seconds()
}

func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)))]
}

// yearMesh is a mesh of the nodes n1, which stores the log, and n2. Node N uses the ports from port+100*(N-1).
type yearMesh struct {
	b           *testing.B
	binary, dir string
	port        int
	data        yearData

	restored  float64 // the seconds that the restore took
	stopEdge  func()
	live      string // a live room
	operators []string
	clients   int
}

func newYearMesh(b *testing.B, binary string, port int, data yearData) *yearMesh {
	m := &yearMesh{b: b, binary: binary, dir: b.TempDir(), port: port, data: data, stopEdge: func() {}}
	backup, recordings := data.generate(b)
	check(b, os.CopyFS(filepath.Join(m.dir, "data1", "recordings"), os.DirFS(recordings)))
	m.run("certs", "init")
	m.run("keygen", "gossip")
	m.run("keygen", "token")
	for n := 1; n <= 2; n++ {
		m.run("certs", "node", fmt.Sprint("n", n), "--region", "r", "--host", "127.0.0.1")
		config := fmt.Sprintf(`{id: n%[1]d, region: r, host: 127.0.0.1, data: data%[1]d, http: {listen: %[2]q}, media: {listen: %[3]q},
 cascade: {listen: %[4]q}, gossip: {listen: %[5]q, key_file: gossip.key, label: year, seeds: [%[6]q]}, admin: {listen: %[7]q},
 tls: {ca: certs/ca.crt, cert: certs/n%[1]d.crt, key: certs/n%[1]d.key}, tokens: {signing_key: token.key, guests: true, create_rooms: everyone},
 recording: {allowed: true}, log: {listen_client: %[8]q, control: [{id: n1, client: %[9]q}]}}`,
			n, m.address(n, 0), m.address(n, 1), m.address(n, 2), m.address(n, 3), m.address(1, 3), m.address(n, 4), m.address(n, 5), m.address(1, 5))
		check(b, os.WriteFile(filepath.Join(m.dir, fmt.Sprintf("n%d.yaml", n)), []byte(config), 0o600))
	}
	m.start(1)
	m.restored = timed(func() { m.run("log", "restore", backup, "--admin", m.address(1, 4)) })
	m.checkComplete(backup)
	return m
}

func (m *yearMesh) address(node, service int) string {
	return fmt.Sprint("127.0.0.1:", m.port+100*(node-1)+service)
}

func (m *yearMesh) run(args ...string) string {
	cmd := exec.CommandContext(m.b.Context(), m.binary, args...)
	var problems strings.Builder
	cmd.Dir, cmd.Stderr = m.dir, &problems
	out, err := cmd.Output()
	if err != nil {
		m.b.Fatalf("rotunda %s: %v: %s", args, err, &problems)
	}
	return strings.TrimSpace(string(out))
}

// start starts a node and waits until it is ready.
func (m *yearMesh) start(node int) (pid int, stop func()) {
	cmd := exec.Command(m.binary, "node", "--config", fmt.Sprintf("n%d.yaml", node))
	var output strings.Builder
	cmd.Dir, cmd.Stderr = m.dir, &output
	check(m.b, cmd.Start())
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait()
	})
	m.b.Cleanup(stop)
	for began := time.Now(); time.Since(began) < 20*time.Second; time.Sleep(5 * time.Millisecond) {
		if res, err := http.Get("http://" + m.address(node, 4) + "/readyz"); err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK {
			return cmd.Process.Pid, stop
		}
	}
	stop()
	m.b.Fatalf("node %d is not ready:\n%s", node, &output)
	return 0, nil
}

// restartEdge starts n2 with an empty data directory. It returns the seconds until the node is ready, and its anonymous
// memory after it has served the lobby.
func (m *yearMesh) restartEdge() (seconds, bytes float64) {
	m.stopEdge()
	check(m.b, os.RemoveAll(filepath.Join(m.dir, "data2")))
	var pid int
	seconds = timed(func() { pid, m.stopEdge = m.start(2) })
	m.client().call("GET", "/v1/rooms", "", nil)
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	check(m.b, err)
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(rest, &bytes)
	check(m.b, err)
	return seconds, bytes * 1024
}

// prepare creates a live room and the operators' tokens. There are several operators because each has a rate limit.
func (m *yearMesh) prepare() {
	c := m.client()
	c.token = c.guest()
	var created struct{ ID string }
	c.call("POST", "/v1/rooms", `{"title":"Live"}`, &created)
	m.live = created.ID
	for i := range 40 {
		m.operators = append(m.operators, m.run("token", "--key", "token.key", "--sub", fmt.Sprint("operator", i), "--operator"))
	}
}

type yearSpace struct {
	Size  int64
	Kinds []struct {
		Name  string
		Bytes int64
	}
}

func (m *yearMesh) space() (s yearSpace) {
	check(m.b, json.Unmarshal([]byte(m.run("log", "space", "--json", "--admin", m.address(1, 4))), &s))
	return s
}

// checkComplete checks that the log has as many bytes as the backup that it was restored from.
func (m *yearMesh) checkComplete(backup string) {
	var want, got int64
	file, err := os.Open(backup)
	check(m.b, err)
	defer file.Close()
	r := bufio.NewReader(file)
	_, err = r.ReadBytes(0) // the magic
	check(m.b, err)
	for field := 0; ; field++ {
		var size [4]byte
		_, err := io.ReadFull(r, size[:])
		check(m.b, err)
		n := int(size[0])<<24 | int(size[1])<<16 | int(size[2])<<8 | int(size[3])
		if n == 0 && field%2 == 0 {
			break
		}
		_, err = r.Discard(n)
		check(m.b, err)
		if field >= 2 { // the first key names the source
			want += int64(n)
		}
	}
	for _, kind := range m.space().Kinds {
		if slices.Contains([]string{"rooms", "profiles", "followers", "transcript", "lists of ended rooms"}, kind.Name) {
			got += kind.Bytes
		}
	}
	if got < want {
		m.b.Errorf("the log has %d of the backup's %d bytes", got, want)
	}
}

func (m *yearMesh) backUp() float64 {
	defer os.Remove(filepath.Join(m.dir, "backup"))
	return timed(func() { m.run("log", "backup", "--out", "backup", "--admin", m.address(1, 4)) })
}

// yearClient sends requests to n2 from an address of its own, so that rate limits do not apply.
type yearClient struct {
	mesh  *yearMesh
	http  *http.Client
	token string
}

func (m *yearMesh) client() yearClient {
	m.clients++
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(m.clients/250), byte(1+m.clients%250))}}
	return yearClient{mesh: m, http: &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}, Timeout: time.Minute}}
}

func (c yearClient) open(method, path, body string) io.ReadCloser {
	q, err := http.NewRequest(method, "http://"+c.mesh.address(2, 0)+path, strings.NewReader(body))
	check(c.mesh.b, err)
	if body != "" {
		q.Header.Set("Content-Type", "application/json")
	}
	if c.token != "" {
		q.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(q)
	check(c.mesh.b, err)
	if res.StatusCode >= http.StatusMultipleChoices {
		text, _ := io.ReadAll(res.Body)
		c.mesh.b.Fatalf("%s %s: %d %s", method, path, res.StatusCode, text)
	}
	return res.Body
}

func (c yearClient) call(method, path, body string, into any) {
	response := c.open(method, path, body)
	defer response.Close()
	text, err := io.ReadAll(response)
	if err == nil && into != nil {
		err = json.Unmarshal(text, into)
	}
	check(c.mesh.b, err)
}

func (c yearClient) guest() string {
	var g struct{ Token string }
	c.call("POST", "/v1/guests", `{"name":"Ada"}`, &g)
	return g.Token
}
