//go:build containers

package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// startKubelet runs containerd and the kubelet in the guest, which reaches the API server under that server's loopback address.
const startKubelet = `mkdir -p /etc/cni/net.d /etc/containerd /srv/volume; cd /etc; ip addr add 203.0.113.10/32 dev hub
echo '{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods", "isDefaultGateway": true, "ipMasq": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "10.244.0.0/24"}}, {"type": "portmap", "capabilities": {"portMappings": true}}]}' >cni/net.d/pods.conflist
printf '%s\n' 'version = 2' '[plugins."io.containerd.grpc.v1.cri"]' 'sandbox_image = "docker.io/library/pause:1"' 'cni.bin_dir = "/usr/lib/cni"' >containerd/config.toml
echo '{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "authorization": {"mode": "AlwaysAllow"},
  "authentication": {"anonymous": {"enabled": true}, "webhook": {"enabled": false}}}' >kubelet.json
setsid -f containerd >/var/log/containerd 2>&1
setsid -f socat TCP-LISTEN:26443,fork,bind=127.0.0.1 TCP:` + gateway + `:26443 >/dev/null 2>&1
until ctr version >/dev/null 2>&1; do sleep 1; done
ctr -n k8s.io images import --no-unpack /var/lib/images
setsid -f kubelet --config kubelet.json --kubeconfig /opt/in/kubeconfig --node-ip 203.0.113.10 >/var/log/kubelet 2>&1`

const localVolume = `{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {capacity: {storage: 8Gi}, accessModes: [ReadWriteOnce],
  local: {path: /srv/volume}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: rotunda, operator: Exists}]}]}}}}`

// TestPod follows docs/operate/kubernetes.md with a kubelet in the guest, and upgrades the pod during a room. Run it with `make test-pod`.
func TestPod(t *testing.T) {
	requireNamespaces(t)
	const url = "https://fra-0.example.org"
	l, k, page := newLab(t), startControlPlane(t), readPage(t, "kubernetes.md")
	k.start("kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0")
	kubelet, err := exec.LookPath("kubelet")
	if err != nil {
		t.Fatal(err)
	}
	k.run(fmt.Sprintf("mkdir %[1]s/bin; cp %[2]s %[1]s/bin; cp kubeconfig apiserver.crt %[1]s; ln -s %[1]s/release/deploy .", l.inputs, kubelet))
	k.write("fra.yaml", regexp.MustCompile(`(?m)^  acme:.*\n`).ReplaceAllString(page("region:"), "")+"\nwebSecret: fra-web\n") // the pod cannot reach an ACME server
	image := "registry.example.org/rotunda:" + mustReadVersion(repository)
	docker := l.firstEngine("iad-1", readPage(t, "containers.md")("docker build"))
	docker.run(fmt.Sprintf(`printf 'FROM alpine:3.22\nENTRYPOINT ["/bin/sleep", "1d"]\n' | docker build -q -t pause:1 -
docker tag rotunda %[1]s; docker tag rotunda %[1]s-next; docker save -o /var/lib/images pause:1 %[1]s %[1]s-next; %s`, image, shutDown))
	l.host().run(startKubelet)
	defer func() {
		if t.Failed() {
			pod, _ := k.try("kubectl describe pod fra-0; kubectl logs --tail 30 fra-0")
			logs, _ := l.host().try("tail -n 30 /var/log/kubelet /var/log/containerd")
			t.Log(pod, logs)
		}
	}()
	k.await("node/guest", "kubectl get nodes -o name")

	k.write("volume.yaml", localVolume)
	k.run("kubectl apply -f volume.yaml; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=web " +
		"-addext subjectAltName=DNS:fra-0.example.org -keyout web.key -out web.crt; kubectl create secret tls fra-web --cert=web.crt --key=web.key")
	l.write(l.visitor, "/etc/roots.crt", k.run("cat web.crt"))
	k.run("PATH=$PATH:" + filepath.Join(l.inputs, "release") + "\n" + page("rotunda certs init"))
	out := k.run(strings.NewReplacer("MACHINE", "guest", "statefulset/fra", "statefulset/fra --timeout 5m").Replace(page("kubectl label node")))
	t.Log(out)
	room := l.speak(url, hostToken(out))
	l.wantTone(url+"/r/"+room, "", 10*time.Second)
	const asGuest = `curl -sS -o /dev/null -w '%{http_code}' $U/v1/rooms --json '{"title": "Mine"}' \
  -H "Authorization: Bearer $(curl -fsS $U/v1/guests --json '{"name": "Stranger"}' | jq -r .token)"`
	if status := l.visitor.mustRun("/", "U="+url+"; "+asGuest); status != "403" {
		t.Errorf("a guest's new room has the status %s, want 403", status)
	}

	began := time.Now()
	k.run("helm upgrade fra deploy/helm/rotunda --values fra.yaml --set image.tag=" + mustReadVersion(repository) + "-next")
	k.run("kubectl rollout status statefulset/fra --timeout 5m")
	if t.Logf("the upgrade took %v", time.Since(began).Round(time.Second)); time.Since(began) > 90*time.Second {
		t.Error("the pod seems to have waited for drainSeconds")
	}
	k.await(image+"-next", "kubectl get pod fra-0 -o jsonpath='{.spec.containers[0].image}'")
	l.wantRoomWorks(url, room, hostToken(out))
}
