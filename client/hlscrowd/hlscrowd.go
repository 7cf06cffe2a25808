// Package hlscrowd runs listeners who hear a room as HLS segments, as the web page does when the mesh is full.
//
// Each listener loads the page from a node, fetches the head and every segment from the CDN, and sends its share of the reports. It keeps
// a playback clock, which shows when a browser's buffer would have run out. The crowd decodes each segment once, to find missing audio.
// Run ends all goroutines before it returns.
package hlscrowd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/internal/hlswire"
	"rotunda/internal/network"
	"rotunda/internal/wait"
)

const (
	// ListenersMax is limited by the number of source ports available for one destination address.
	ListenersMax = 20_000
	// These are the web client's.
	requestTimeout, retryAfter = 8 * time.Second, 300 * time.Millisecond
	// subscribeTime is how long the program of a room without listeners may take to reach a writer.
	subscribeTime = time.Second
	// responseMax limits the body of a response.
	responseMax = 1 << 20
	// namesMax is the number of segments' names that are remembered.
	namesMax = 256
)

// Config configures a crowd.
type Config struct {
	Node      string // the base URL of a node
	Room      rotunda.RoomID
	Listeners int
	Ramp      float64       // arrivals per second
	Duration  time.Duration // how long to listen after the last arrival; 0: until the context ends

	Network network.Network // nil: the system's
	// Received, if set, is called with each segment that any listener receives. state is nil for silence. It must not keep body.
	Received func(name string, body []byte, state *hlswire.State)
}

// Result holds a crowd's measurements. Scripts read its JSON.
type Result struct {
	CDN       string `json:"cdn"`
	Listeners int    `json:"listeners"` // received at least one segment
	Wanted    int    `json:"wanted"`
	Counted   int    `json:"counted"` // the mesh's estimate of all HLS listeners, in the newest segment

	Segments  int64  `json:"segments"`
	Bytes     int64  `json:"bytes"`
	Conflicts int    `json:"conflicts"` // responses whose name had another body before
	Retries   int    `json:"retries"`   // requests to the CDN that failed
	Error     string `json:"error,omitempty"`

	Interrupted  int   `json:"interrupted"`    // listeners whose buffer ran out
	SilenceMaxMs int64 `json:"silence_max_ms"` // the longest total of one listener

	Missing      int   `json:"missing"`        // listeners whose segments had silence that the source did not have
	MissingMaxMs int64 `json:"missing_max_ms"` // the longest total of one listener

	Reports        int `json:"reports"`
	ReportsRefused int `json:"reports_refused"`
	ReportRate     int `json:"reports_per_second"` // in the second half of Config.Duration
}

// crowd is the state of Run.
type crowd struct {
	Config
	cdn     *http.Client
	mesh    *http.Client // opens a connection for each request, as separate browsers would
	objects string       // the URL of the room's folder at the CDN

	mu     sync.Mutex // guards what follows
	result Result
	seen   map[string]seen // by the path of a segment
	newest int64

	decoder Decoder
}

// seen is a segment that a listener has received. The others share its decoded state.
type seen struct {
	number   int64
	checksum uint32
	state    *hlswire.State
	missing  time.Duration
}

