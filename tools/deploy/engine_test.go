//go:build containers

package main

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var guestFolder = flag.String("guest", "", "the output of guest.sh; without it, the test uses this machine's Docker")

// guestAddress is where the guest runs the scripts that it receives.
const guestAddress = "100.64.0.2"

// guestInit connects the guest to the test's network, which has no route to any other.
const guestInit = `export PATH=/usr/sbin:/usr/bin:/opt/in/bin HOME=/root
mkdir -p /dev/pts /dev/shm; mount -t devpts devpts /dev/pts; mount -t tmpfs shm /dev/shm; mount -t cgroup2 cgroup2 /sys/fs/cgroup; mount --make-rshared /
hostname guest; echo '127.0.0.1 localhost guest' >/etc/hosts; rm -f /etc/resolv.conf; echo 'nameserver ` + gateway + `' >/etc/resolv.conf
ip link set lo up; ip link add hub type bridge; ip link set eth0 master hub up; ip addr add ` + guestAddress + `/32 dev hub; ip link set hub up; ip route add default dev hub
sysctl -qp /opt/in/release/deploy/systemd/60-rotunda.conf
socat -t 3600 TCP-LISTEN:22,fork,reuseaddr EXEC:bash,stderr &
while :; do sleep 1d; done
`

// standIns replaces the base images, which the guest cannot pull. The stage for ffmpeg copies the output of the real ffmpeg.sh.
const standIns = `cd "$(mktemp -d)"; mkdir -p bin etc/ssl/certs tmp usr/local/bin
cp /usr/bin/busybox bin/; cp /usr/bin/bash-static bin/sh; cp /etc/ssl/certs/ca-certificates.crt etc/ssl/certs/
for applet in cp mkdir chmod chown sleep; do ln -s busybox bin/$applet; done
tar -c . | docker import - alpine:3.22
cp -r /opt/in/ffmpeg prebuilt; echo '#!/bin/sh' >usr/local/bin/apt-get; printf '#!/bin/sh\ncp -a /prebuilt "$2"\n' >usr/local/bin/sh; chmod +x usr/local/bin/*
tar -c . | docker import - debian:bookworm-slim`

// lab is a private network with an ACME server, a name server, a client, and a host for container engines: this machine or a guest.
type lab struct {
	*network
	visitor  machine
	inputs   string // the files that the engines need, as this process sees them
	in, data string // the same directory, and one for data, as the engines see them
}

// newLab must run as root in its own namespaces. The directories release and previous of its inputs are laid out like unpacked releases.
func newLab(t *testing.T) *lab {
	l := &lab{network: newNetwork(t), inputs: t.TempDir(), in: "/opt/in", data: "/var/lib/lab"}
	guideHosts["fra-0.example.org"], guideHosts[letsEncrypt] = guideHosts["fra-1.example.org"], gateway
	for name, address := range guideHosts {
		l.hosts += address + " " + name + "\n"
	}
	l.environ = append(l.environ, "SSL_CERT_FILE=/etc/roots.crt", "CURL_CA_BUNDLE=/etc/roots.crt")
	serveACME(t, l.folder)
	serveNames(t, gateway+":53")
	l.do("sh", "-euc", `cd "$0"; mkdir -p "$1/release" "$1/previous" "$1/trust"; cp "$2/roots.crt" "$1/trust"
cp -r deploy LICENSE NOTICE bin/rotunda "$1/release"; git -c safe.directory="$PWD" archive 07888e06 deploy LICENSE NOTICE | tar -xC "$1/previous"; cp bin/rotunda-07888e06 "$1/previous/rotunda"
for d in "$1/release" "$1/previous"; do touch "$d/LICENSES.txt"; mv "$d/deploy/container/release.Dockerfile" "$d/deploy/container/Dockerfile"; done`,
		repository, l.inputs, l.folder)
	t.Setenv(isolated, filepath.Join(l.inputs, "release/rotunda"))
	l.visitor = l.start("visitor", "198.51.100.99")
	if *guestFolder == "" {
		l.in, l.data = l.inputs, t.TempDir()
	}
	return l
}

