//go:build kubernetes

package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var previousCommit = flag.String("previous", "", "commit of the previous release")

// expandableVolume is a storage class that allows expansion, with one volume.
const expandableVolume = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: expandable}
provisioner: example.org/none
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {storageClassName: expandable, capacity: {storage: 8Gi}, accessModes: [ReadWriteOnce], csi: {driver: none.example.org, volumeHandle: disk}}
`

// TestKubernetes runs helm against a real API server. Run it with `make test-kubernetes`.
func TestKubernetes(t *testing.T) {
	root, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	k := startControlPlane(t)
	k.run(fmt.Sprintf("ln -s '%[1]s/deploy/helm/rotunda' chart && git -C '%[1]s' archive %s deploy | tar -x && ln -s deploy/helm/rotunda previous",
		root, *previousCommit))
	for name, step := range map[string]func(*controlPlane){
		"install": checkInstalls, "volumes": checkVolumes, "replicas": checkReplicas, "edge pool": checkEdgePool, "voters": checkVoters,
	} {
		t.Run(name, func(t *testing.T) { step(&controlPlane{t, k.dir}) })
	}
}

// checkInstalls installs and upgrades every set of values, and waits until the API server has admitted a pod.
func checkInstalls(k *controlPlane) {
	for i, s := range installs {
		release := fmt.Sprint("install", i)
		k.write("install.yaml", s.values)
		// The cluster has neither the prometheus-operator CRDs nor priority classes.
		const values = " ./chart -f install.yaml --set monitoring.serviceMonitor=false,monitoring.rules=false,priorityClassName="
		k.run("helm install " + release + values)
		k.await("rotunda", "kubectl get pod "+release+"-0 -o jsonpath='{.metadata.labels.app\\.kubernetes\\.io/name}'")
		k.run("helm upgrade " + release + values + " --set drainSeconds=45")
		k.await("75", "kubectl get statefulset "+release+" -o jsonpath='{.spec.template.spec.terminationGracePeriodSeconds}'")
		k.run("helm uninstall " + release)
	}
}

// wantRefusal checks that helm upgrade fails before it creates a revision.
func wantRefusal(k *controlPlane, release, args, message string) {
	k.t.Helper()
	before := k.run("helm history " + release)
	if out, err := k.try("helm upgrade " + release + " ./chart " + args); err == nil || !strings.Contains(out, message) {
		k.t.Errorf("%s: error = %v, want %q in\n%s", args, err, message, out)
	}
	if after := k.run("helm history " + release); after != before {
		k.t.Errorf("%s: the upgrade had begun when it failed:\n%s", args, after)
	}
}

func checkVolumes(k *controlPlane) {
	k.write("volume.yaml", expandableVolume)
	k.write("fra.yaml", "{"+reachableNode+", persistence: {storageClass: expandable}}")
	k.run("kubectl apply -f volume.yaml && helm install fra ./previous -f fra.yaml")
	const claim = "kubectl get pvc data-fra-0 -o jsonpath='{.status.phase} {.spec.resources.requests.storage}'"
	k.await("Bound 8Gi", claim)
	k.run("helm upgrade fra ./chart --reuse-values")

	const larger = "helm upgrade fra ./chart -f fra.yaml --set persistence.size=20Gi,config.recording.space=17"
	patch := regexp.MustCompile(`kubectl .* patch pvc .*`)
	k.run(patch.FindString(k.run(larger)))
	k.await("Bound 20Gi", claim)
	k.run("kubectl get configmap fra -o yaml | grep 'space: 17'")
	if notes := k.run(larger); patch.MatchString(notes) {
		k.t.Errorf("the volume has been expanded, but the notes say:\n%s", notes)
	}
	k.run("helm rollback fra 2")
	wantRefusal(k, "fra", "-f fra.yaml --set persistence.storageClass=fast", `storageClass must remain "expandable"`)

	// These are the documented steps for helm template, which cannot look up the installed size.
	k.run("kubectl delete statefulset fra --cascade=orphan && helm template fra ./chart -f fra.yaml --set persistence.size=30Gi | kubectl apply -f -")
	k.await("30Gi", "kubectl get statefulset fra -o jsonpath='{.spec.volumeClaimTemplates[0].spec.resources.requests.storage}'")
}

func checkReplicas(k *controlPlane) {
	const cause = "can move each of several replicas to another machine"
	k.write("iad.yaml", `{region: us-east, keysSecret: keys, host: $(POD_NAME).example.org, url: "https://$(POD_NAME).example.org", behindProxy: true}`)
	k.run("helm install iad ./chart -f iad.yaml")
	wantRefusal(k, "iad", "-f iad.yaml --set replicas=3", cause)
	k.run("helm upgrade iad ./chart -f iad.yaml --set replicas=3,stableAddresses=true")

	// The previous release's chart may or may not know stableAddresses, so kubectl adds the replicas.
	k.run("helm install sin ./previous -f iad.yaml && kubectl scale statefulset sin --replicas=3")
	if notes := k.run("helm upgrade sin ./chart -f iad.yaml --set replicas=3"); !strings.Contains(notes, cause) {
		k.t.Errorf("the upgrade of a release with three replicas prints no warning:\n%s", notes)
	}
}

func checkEdgePool(k *controlPlane) {
	k.write("pool.yaml", installs[len(installs)-1].values)
	k.run("helm install ams ./chart -f pool.yaml --set edgePool.targetLoad=70")
	const target = "kubectl get hpa ams-edge -o jsonpath='{.spec.metrics[1].pods.metric.name} {.spec.metrics[1].pods.target.averageValue}'"
	k.await("rotunda_load_ratio 700m", target)
	k.await("Pending", "kubectl get pods -l app.kubernetes.io/instance=ams-edge -o jsonpath='{.items[*].status.phase}'")
	k.run("helm upgrade ams ./chart -f pool.yaml --set edgePool.targetLoad=100")
	k.await("rotunda_load_ratio 1", target)
}

// checkVoters installs one release for each voter, and evicts their pods as a cluster upgrade does. It then restores one as the guide says.
func checkVoters(k *controlPlane) {
	k.write("voter.yaml", "{"+reachableNode+", control: true, config: {gossip: {label: voters}}}")
	k.run("helm install one ./previous -f voter.yaml && helm upgrade one ./chart -f voter.yaml && kubectl delete pod one-0 --ignore-not-found")
	k.run("for r in two three spare; do helm install $r ./chart -f voter.yaml; done; helm uninstall spare")
	k.await("one-0 three-0 two-0", "kubectl get pods -l 'rotunda/voters-of,app.kubernetes.io/instance in (one,two,three,spare)' -o jsonpath='{.items[*].metadata.name}'")
	const running = `{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}` // no kubelet reports it
	k.run("for r in one two three; do kubectl patch pod $r-0 --subresource=status -p '" + running + "'; done")
	budget := "kubectl get pdb rotunda-voters-$(printf voters | sha256sum | cut -c1-8) -o jsonpath='{.status.currentHealthy} {.status.disruptionsAllowed}'"
	k.await("3 1", budget)
	evict := func(pod string) (string, error) {
		return k.try(fmt.Sprintf(`echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}' |