// Run lets the listeners arrive and listen. If ctx ends early, it returns the results so far.
func Run(ctx context.Context, cfg Config) (Result, error) {
	if cfg.Listeners < 1 || cfg.Listeners > ListenersMax || cfg.Ramp <= 0 {
		return Result{}, fmt.Errorf("the listeners must be between 1 and %d, and the ramp must be positive", ListenersMax)
	}
	cdn, mesh := network.Transport(cfg.Network), network.Transport(cfg.Network)
	cdn.MaxIdleConns, cdn.MaxIdleConnsPerHost, mesh.DisableKeepAlives = 0, cfg.Listeners, true
	defer cdn.CloseIdleConnections()
	c := &crowd{Config: cfg, cdn: &http.Client{Transport: cdn}, mesh: &http.Client{Transport: mesh}, seen: map[string]seen{}}
	if err := c.discover(ctx); err != nil {
		return Result{}, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var listeners sync.WaitGroup
	for i, began := 0, time.Now(); i < cfg.Listeners && wait.Sleep(ctx, time.Until(began.Add(time.Duration(float64(i)/cfg.Ramp*1e9)))); i++ {
		listeners.Go(func() { c.listen(ctx) })
	}
	if cfg.Duration > 0 {
		before := 0
		wait.Sleep(ctx, cfg.Duration/2)
		c.count(func(r *Result) { before = r.Reports })
		if wait.Sleep(ctx, cfg.Duration/2) {
			c.count(func(r *Result) { r.ReportRate = int(float64(r.Reports-before) / (cfg.Duration / 2).Seconds()) })
		}
		cancel()
	}
	listeners.Wait()
	if c.result.Wanted = cfg.Listeners; c.result.Listeners == 0 {
		return c.result, fmt.Errorf("no listener has received a segment: %s", cmp.Or(c.result.Error, "the room is locked or has ended"))
	}
	return c.result, nil
}

// discover finds the CDN in the room's playlist.
func (c *crowd) discover(ctx context.Context) error {
	var body bytes.Buffer
	at, err := do(ctx, c.mesh, http.MethodGet, c.Node+api.RoomPath(c.Room, "/listen.m3u8"), &body)
	if err != nil {
		return fmt.Errorf("the room has no HLS playlist: %w", err)
	}
	lines := append([]string{""}, strings.Fields(body.String())...)
	media, err := at.Parse(lines[len(lines)-1])
	if err != nil {
		return fmt.Errorf("the room's playlist: %w", err)
	}
	c.result.CDN = media.Scheme + "://" + media.Host
	c.objects = c.result.CDN + hlswire.Path(c.Room, "")
	return nil
}

// do sends a request, reads the response into body, and returns its URL after any redirects.
func do(ctx context.Context, client *http.Client, method, address string, body *bytes.Buffer) (*url.URL, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, address, nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body.Reset()
	if _, err := body.ReadFrom(io.LimitReader(response.Body, responseMax)); err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s: %.200s", address, response.Status, body)
	}
	return response.Request.URL, nil
}

// listener is one client's position in the stream.
type listener struct {
	*crowd
	body    bytes.Buffer
	writer  string
	number  int64     // of the next segment
	runsOut time.Time // when the buffer is empty; zero before the first segment
	offset  time.Duration
	playing bool // it has a whole segment. The rest of the first can be too short to begin with
	silence time.Duration
	arrival int64 // the last segment that may lack audio, because a room without listeners has none; 0 once its audio has begun
	missing time.Duration

	mu     sync.Mutex // guards what follows, which the reports read
	weight int
	nodes  []hlswire.Node
}

var errClosed = errors.New("the room is locked or has ended")

func (c *crowd) listen(ctx context.Context) {
	l := &listener{crowd: c}
	_, _ = do(ctx, c.mesh, http.MethodGet, c.Node+"/r/"+string(c.Room), &l.body) // only the load matters
	ctx, cancel := context.WithCancel(ctx)
	var reports sync.WaitGroup
	reports.Go(func() { l.report(ctx) })
	for needsHead := true; ctx.Err() == nil; {
		var err error
		if needsHead {
			err = l.readHead(ctx)
		}
		if err == nil {
			err = l.readSegment(ctx)
		}
		if errors.Is(err, errClosed) {
			l.runsOut = time.Now()
			break
		}
		if needsHead = err != nil; needsHead && ctx.Err() == nil {
			c.count(func(r *Result) { r.Retries, r.Error = r.Retries+1, err.Error() })
			wait.Sleep(ctx, retryAfter)
		}
	}
	cancel()
	reports.Wait()
	if l.runsOut.IsZero() {
		return
	}
	silence := l.silence + max(0, time.Since(l.runsOut))
	c.count(func(r *Result) {
		r.SilenceMaxMs = max(r.SilenceMaxMs, silence.Milliseconds())
		if silence.Milliseconds() > 0 {
			r.Interrupted++
		}
		if l.missing > 0 {
			r.Missing, r.MissingMaxMs = r.Missing+1, max(r.MissingMaxMs, l.missing.Milliseconds())
		}
	})
}

func (c *crowd) count(change func(*Result)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.result)
}

