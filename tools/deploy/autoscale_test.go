package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/chartutil"
	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func repositoryFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(repository, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// wantJoinCommand checks that the binary accepts the arguments and gets as far as parsing the token, before any connection.
func wantJoinCommand(t *testing.T, args []string, tokenFile string) {
	t.Helper()
	root, err := image()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "token"), []byte("incomplete"), 0o600); err != nil {
		t.Fatal(err)
	}
	args = append(slices.Clone(args), "--data", dir)
	for i := range args {
		args[i] = strings.Replace(args[i], tokenFile, filepath.Join(dir, "token"), 1)
	}
	if said := failBinary(t, root, args...); !strings.Contains(said, "malformed join token") {
		t.Errorf("%v: %s", args, said)
	}
}

func TestChartEdgePool(t *testing.T) {
	all := objects(t, installs[len(installs)-1].values)
	pool := all["Deployment/fra-edge"].(*apps.Deployment)
	scaler := all["HorizontalPodAutoscaler/fra-edge"].(*autoscaling.HorizontalPodAutoscaler).Spec
	if scaler.ScaleTargetRef.Name != pool.Name || scaler.MaxReplicas != 7 || pool.Spec.Replicas != nil {
		t.Errorf("autoscaler = %+v, replicas = %v", scaler, pool.Spec.Replicas)
	}
	labels := pool.Spec.Template.Labels
	if maps.Equal(all["StatefulSet/fra"].(*apps.StatefulSet).Spec.Selector.MatchLabels, labels) || !maps.Equal(all["Service/fra-edge"].(*core.Service).Spec.Selector, labels) {
		t.Errorf("the pool's labels %v must be selected by its own service only", labels)
	}
	spec := pool.Spec.Template.Spec
	c := spec.Containers[0]
	for _, v := range spec.Volumes {
		if v.Secret != nil && v.Secret.SecretName != "join" {
			t.Errorf("the pool mounts the Secret %s", v.Secret.SecretName)
		}
	}
	if !slices.Contains(c.Args, "--join=203.0.113.10:7444") || !slices.Contains(c.Args, "--drain-timeout=120s") || *spec.TerminationGracePeriodSeconds != 150 || c.Ports[0].HostPort != 443 {
		t.Errorf("args = %v, grace period = %d s, ports = %v", c.Args, *spec.TerminationGracePeriodSeconds, c.Ports)
	}
	wantJoinCommand(t, c.Args, "/etc/rotunda/join/token")
}

func TestChartEdgePoolTargetLoad(t *testing.T) {
	for percent, want := range map[string]string{"0": "", "5": "50m", "70": "700m", "100": "1"} {
		values := strings.Replace(installs[len(installs)-1].values, "maxReplicas: 7", "targetLoad: "+percent, 1)
		metrics := objects(t, values)["HorizontalPodAutoscaler/fra-edge"].(*autoscaling.HorizontalPodAutoscaler).Spec.Metrics
		if metrics[0].Resource == nil || metrics[0].Resource.Name != core.ResourceCPU {
			t.Errorf("targetLoad %s: the first metric is %+v, want the CPU", percent, metrics[0])
		}
		got := ""
		for _, m := range metrics[1:] {
			if m.Pods == nil || m.Pods.Metric.Name != "rotunda_load_ratio" || m.Pods.Target.Type != autoscaling.AverageValueMetricType {
				t.Fatalf("targetLoad %s: unexpected metric %+v", percent, m)
			}
			got += m.Pods.Target.AverageValue.String()
		}
		if got != want {
			t.Errorf("targetLoad %s: the target is %q, want %q", percent, got, want)
		}
	}
}

// The values in the README install, and so do those of the guide after each of its steps.
func TestChartExamples(t *testing.T) {
	for _, file := range []string{"deploy/helm/rotunda/README.md", "docs/operate/kubernetes.md"} {
		blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(repositoryFile(t, file), -1)
		if len(blocks) == 0 {
			t.Errorf("%s has no example", file)
		}
		for _, block := range blocks {
			values, err := yaml.Marshal(chartutil.CoalesceTables(valuesOf(t, block[1]), valuesOf(t, blocks[0][1])))
			if err != nil {
				t.Fatal(err)
			}
			_, c := pod(t, objects(t, string(values)))
			if _, env := environ(c); env("ROTUNDA_HOST") != "203.0.113.10" || c.Ports[0].HostPort != 443 {
				t.Errorf("%s: the node advertises %s and serves its page on port %d", file, env("ROTUNDA_HOST"), c.Ports[0].HostPort)
			}
		}
	}
}

func TestCloudInit(t *testing.T) {
	text := repositoryFile(t, "deploy/cloud-init/autoscaled-node.yaml")
	var data struct {
		Files    []struct{ Path, Permissions, Content string } `json:"write_files"`
		Commands []string                                      `json:"runcmd"`
	}
	if err := yaml.UnmarshalStrict([]byte(text), &data); err != nil || !strings.HasPrefix(text, "#cloud-config\n") {
		t.Fatalf("not a cloud-config file: %v", err)
	}
	start := regexp.MustCompile(`(?m)^ExecStart=/usr/bin/rotunda (.*)$`).FindStringSubmatch(data.Files[1].Content)
	if start == nil {
		t.Fatal("the unit does not start the packaged binary")
	}
	wantJoinCommand(t, strings.Fields(start[1]), data.Files[0].Path)
}
