package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	apps "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"
)

func TestChartVersionIsTheNewestRelease(t *testing.T) {
	heading := regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+\S*)`).FindStringSubmatch(repositoryFile(t, "CHANGELOG.md"))
	if heading == nil {
		t.Fatal("CHANGELOG.md lists no release")
	}
	chart, err := loader.LoadDir(chartFolder)
	if err != nil {
		t.Fatal(err)
	}
	want := testRelease.version
	if heading[1] != want {
		t.Errorf("the newest release in CHANGELOG.md is %s, but VERSION is %s", heading[1], want)
	}
	if m := chart.Metadata; m.Version != want || m.AppVersion != want {
		t.Errorf("Chart.yaml has version %s and appVersion %s, but VERSION is %s; run `make reference`", m.Version, m.AppVersion, want)
	}
	if _, c := pod(t, objects(t, installs[0].values)); c.Image != "rotunda:"+want {
		t.Errorf("the default image is %s, want rotunda:%s", c.Image, want)
	}
}

// mockCluster serves the chart's lookups. It maps KIND/NAME to an object in the release's namespace.
type mockCluster map[string]map[string]any

func (c mockCluster) GetClientFor(_, kind string) (dynamic.NamespaceableResourceInterface, bool, error) {
	return mockResource{cluster: c, kind: kind}, true, nil
}

type mockResource struct {
	dynamic.NamespaceableResourceInterface
	cluster         mockCluster
	kind, namespace string
}

func (r mockResource) Namespace(name string) dynamic.ResourceInterface {
	r.namespace = name
	return r
}

func (r mockResource) Get(_ context.Context, name string, _ meta.GetOptions, _ ...string) (*unstructured.Unstructured, error) {
	if object := r.cluster[r.kind+"/"+name]; object != nil && r.namespace == "rooms" {
		return &unstructured.Unstructured{Object: object}, nil
	}
	return nil, apierrors.NewNotFound(schema.GroupResource{Resource: r.kind}, name)
}

const (
	statefulSetFile = "rotunda/templates/statefulset.yaml"
	notesFile       = "rotunda/templates/NOTES.txt"
)

// clusterWith returns a cluster that has the StatefulSet of a release with the given values.
func clusterWith(t *testing.T, values string) mockCluster {
	t.Helper()
	files, err := renderRelease(t, values, false)
	if err != nil {
		t.Fatal(err)
	}
	return mockCluster{"StatefulSet/fra": valuesOf(t, files[statefulSetFile])}
}

// upgrade renders the chart as helm upgrade does in this cluster.
func (c mockCluster) upgrade(t *testing.T, values string) (map[string]string, error) {
	t.Helper()
	chart, err := loader.LoadDir(chartFolder)
	if err != nil {
		t.Fatal(err)
	}
	options := chartutil.ReleaseOptions{Name: "fra", Namespace: "rooms", IsUpgrade: true}
	all, err := chartutil.ToRenderValues(chart, valuesOf(t, values), options, chartutil.DefaultCapabilities)
	if err != nil {
		return nil, err
	}
	return engine.RenderWithClientProvider(chart, all, c)
}

func TestChartReplicasNeedStableAddresses(t *testing.T) {
	const cause = "can move each of several replicas to another machine"
	for addresses, unstable := range map[string]bool{
		"host: $(POD_NAME).example.org, behindProxy: true":                        true,
		"host: $(POD_NAME).example.org, behindProxy: true, nodeSelector: {a: b}":  true,
		"useMachineAddress: true, webSecret: web, hostPorts: {http: 443}":         true,
		"useMachineAddress: true, behindProxy: true, control: true":               true,
		"useMachineAddress: true, behindProxy: true":                              false,
		"host: $(POD_NAME).example.org, behindProxy: true, stableAddresses: true": false,
	} {
		values := func(replicas int) string {
			return fmt.Sprintf(`{region: eu-central, keysSecret: keys, url: "https://$(POD_NAME).example.org", replicas: %d, %s}`, replicas, addresses)
		}
		_, installErr := render(t, values(3))
		_, growErr := clusterWith(t, values(1)).upgrade(t, values(3))
		for step, err := range map[string]error{"install": installErr, "upgrade from one replica": growErr} {
			if (err != nil) != unstable || err != nil && !strings.Contains(err.Error(), cause) {
				t.Errorf("%s: %s: error = %v, want a refusal: %v", addresses, step, err, unstable)
			}
		}
		files, err := clusterWith(t, values(2)).upgrade(t, values(3))
		if err != nil || strings.Contains(files[notesFile], cause) != unstable {
			t.Errorf("%s: upgrade from two replicas: error = %v, want a warning: %v, in\n%s", addresses, err, unstable, files[notesFile])
		}
	}
	for selector, want := range map[string]bool{"{}": true, "{rotunda: fra-0}": false} {
		files, err := render(t, "{"+reachableNode+", nodeSelector: "+selector+"}")
		if err != nil || strings.Contains(files[notesFile], "nodeSelector is not set") != want {
			t.Errorf("one replica with the nodeSelector %s: error = %v, want a warning: %v, in\n%s", selector, err, want, files[notesFile])
		}
	}
}

func TestChartKeepsTheClaimTemplate(t *testing.T) {
	values := func(persistence string) string {
		return `{region: eu-central, keysSecret: keys, replicas: 3, persistence: {` + persistence + `}}`
	}
	cluster := clusterWith(t, values("size: 8Gi"))
	for name, size := range map[string]string{"data-fra-0": "8Gi", "data-fra-1": "20Gi"} { // data-fra-2 does not exist yet
		cluster["PersistentVolumeClaim/"+name] = valuesOf(t, `spec: {resources: {requests: {storage: `+size+`}}}`)
	}
	for size, want := range map[string]string{
		"4Gi": "", "8Gi": "", "8192Mi": "", "8.5G": "",
		"9G": "data-fra-0 data-fra-2", "20Gi": "data-fra-0 data-fra-2", "0.5Ti": "data-fra-0 data-fra-1 data-fra-2",
	} {
		files, err := cluster.upgrade(t, values("size: "+size))
		if err != nil {
			t.Fatalf("%s: %v", size, err)
		}
		var set apps.StatefulSet
		if err := yaml.UnmarshalStrict([]byte(files[statefulSetFile]), &set); err != nil {
			t.Fatal(err)
		}
		if got := set.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests.Storage().String(); got != "8Gi" {
			t.Errorf("%s: the immutable claim template changed to %s", size, got)
		}
		if want != "" {
			want = fmt.Sprintf(`patch pvc %s -p '{"spec":{"resources":{"requests":{"storage":%q}}}}'`, want, size)
		}
		if got := regexp.MustCompile(`patch pvc .*`).FindString(files[notesFile]); got != want {
			t.Errorf("%s: the notes say %q, want %q", size, got, want)
		}
	}
	if _, err := cluster.upgrade(t, values("storageClass: fast")); err == nil || !strings.Contains(err.Error(), `storageClass must remain ""`) {
		t.Errorf("a new storage class: error = %v", err)
	}
	files, err := clusterWith(t, values("size: 20Gi, storageClass: fast")).upgrade(t, values("size: 20Gi, storageClass: fast"))
	if err != nil || !strings.Contains(files[statefulSetFile], "storage: 20Gi") {
		t.Errorf("unchanged values: error = %v\n%s", err, files[statefulSetFile])
	}
}