// readHead finds the current writer. It keeps the listener's position if that is near the live audio.
func (l *listener) readHead(ctx context.Context) error {
	var head hlswire.Head
	_, err := do(ctx, l.cdn, http.MethodGet, l.objects+"live.json", &l.body)
	if err = cmp.Or(err, json.Unmarshal(l.body.Bytes(), &head)); err != nil {
		return err
	}
	if head.State == nil || head.State.Writer == "" {
		return errClosed
	}
	start := time.Duration(head.Position)*time.Millisecond - hlswire.StartDelay
	if number := int64(start / hlswire.Length); l.writer == "" || max(number-l.number, l.number-number) > 4 {
		if l.writer == "" {
			l.arrival = int64((start + hlswire.StartDelay + subscribeTime) / hlswire.Length)
		} else {
			l.missing += time.Duration(max(0, number-l.number)) * hlswire.Length
		}
		l.number, l.offset = number, start%hlswire.Length
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writer, l.nodes = head.State.Writer, head.Nodes
	return nil
}

func (l *listener) readSegment(ctx context.Context) error {
	at, err := do(ctx, l.cdn, http.MethodGet, l.objects+hlswire.SegmentName(l.writer, l.number), &l.body)
	if err != nil {
		return err
	}
	segment, err := l.note(at.Path, l.number, l.body.Bytes())
	if err != nil {
		return err
	}
	now, state := time.Now(), segment.state
	if segment.missing == 0 {
		l.arrival = 0
	} else if l.number > l.arrival {
		l.missing += segment.missing
	}
	if l.runsOut.IsZero() {
		l.runsOut = now
		l.count(func(r *Result) { r.Listeners++ })
	} else if now.After(l.runsOut) {
		if l.playing {
			l.silence += now.Sub(l.runsOut)
		}
		l.runsOut = now
	}
	l.playing = l.playing || l.offset == 0
	l.runsOut, l.offset, l.number = l.runsOut.Add(hlswire.Length-l.offset), 0, l.number+1
	if state != nil {
		l.mu.Lock()
		l.writer, l.weight = state.Writer, state.Weight
		l.mu.Unlock()
	}
	if l.Received != nil {
		l.Received(at.Path, l.body.Bytes(), state)
	}
	return nil
}

// note counts a segment, compares it with earlier ones of its name, and decodes it if it is new.
func (c *crowd) note(name string, number int64, body []byte) (seen, error) {
	checksum := crc32.ChecksumIEEE(body)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.result.Segments, c.result.Bytes = c.result.Segments+1, c.result.Bytes+int64(len(body))
	if before, known := c.seen[name]; known {
		if before.checksum != checksum {
			c.result.Conflicts++
		}
		return before, nil
	}
	state, err := hlswire.StateOf(body)
	if err != nil {
		return seen{}, err
	}
	audio, err := c.decoder.Decode(body)
	if err != nil {
		return seen{}, fmt.Errorf("%s: %w", name, err)
	}
	if len(c.seen) >= namesMax {
		maps.DeleteFunc(c.seen, func(_ string, s seen) bool { return max(s.number-number, number-s.number) > namesMax/8 })
	}
	if c.seen[name] = (seen{number, checksum, state, missingIn(audio, state)}); state != nil && number >= c.newest {
		c.newest, c.result.Counted = number, state.Presence.HLS
	}
	return c.seen[name], nil
}

// report sends the listener's share of the reports until ctx ends. After a failure, it uses the next node.
func (l *listener) report(ctx context.Context) {
	tick := time.NewTicker(hlswire.Length)
	defer tick.Stop()
	for node := l.Node; ; {
		if !wait.Receive(ctx, tick.C) {
			return
		}
		l.mu.Lock()
		weight, nodes := l.weight, l.nodes
		l.mu.Unlock()
		if weight == 0 || rand.IntN(weight) > 0 {
			continue
		}
		_, err := do(ctx, l.mesh, http.MethodPost, fmt.Sprintf("%s%s?weight=%d", node, api.RoomPath(l.Room, "/hls-reports"), weight), new(bytes.Buffer))
		switch {
		case ctx.Err() != nil:
		case err == nil:
			l.count(func(r *Result) { r.Reports++ })
		default:
			l.count(func(r *Result) { r.ReportsRefused++ })
			if len(nodes) > 0 {
				node = nodes[(slices.IndexFunc(nodes, func(n hlswire.Node) bool { return n.URL == node })+1)%len(nodes)].URL
			}
		}
	}
}
