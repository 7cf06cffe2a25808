//go:build kubernetes || containers

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// controlPlane is etcd, kube-apiserver and kube-controller-manager in the test's own network namespace. The controllers create
// pods and claims, but only TestPod adds a machine that runs them.
type controlPlane struct {
	t   *testing.T
	dir string
}

const kubeconfig = `{apiVersion: v1, kind: Config, current-context: test,
  clusters: [{name: test, cluster: {server: "https://127.0.0.1:26443", certificate-authority: apiserver.crt}}],
  users: [{name: test, user: {token: %s}}],
  contexts: [{name: test, context: {cluster: test, user: test}}]}`

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	k := &controlPlane{t, t.TempDir()}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	token := rand.Text()
	k.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})))
	k.write("tokens.csv", token+",admin,admin,system:masters\n")
	k.write("kubeconfig", fmt.Sprintf(kubeconfig, token))
	k.start("etcd --listen-client-urls=http://127.0.0.1:22379 --advertise-client-urls=http://127.0.0.1:22379 --listen-peer-urls=http://127.0.0.1:22380")
	k.start("kube-apiserver --etcd-servers=http://127.0.0.1:22379 --advertise-address=127.0.0.1 --secure-port=26443 --kubelet-preferred-address-types=InternalIP " +
		"--endpoint-reconciler-type=none --cert-dir=. --token-auth-file=tokens.csv --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 " +
		"--service-account-issuer=test --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key")
	k.await("ok", "kubectl get --raw /readyz")
	k.start("kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --flex-volume-plugin-dir=plugins " +
		"--service-account-private-key-file=accounts.key")
	k.await("serviceaccount/default", "kubectl get serviceaccount default -o name")
	t.Log(k.run("kubectl version && helm version --short"))
	return k
}

func (k *controlPlane) write(name, text string) {
	k.t.Helper()
	if err := os.WriteFile(filepath.Join(k.dir, name), []byte(text), 0o600); err != nil {
		k.t.Fatal(err)
	}
}

// command returns a shell command that cannot see the user's own clusters.
func (k *controlPlane) command(line string) *exec.Cmd {
	c := exec.CommandContext(k.t.Context(), "sh", "-ec", line)
	c.Dir, c.Env = k.dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + k.dir, "KUBECONFIG=" + filepath.Join(k.dir, "kubeconfig")}
	return c
}

// start runs a server until the test ends.
func (k *controlPlane) start(line string) {
	k.t.Helper()
	var output strings.Builder
	c := k.command("exec " + line)
	c.Stdout, c.Stderr = &output, &output
	if err := c.Start(); err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(func() {
		_ = c.Wait() // the test's context has killed it
		if text := output.String(); k.t.Failed() {
			k.t.Logf("%s:\n%s", strings.Fields(line)[0], text[max(0, len(text)-1500):])
		}
	})
}

func (k *controlPlane) try(line string) (string, error) {
	out, err := k.command(line).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (k *controlPlane) run(line string) string {
	k.t.Helper()
	out, err := k.try(line)
	if err != nil {
		k.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// await waits until a command prints want.
func (k *controlPlane) await(want, line string) {
	k.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(250 * time.Millisecond) {
		out, err := k.try(line)
		if err == nil && out == want {
			return
		}
		if time.Now().After(deadline) {
			k.t.Fatalf("%s printed %q, want %q; error = %v", line, out, want, err)
		}
	}
}