// bootGuest starts the guest with a copy of the inputs. Its disk is discarded when the test ends. The guest is always emulated, because some
// virtual machines offer a KVM on which its kernel does not boot.
//
// QEMU 7.2 corrupts the flags when a SETA instruction causes a page fault. In quic-go's parser, that can end a link with
// FRAME_ENCODING_ERROR. The nodes then reconnect at once.
func (l *lab) bootGuest() {
	l.t.Helper()
	disk := filepath.Join(l.t.TempDir(), "inputs")
	l.do("cp", "-r", filepath.Join(repository, "bin/image"), filepath.Join(l.inputs, "ffmpeg"))
	l.do("sh", "-euc", `printf %s "$2" >"$0/init"; mke2fs -q -t ext4 -d "$0" "$1" 2G; ip tuntap add guest mode tap; ip link set guest master hub up`,
		l.inputs, disk, guestInit)
	var console strings.Builder
	qemu := exec.CommandContext(l.t.Context(), "qemu-system-x86_64", "-accel", "tcg", "-smp", "2", "-m", "4096", "-nographic", "-monitor", "none",
		"-nic", "tap,ifname=guest,script=no,downscript=no,model=virtio-net-pci", "-device", "virtio-rng-pci",
		"-drive", "file=disk,format=raw,if=virtio,cache=unsafe,snapshot=on", "-drive", "file="+disk+",format=raw,if=virtio,cache=unsafe",
		"-kernel", "vmlinuz", "-initrd", "initrd.img", "-append", "root=/dev/vda rw console=ttyS0 quiet mitigations=off net.ifnames=0 init=/init")
	qemu.Dir, qemu.Stdout, qemu.Stderr = *guestFolder, &console, &console
	if err := qemu.Start(); err != nil {
		l.t.Fatal(err)
	}
	t := l.t
	t.Cleanup(func() {
		if _ = qemu.Wait(); t.Failed() { // the test's context has killed it
			t.Logf("the guest's console:\n%s", console.String())
		}
	})
	l.host().await("true", "")
}

// shell runs scripts as root on the engines' host, after a prelude.
type shell struct {
	*lab
	prelude string
}

func (l *lab) host() shell { return shell{l, ""} }

