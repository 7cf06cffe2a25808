package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// These tests check the queries of the rules and the panels. None may mix the series of two meshes. A mesh is a Prometheus job.

var (
	quoted      = regexp.MustCompile(`"[^"]*"`)
	aggregation = regexp.MustCompile(`\b(sum|min|max|avg|group|stddev|stdvar|count|count_values|bottomk|topk|quantile|limitk|limit_ratio)\s*(\(|by\b|without\b)`)
	labelList   = regexp.MustCompile(`\b(by|on|without|ignoring|group_left|group_right)\s*\(([^)]*)\)`)
	labelless   = regexp.MustCompile(`\b(scalar|vector|absent|absent_over_time)\s*\(`)
	setsJob     = regexp.MustCompile(`,\s*"job",\s*"[^"]*",\s*"[^"]*"[,)]`)
	// operand matches a name with what follows it: the matchers of a series, or the parenthesis of a function.
	operand = regexp.MustCompile(`\b([a-zA-Z_][\w:]*)\s*(\{(?:"[^"]*"|[^}"])*\}|\()?|"[^"]*"|\[[^\]]*\]`)
)

// crossMesh lists the parts of rules that may drop or change the label job.
var crossMesh = []string{
	`(absent(rotunda_build_info) unless on () rotunda:mesh:expected)`, // no mesh is known
	`, "job", "$1", "job", "(.+)-probe"`,                              // assigns a probe to its mesh
}

// mixesMeshes returns the part of a rule's expression that drops or ignores the label job, or "".
func mixesMeshes(expr string) string {
	for _, allowed := range crossMesh {
		expr = strings.ReplaceAll(expr, allowed, "")
	}
	if found := setsJob.FindString(expr); found != "" {
		return found
	}
	expr = quoted.ReplaceAllString(expr, `""`)
	for _, m := range aggregation.FindAllStringSubmatch(expr, -1) {
		if m[2] == "(" {
			return m[0]
		}
	}
	for _, m := range labelList.FindAllStringSubmatch(expr, -1) {
		if hasJob := slices.Contains(strings.Fields(strings.ReplaceAll(m[2], ",", " ")), "job"); hasJob != (m[1] == "by" || m[1] == "on") {
			return m[0]
		}
	}
	return labelless.FindString(expr)
}

// unselected returns the first series in a panel's expression that is not limited to the selected mesh, or "".
func unselected(expr string) string {
	keywords := []string{"and", "or", "unless", "bool", "offset"}
	for _, m := range operand.FindAllStringSubmatch(labelList.ReplaceAllString(expr, ""), -1) {
		selector := `{job="$job"`
		if strings.HasPrefix(m[1], "rotunda_probe_") {
			selector = `{job="${job}-probe"`
		}
		if m[1] != "" && m[2] != "(" && !slices.Contains(keywords, m[1]) && !strings.HasPrefix(m[2], selector) {
			return m[0]
		}
	}
	return ""
}

type rule struct {
	Record, Alert, Expr string
	Annotations         map[string]string
}

func readRules(t *testing.T) (rules []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	b, err := os.ReadFile("../../deploy/prometheus/rules.yml")
	if err == nil {
		err = yaml.Unmarshal(b, &file)
	}
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	if err != nil || len(rules) < 50 {
		t.Fatalf("read %d rules: %v", len(rules), err)
	}
	return rules
}

func TestEveryRuleIsForOneMesh(t *testing.T) {
	for expr, mixes := range map[string]bool{
		`sum by (job, region) (a * on (job, instance) group_left (region) b) unless c`: false,
		`max without (instance) (max_over_time(a{kind="sum("}[1m]))`:                   false,
		`sum(a)`:                        true,
		`topk (3, a)`:                   true,
		`sum by (region) (a)`:           true,
		`sum without (job) (a)`:         true,
		`a unless on () b`:              true,
		`a * on (instance) b`:           true,
		`a / ignoring (job) b`:          true,
		`a > scalar(sum by (job) (b))`:  true,
		`absent(a)`:                     true,
		`label_join(a, "job", "", "b")`: true,
	} {
		if part := mixesMeshes(expr); (part != "") != mixes {
			t.Errorf("mixesMeshes(%s) = %q", expr, part)
		}
	}
	for _, r := range readRules(t) {
		if part := mixesMeshes(r.Expr); part != "" {
			t.Errorf("%s%s mixes meshes at %s; aggregate with by (job, ...), and match with on (job, ...)", r.Record, r.Alert, part)
		}
		for name, text := range r.Annotations {
			if strings.Contains(text, "query") && !strings.Contains(text, "{job=%q") {
				t.Errorf("the %s of %s queries all meshes", name, r.Alert)
			}
		}
	}
}

func TestEveryPanelIsForOneMesh(t *testing.T) {
	for expr, mixes := range map[string]bool{
		`sum by (le) (rate(a{job="$job"}[$__rate_interval])) > bool 0 or rotunda_probe_success{job="${job}-probe"}`: false,
		`a{job="$job"} * on (instance) group_left (node) rotunda:place`:                                             true,
		`sum(rate(process_cpu_seconds_total[5m]))`:                                                                  true,
		`a{job=~".*"}`: true,
	} {
		if series := unselected(expr); (series != "") != mixes {
			t.Errorf("unselected(%s) = %q", expr, series)
		}
	}
	for _, d := range dashboards {
		for _, p := range d.panels {
			for _, s := range p.series {
				if series := unselected(s.expr); series != "" {
					t.Errorf(`%s, %q: %s needs job="$job" as its first matcher`, d.file, p.title, series)
				}
			}
		}
	}
}

func TestEveryRecordedSeriesIsUsed(t *testing.T) {
	rules, users := readRules(t), map[string][]string{}
	use := func(user, text string) {
		for _, name := range regexp.MustCompile(`rotunda:[\w:]+`).FindAllString(text, -1) {
			users[name] = append(users[name], user)
		}
	}
	for _, r := range rules {
		use(r.Record, r.Expr+" "+r.Annotations["summary"])
	}
	for _, d := range dashboards {
		for _, p := range d.panels {
			for _, s := range p.series {
				use(d.file, s.expr)
			}
		}
	}
	for _, r := range rules {
		if r.Record != "" && !slices.ContainsFunc(users[r.Record], func(user string) bool { return user != r.Record }) {
			t.Errorf("no other rule and no panel uses %s", r.Record)
		}
	}
}
