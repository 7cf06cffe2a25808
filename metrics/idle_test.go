package metrics

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// idleSeries returns the series of an idle node that has links to this many regions.
func idleSeries(t *testing.T, regions int) []string {
	t.Helper()
	s, view := New("test", "none"), View{}
	s.SetPlace("fra-1", "r0")
	for i := range regions {
		region := fmt.Sprint("r", i)
		s.Members(region, "alive").Set(1)
		s.LinkRTT(region).Set(1)
		s.PeerBytes(region).Inc()
		view.Regions = append(view.Regions, RegionView{Region: region})
	}
	s.SetView(view)
	s.SetDependencies(sampleDependencies())
	return regexp.MustCompile(`(?m)^[a-z]\S+`).FindAllString(scrape(t, s), -1)
}

func TestIdleNodeHasFewSeries(t *testing.T) {
	const perRegion = 5
	one, six := len(idleSeries(t, 1)), len(idleSeries(t, 6))
	if six >= 500 || six-one != 5*perRegion {
		t.Errorf("got %d series with one region and %d with six; want fewer than 500, and %d for each region", one, six, perRegion)
	}
}

// Every family exists on an idle node, as does every label value that a rule or a dashboard selects.
func TestIdleNodeHasTheSeriesThatAreRead(t *testing.T) {
	idle := idleSeries(t, 1)
	conditional := regexp.MustCompile(`^rotunda_(peer_missing|peer_unreachable|cascade_link_impaired|probe_)`)
	require := func(name, label string) {
		family := regexp.MustCompile(`^` + name + `(_count)?(\{|$)`)
		if !conditional.MatchString(name) && !slices.ContainsFunc(idle, func(s string) bool { return family.MatchString(s) && strings.Contains(s, label) }) {
			t.Errorf("an idle node lacks %s{%s}", name, label)
		}
	}
	_, signatures := reference(t)
	for _, signature := range signatures {
		name, _, _ := strings.Cut(signature, "{")
		require(name, "")
	}
	files, _ := filepath.Glob("../deploy/grafana/*.json") // the pattern is valid
	selected := 0
	for _, file := range append(files, "../deploy/prometheus/rules.yml") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, selector := range regexp.MustCompile(`(rotunda_\w+)\{(.*?)\}`).FindAllStringSubmatch(strings.ReplaceAll(string(text), `\"`, `"`), -1) {
			for _, matcher := range regexp.MustCompile(`(\w+)=~?"([^"$]+)"`).FindAllStringSubmatch(selector[2], -1) {
				for value := range strings.SplitSeq(matcher[2], "|") {
					require(selector[1], fmt.Sprintf("%s=%q", matcher[1], value))
					selected++
				}
			}
		}
	}
	if selected < 20 {
		t.Errorf("found %d selected label values, want at least 20", selected)
	}
}

func TestJoinTotalsCountAsTheRuleDoes(t *testing.T) {
	s := Discard()
	for _, result := range joinResults {
		s.Joins.With(result).Add(10)
	}
	s.SilentJoins.Inc()
	if attempted, failed := s.JoinTotals(); attempted != 30 || failed != 21 || !strings.Contains(scrape(t, s), `rotunda_joins_total{result="busy"} 10`) {
		t.Errorf("got %d failures in %d joins, want 21 in 30, and the counters to match", failed, attempted)
	}
}