// try runs a script, which stops at the first error, and returns all of its output.
func (s shell) try(script string) (string, error) {
	script = fmt.Sprintf("(set -eo pipefail\n%s\n%s\n) </dev/null", s.prelude, script)
	if *guestFolder == "" {
		out, err := exec.Command("bash", "-c", script).CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	c, err := net.DialTimeout("tcp", guestAddress+":22", 5*time.Second)
	if err != nil {
		return "", err
	}
	defer c.Close()
	_, err = io.WriteString(c, script+"; echo \"@status $?\"; exit\n")
	out, readErr := io.ReadAll(c)
	text, status, _ := strings.Cut(string(out), "@status ")
	if err = errorsOf(err, readErr); err == nil && status != "0\n" {
		err = fmt.Errorf("exit status %q", strings.TrimSpace(status))
	}
	return strings.TrimSpace(text), err
}

func (s shell) run(script string) string {
	s.t.Helper()
	began := time.Now()
	out, err := s.try(script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	s.t.Logf("%.200q took %.0f s:\n%s", script, time.Since(began).Seconds(), out[max(0, len(out)-1500):])
	return out
}

// want runs a script, which may fail, and checks that its output contains a text.
func (s shell) want(script, text string) {
	s.t.Helper()
	if out, err := s.try(script); !strings.Contains(out, text) {
		s.t.Errorf("%s: error = %v, want %q in\n%s", script, err, text, out)
	}
}

// await repeats a script until it succeeds and prints want.
func (s shell) await(script, want string) {
	s.t.Helper()
	poll := time.NewTicker(3 * time.Second)
	defer poll.Stop()
	for deadline := time.Now().Add(4 * time.Minute); ; <-poll.C {
		if out, err := s.try(script); err == nil && out == want {
			return
		} else if time.Now().After(deadline) {
			s.t.Fatalf("%s: error = %v, want %q, got\n%s", script, err, want, out)
		}
	}
}

// dockerHost is a machine with a public address and its own Docker daemon, in a network namespace. It shares nothing with a user's containers.
type dockerHost struct {
	shell
	name string
}

func (l *lab) startEngine(name string) dockerHost {
	l.t.Helper()
	e := dockerHost{shell{l, fmt.Sprintf("export M=%s DOCKER_HOST=unix:///run/%[1]s.sock; mkdir -p %[2]s/%[1]s; cd %[2]s/%[1]s", name, l.data)}, name}
	e.boot()
	l.t.Cleanup(func() { _, _ = e.try(shutDown) }) // the guest may have ended already
	return e
}

const shutDown = `pid=$(cat /run/$M.pid); kill $pid; while test -e /run/$M.pid; do sleep .5; done; ip link del $M; ip netns del $M`

// boot starts Docker. Like Docker's own unit, it restarts a daemon that fails, which happens if containerd is slow to start in a guest.
func (e dockerHost) boot() {
	e.t.Helper()
	e.run(`ip netns add $M; ip link add $M type veth peer name eth0 netns $M; ip link set $M master hub up
for c in 'link set lo up' 'addr add ` + guideHosts[e.name+".example.org"] + `/32 dev eth0' 'link set eth0 up' 'route add default dev eth0'; do ip -n $M $c; done
echo '{}' >daemon.json; nsenter --net=/run/netns/$M setsid -f sh -c 'until "$@"; do sleep 1; done' sh dockerd --config-file daemon.json \
  --data-root $PWD/data --exec-root /run/$M --pidfile /run/$M.pid --host $DOCKER_HOST --dns ` + gateway + ` \
  --exec-opt native.cgroupdriver=cgroupfs >>dockerd.log 2>&1`)
	e.await("docker ps >/dev/null || { tail dockerd.log; false; }", "")
}

// reboot stops Docker as a shutdown does, and starts it again. A guest really reboots in between.
func (e dockerHost) reboot() {
	e.t.Helper()
	if e.run(shutDown); *guestFolder != "" {
		e.run("touch /run/old; sync; setsid -f busybox reboot -f -d 1 >/dev/null 2>&1")
		e.host().await("test ! -e /run/old", "")
	}
	e.boot()
}

// firstEngine starts an engine with the images rotunda and rotunda-previous, which trust the lab's ACME server and send no push notifications.
func (l *lab) firstEngine(name, build string) (e dockerHost) {
	l.t.Helper()
	build = strings.Replace(strings.TrimSpace(build), "-t rotunda", "-q -t rotunda-test-$d", 1)
	build = `for d in release previous; do (cd ` + l.in + `/$d; ` + build + `); done`
	environment := "ROTUNDA_PUSH_NOTIFICATIONS=off"
	if *guestFolder == "" { // only the machine's own engine can pull the base images
		l.host().run(build + "; docker save -o " + l.data + "/images rotunda-test-release rotunda-test-previous; docker rmi rotunda-test-release rotunda-test-previous")
		l.do("mount", "-t", "tmpfs", "tmpfs", "/run") // hides that engine's sockets
		e = l.startEngine(name)
		e.run("docker load -i ../images")
	} else {
		l.bootGuest()
		e = l.startEngine(name)
		e.run(standIns + "\n" + build)
		environment += " GOMAXPROCS=1" // waking an idle thread is slow in a guest, and three nodes that do so need more than its two cores
	}
	e.run(`for d in release previous; do
printf 'FROM rotunda-test-%s\nCOPY roots.crt /etc/ssl/certs/ca-certificates.crt\nENV ` + environment + `\n' $d |
  docker build -q -t rotunda-$d -f - ` + l.in + `/trust
done; docker tag rotunda-release rotunda`)
	return e
}

// requireNamespaces stops a test that would change the machine's own network.
func requireNamespaces(t *testing.T) {
	if all, err := net.Interfaces(); err != nil || os.Getpid() > 10 || all[0].Flags&net.FlagUp != 0 {
		t.Fatal("run this test with `make test-containers` or `make test-pod`")
	}
}
