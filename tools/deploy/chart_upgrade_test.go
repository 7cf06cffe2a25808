package main

import (
	"regexp"
	"testing"

	"helm.sh/helm/v3/pkg/chart/loader"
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
	want := heading[1]
	if m := chart.Metadata; m.Version != want || m.AppVersion != want {
		t.Errorf("Chart.yaml has version %s and appVersion %s, but the newest release in CHANGELOG.md is %s", m.Version, m.AppVersion, want)
	}
	if _, c := pod(t, objects(t, installs[0].values)); c.Image != "rotunda:"+want {
		t.Errorf("the default image is %s, want rotunda:%s", c.Image, want)
	}
}
