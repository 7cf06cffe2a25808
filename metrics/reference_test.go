package metrics

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rotunda/internal/dependency"
)

const referenceFile = "../docs/reference/metrics.md"

var update = flag.Bool("update", false, "write "+referenceFile)

const referenceIntro = `# Metrics

<!-- Generated from metrics/series.go by "make reference". Do not edit. -->

Each node serves Prometheus metrics at /metrics on its admin address, together with the standard Go and process metrics.
Released metrics keep their names and labels. Values use base units, such as seconds and bytes.

No label identifies a room, a user or an address, and other nodes are named only while they have failed, so the number of series is bounded. A value outside a label's fixed set
is counted as "other". Some series [appear at first use](../operate/monitoring.md#number-of-series).

| Metric | Type | Description | Label values |
|---|---|---|---|
`

// openLabels are the labels whose values depend on the deployment.
var openLabels = []string{"region", "peer", "peer_region", "version", "revision"}

// reference returns the reference page and the signature of each metric on it, such as rotunda_members{region,state}.
func reference(t *testing.T) (page string, signatures []string) {
	t.Helper()
	s := New("test", "none")
	s.Members("eu-west", "alive").Set(1) // metrics with a region label appear on first use
	s.LinkRTT("eu-west").Set(.08)
	s.PeerBytes("eu-west").Inc()
	s.SetPlace("fra-1", "eu-west")
	s.SetDependencies(sampleDependencies())
	s.SetView(sampleView)
	useSparseFamilies(s)
	families, err := s.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	b.WriteString(referenceIntro)
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "rotunda_") {
			continue
		}
		values := map[string][]string{}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				values[l.GetName()] = append(values[l.GetName()], l.GetValue())
			}
		}
		signature, labels := f.GetName(), slices.Sorted(maps.Keys(values))
		if len(labels) > 0 {
			signature += "{" + strings.Join(labels, ",") + "}"
		}
		var lists []string
		for _, label := range labels {
			if !slices.Contains(openLabels, label) {
				slices.Sort(values[label])
				fixed := slices.DeleteFunc(slices.Compact(values[label]), func(v string) bool { return v == "other" })
				lists = append(lists, fmt.Sprintf("`%s`: %s", label, strings.Join(fixed, ", ")))
			}
		}
		signatures = append(signatures, signature)
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", signature, strings.ToLower(f.GetType().String()), f.GetHelp(), strings.Join(lists, "; "))
	}
	return b.String(), signatures
}

// The reference page matches the registry. Users' dashboards depend on the metrics that the page lists, so -update
// refuses to remove one or to change its labels. To do that deliberately, delete its row by hand first.
func TestReference(t *testing.T) {
	want, exported := reference(t)
	page, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	released := regexp.MustCompile("(?m)^\\| `(rotunda_[^`]+)`").FindAllStringSubmatch(string(page), -1)
	if len(released) < 30 {
		t.Errorf("%s lists only %d metrics", referenceFile, len(released))
	}
	for _, row := range released {
		if !slices.Contains(exported, row[1]) {
			t.Errorf("the released metric %s was removed or has different labels", row[1])
		}
	}
	if t.Failed() {
		return
	}
	if *update {
		if err := os.WriteFile(referenceFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(referenceFile)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("%s is stale; run make reference (-want +got):\n%s", referenceFile, diff)
	}
}

// useSparseFamilies creates the series that appear at first use, so that the reference lists their label values.
func useSparseFamilies(s *Set) {
	useAll(s.WebhookTries, s.Push.Tries, s.SocketsClosed, s.SocketFrames, s.CaptionLines, s.Recognizer.Lines)
	useAll(s.members.with("eu-west"))
	useAll(s.Turns)
	useAll(slices.Collect(maps.Values(s.commandTime))...)
}

func useAll[T any](families ...*vec[T]) {
	for _, v := range families {
		for value := range v.known {
			v.With(value)
		}
	}
}

func sampleDependencies() *dependency.Board {
	b := new(dependency.Board)
	b.Record(dependency.Bucket, "", nil)
	b.Record(dependency.Bucket, "", io.EOF)
	return b
}