kubectl create --raw /api/v1/namespaces/default/pods/%[1]s/eviction -f -`, pod))
	}
	if out, err := evict("one-0"); err != nil {
		k.t.Errorf("the first eviction: %v\n%s", err, out)
	}
	k.await("Pending", "kubectl get pod one-0 -o jsonpath='{.status.phase}'")
	k.await("2 0", budget)
	if out, err := evict("two-0"); err == nil || !strings.Contains(out, "disruption budget") {
		k.t.Errorf("the second eviction: error = %v, want a refusal\n%s", err, out)
	}

	_, guide, _ := strings.Cut(repositoryFile(k.t, "docs/operate/kubernetes.md"), "## Restore a pod")
	steps := strings.Split(strings.NewReplacer("fra.yaml", "voter.yaml", "deploy/helm/rotunda", "./chart", "fra", "two").Replace(codeBlock.FindStringSubmatch(guide)[2]), "\n")
	k.run(steps[0] + "\n" + steps[1])
	k.await("data-two-0", "kubectl get pod two-0-restore -o jsonpath='{.spec.volumes[0].persistentVolumeClaim.claimName}'")
	k.run(steps[3]) // the third command waits for a kubelet
	k.await("Pending", "kubectl get pod two-0 -o jsonpath='{.status.phase}'")
}
