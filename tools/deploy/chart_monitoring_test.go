package main

import (
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
)

// The rules treat a job as one mesh. The job therefore depends on the namespace (rooms) and the mesh's label, and not on the release or its region.
func TestChartGivesEachMeshItsJob(t *testing.T) {
	for values, want := range map[string]string{
		`monitoring: {serviceMonitor: true}`:                                     "rooms/rotunda",
		`monitoring: {serviceMonitor: true}, config: {gossip: {label: staging}}`: "rooms/staging",
		`monitoring: {serviceMonitor: true}, config: {gossip: {label: "a $1"}}`:  "rooms/a $$1", // Prometheus expands a single $
		`monitoring: {serviceMonitor: true, job: production}`:                    "production",
	} {
		endpoint := objects(t, "{"+reachableNode+", "+values+"}")["ServiceMonitor/fra"].(*monitoring.ServiceMonitor).Spec.Endpoints[0]
		if r := endpoint.RelabelConfigs; len(r) != 1 || r[0].TargetLabel != "job" || *r[0].Replacement != want {
			t.Errorf("%s: the relabelings are %+v, want the job %s", values, r, want)
		}
	}
}
