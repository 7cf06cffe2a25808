//go:build cost

package cost

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"rotunda/internal/cputime"
)

// sample is the cost of one script with one amount of data.
type sample struct {
	cost        float64 // in units of the reference work
	allocations uint64
	bytes       int64 // of the responses, and of the events that they caused in open feeds
}

// least returns the faster of two samples, with the fewer allocations. Noise and the node's background work only add to both.
func (s sample) least(other sample) sample {
	fewest := min(s.allocations, other.allocations)
	if other.cost < s.cost {
		s = other
	}
	s.allocations = fewest
	return s
}

// references holds the duration of the reference work for each sample.
var references []time.Duration

var referenceText = []byte("[" + strings.Repeat(`{"title":"Tides and salt","tags":["sea","moon"],"seq":17},`, 100) + "{}]")

// reference times a fixed piece of work. Costs are divided by it, because the speed of a shared machine changes during a run.
func reference() time.Duration {
	began := cputime.CPU()
	_ = json.Unmarshal(referenceText, new(any)) // the text is valid
	return max(time.Microsecond, cputime.CPU()-began)
}

func median[T cmp.Ordered](values []T) T { return slices.Sorted(slices.Values(values))[len(values)/2] }

// run runs a script once, and returns the sum of its measured steps.
func (w *world) run(s script) (total response, err error) {
	vars := w.newRun()
	for _, step := range s.steps {
		r, err := w.send(w.t.Context(), step, vars)
		if err != nil {
			return total, err
		}
		if step.measured {
			total = response{total.cpu + r.cpu, total.allocations + r.allocations, total.bytes + r.bytes}
		}
	}
	return total, nil
}

// measure runs a script once to warm the caches, and returns the least of the following runs.
func (w *world) measure(s script) (sample, error) {
	w.collectGarbage()
	var totals []response
	unit := time.Hour
	for range 1 + *runs {
		total, err := w.run(s)
		if err != nil {
			return sample{}, err
		}
		totals = append(totals, total)
		unit = min(unit, reference())
	}
	references = append(references, unit)
	least := totals[1].sample(unit)
	for _, total := range totals[2:] {
		least = least.least(total.sample(unit))
	}
	return least, nil
}

// measureCold restarts the node, and runs a script once.
func (w *world) measureCold(s script) (sample, error) {
	w.restart()
	w.collectGarbage()
	total, err := w.run(s)
	return total.sample(min(reference(), reference(), reference())), err
}

// collectGarbage replaces automatic collections, of which one would slow down many rows in turn.
func (w *world) collectGarbage() {
	var memory runtime.MemStats
	if runtime.ReadMemStats(&memory); memory.TotalAlloc-w.collectedAt > 256<<20 {
		runtime.GC()
		w.collectedAt = memory.TotalAlloc
	}
}

// variables holds the values of the placeholders in steps. The token of a caller is under "<caller>.token".
type variables map[string]string

var placeholder = regexp.MustCompile(`\{[a-zA-Z.]+\}`)

func (v variables) expand(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(name string) string { return cmp.Or(v[name[1:len(name)-1]], name) })
}

// newRun returns the variables of one run of a script, which has a new guest as its user.
func (w *world) newRun() variables {
	vars := maps.Clone(w.vars)
	w.serial++
	vars["n"], vars["user"] = fmt.Sprint(w.serial), fmt.Sprint("g_user", w.serial)
	vars["user.token"] = w.token(vars["user"], nameOf(w.serial))
	return vars
}

type response struct {
	cpu         time.Duration
	allocations uint64
	bytes       int64
}

func (r response) sample(unit time.Duration) sample {
	return sample{float64(r.cpu) / float64(unit), r.allocations, r.bytes}
}

// allocations returns the number of objects that the process has allocated.
func allocations() uint64 {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return memory.Mallocs
}

// head keeps the start of a body, and counts the rest.
type head struct {
	bytes.Buffer
	limit int
	total int64
}

func (h *head) keep(b []byte) {
	h.total += int64(len(b))
	h.Write(b[:min(len(b), max(0, h.limit-h.Len()))])
}

