package main

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

// The configurations that operators copy must not erase rooms, and with them published replays.
func TestNoExampleErasesRooms(t *testing.T) {
	page, _ := readGuide(t)
	for from, config := range map[string]string{
		"guide": page.take("id: fra-1"), "package": repositoryFile(t, "deploy/systemd/node.yaml"),
		"chart": objects(t, installs[0].values)["ConfigMap/fra"].(*core.ConfigMap).Data["node.yaml"],
	} {
		var c struct{ Rooms, Recording map[string]any }
		if err := yaml.Unmarshal([]byte(config), &c); err != nil {
			t.Fatal(err)
		}
		if c.Rooms["keep"] != nil || c.Rooms["keep_record"] != nil || c.Recording["keep"] != nil {
			t.Errorf("%s: rooms is %v and recording is %v, want no retention period", from, c.Rooms, c.Recording)
		}
	}
}

// A shell creates files that other users can read, unless the command sets its umask.
func TestDocumentedCommandsKeepSecretsPrivate(t *testing.T) {
	redirect := regexp.MustCompile(`(?m)^.*> ?[\w.-]+\.(backup|token)\b.*$`)
	for _, file := range []string{"docs/operate/kubernetes.md", "docs/operate/containers.md", "deploy/helm/rotunda/templates/NOTES.txt", "docs/reference/cli.md"} {
		for _, line := range redirect.FindAllString(repositoryFile(t, file), -1) {
			if !strings.Contains(line, "umask 077") && !strings.Contains(line, "--recipient") {
				t.Errorf("%s: %s", file, line)
			}
		}
	}
}

// The voters' budget must not depend on the release, and each pod must have exactly one budget.
func TestChartBudgets(t *testing.T) {
	for _, s := range installs {
		all := objects(t, s.values)
		pod, matches := all["StatefulSet/fra"].(*apps.StatefulSet).Spec.Template.Labels, 0
		for _, object := range all {
			if b, ok := object.(*policy.PodDisruptionBudget); ok && labels.SelectorFromSet(b.Spec.Selector.MatchLabels).Matches(labels.Set(pod)) {
				matches++
				text, err := yaml.Marshal(b)
				if control := strings.Contains(s.values, "control: true"); err != nil || strings.Contains(string(text), "fra") == control {
					t.Errorf("%s: control is %t, and the budget is\n%s%v", s.name, control, text, err)
				}
			}
		}
		if matches != 1 {
			t.Errorf("%s: %d budgets select the pod, want 1", s.name, matches)
		}
	}
}

// The pod that restores a node has that node's volume, files and environment.
func TestChartRestores(t *testing.T) {
	all := objects(t, "{"+reachableNode+`, regionKeys: true, imagePullSecrets: [{name: a}], restore: {pod: fra-0, args: ["-", --new-log]}}`)
	spec, node := pod(t, all)
	restore := all["Pod/fra-0-restore"].(*core.Pod).Spec
	c := restore.Containers[0]
	got, _ := environ(c)
	if want, _ := environ(node); !slices.Equal(got, want) || !reflect.DeepEqual(c.VolumeMounts, node.VolumeMounts) || c.Image != node.Image {
		t.Errorf("the container is %+v, want the image, environment and mounts of %+v", c, node)
	}
	if restore.Volumes[0].PersistentVolumeClaim.ClaimName != "data-fra-0" || !reflect.DeepEqual(restore.Volumes[1:], spec.Volumes) {
		t.Errorf("the volumes are %+v, want the claim data-fra-0 and %+v", restore.Volumes, spec.Volumes)
	}
	if !slices.Equal(c.Args, []string{"restore", "-", "--new-log"}) || !c.StdinOnce || !reflect.DeepEqual(restore.SecurityContext, spec.SecurityContext) {
		t.Errorf("the pod is %+v", restore)
	}
	if _, err := render(t, "{"+reachableNode+", restore: {pod: iad-0}}"); err == nil || !strings.Contains(err.Error(), "a pod of this release") {
		t.Errorf("another release's pod: error = %v", err)
	}
}