func (w *world) request(ctx context.Context, s step, vars variables) (*http.Request, error) {
	base, page, body, kind := w.node.URL, w.node.URL, vars.expand(s.body), "application/json"
	if s.caller == "admin" {
		base, page = w.adminURL, ""
	}
	if file, ok := w.files[s.body]; ok {
		body, kind = file.content, file.kind
	}
	q, err := http.NewRequestWithContext(ctx, s.method, base+vars.expand(strings.Replace(s.path, "~", "/v1/rooms/{room}", 1)), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	name, value, _ := strings.Cut(s.header, ":")
	for name, value := range map[string]string{"Content-Type": kind, "Cookie": vars["cookie"], "Origin": page, name: vars.expand(value)} {
		if value != "" {
			q.Header.Set(name, value)
		}
	}
	if token := vars[s.caller+".token"]; token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	if name == "Upgrade" {
		maps.Copy(q.Header, http.Header{"Connection": {"Upgrade"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}})
	}
	return q, nil
}

// send runs one step. It measures until the node is idle, so an endless response counts up to its first pause.
func (w *world) send(ctx context.Context, s step, vars variables) (r response, err error) {
	if s.caller == "pause" {
		d, err := time.ParseDuration(s.path)
		time.Sleep(d)
		return r, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q, err := w.request(ctx, s, vars)
	if err != nil {
		return r, err
	}
	body, done := head{limit: 512 + len(s.captures)<<20}, make(chan struct{})
	if !w.realTime {
		synctest.Wait()
	}
	allocated := allocations()
	began, delivered := cputime.CPU(), w.delivered.Load()
	res, err := w.transport.RoundTrip(q)
	if err != nil {
		return r, err
	}
	go func() {
		defer close(done)
		defer res.Body.Close()
		if res.StatusCode != http.StatusSwitchingProtocols {
			discard(res.Body, w.buffer, body.keep)
		}
	}()
	w.awaitIdle(done)
	r.cpu = cputime.CPU() - began
	r.allocations = allocations() - allocated
	cancel()
	<-done
	r.bytes = body.total + w.delivered.Load() - delivered
	if res.StatusCode != s.status && (s.status != 0 || res.StatusCode >= http.StatusBadRequest) {
		return r, fmt.Errorf("%s %s as %s: %d %.300s", s.method, s.path, s.caller, res.StatusCode, body.String())
	}
	return r, vars.capture(s, res, body.Bytes())
}

// awaitIdle waits until a response has ended or paused, and the node is idle. In real time, it waits only for the end of the response.
func (w *world) awaitIdle(responseEnded <-chan struct{}) {
	if w.realTime {
		<-responseEnded
		return
	}
	select {
	case <-responseEnded:
	case <-time.After(5 * time.Millisecond):
	}
	synctest.Wait()
}

// discard reads r to its end, and passes each part to seen.
func discard(r io.Reader, buffer []byte, seen func([]byte)) {
	for {
		n, err := r.Read(buffer)
		if seen(buffer[:n]); err != nil {
			return
		}
	}
}

var origin = regexp.MustCompile(`^https?://[^/]+`)

// capture sets the variables that a step takes from its response. Of a URL, it keeps the path and the query.
func (v variables) capture(s step, res *http.Response, body []byte) error {
	for _, cookie := range res.Cookies() {
		v["cookie"] = cookie.Name + "=" + cookie.Value
	}
	for variable, field := range s.captures {
		if value := res.Header.Get(field); field == "Location" {
			v[variable] = path.Base(value)
		} else if value != "" {
			v[variable] = value
		} else if m := regexp.MustCompile(`"` + field + `":\[?(?:\{"id":|\{)?"?([^",}]+)`).FindSubmatch(body); m != nil {
			v[variable] = origin.ReplaceAllString(string(m[1]), "")
			_, v[variable+".query"], _ = strings.Cut(v[variable], "?")
		} else {
			return fmt.Errorf("%s %s: the response has no %s: %.300s", s.method, s.path, field, body)
		}
	}
	return nil
}
