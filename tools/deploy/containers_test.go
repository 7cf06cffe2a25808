//go:build containers

package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/cmplx"
	"regexp"
	"strings"
	"testing"
	"time"
)

// manualPage returns the code block of a page that begins with a text.
type manualPage func(begin string) string

func readPage(t *testing.T, name string) manualPage {
	blocks := codeBlock.FindAllStringSubmatch(repositoryFile(t, "docs/operate/"+name), -1)
	return func(begin string) string {
		for _, b := range blocks {
			if strings.HasPrefix(b[2], begin) {
				return strings.TrimSpace(b[2])
			}
		}
		panic(name + " has no code block that begins with " + begin)
	}
}

// containerTest follows docs/operate/containers.md on the machine fra-1.
type containerTest struct {
	dockerHost
	page manualPage
}

const (
	fraURL, iadURL = "https://fra-1.example.org", "https://iad-1.example.org"
	isReady        = "docker exec rotunda rotunda health --ready"
	// describeEngine prints the busiest processes, the containers and their last log lines.
	describeEngine = `top -bn2 | awk '/^top/ { runs++; n = 0 } runs == 2 && n++ < 15'
docker ps -a; for c in $(docker ps -aq); do docker logs --tail 40 $c; done`
)

// TestContainers runs the manual's commands against a real Docker engine. Run it with `make test-containers`.
func TestContainers(t *testing.T) {
	requireNamespaces(t)
	page := readPage(t, "containers.md")
	c := containerTest{newLab(t).firstEngine("fra-1", page("docker build")), page}
	for _, step := range []struct {
		name string
		run  func(containerTest)
	}{{"one", checkOneContainer}, {"upgrade", checkUpgrade}, {"variants", checkVariants}, {"mesh", checkMesh}, {"compose", checkCompose}} {
		t.Run(step.name, func(sub *testing.T) {
			c.t = sub
			defer func() {
				if sub.Failed() {
					logs, _ := c.try(describeEngine)
					sub.Log(logs)
				}
				c.run("docker ps -aq | xargs -r docker rm -fv; docker volume ls -q | xargs -r docker volume rm")
			}()
			step.run(c)
		})
		c.t = t
	}
}

// startNode runs a docker run command, and waits until the node is ready.
func (e dockerHost) startNode(command string) {
	e.t.Helper()
	e.run(command)
	e.await(isReady, "good")
}

// hostToken returns the token in the link for hosting that a command has printed.
func hostToken(links string) string {
	return regexp.MustCompile(`/#token=(\S+)`).FindStringSubmatch(links)[1]
}

// speak opens a room in which the visitor plays a tone until the test ends. It returns the room's ID when the tone has begun,
// which must be within 5 s.
func (l *lab) speak(url, token string) string {
	l.t.Helper()
	link := l.visitor.startCommand("/", "rotunda speak "+url+" --pin --keep --tone 440 --token "+token)
	room := regexp.MustCompile(`/r/(\w+)`).FindStringSubmatch(link)[1]
	// The link appears before the speaker has connected. Until then, the PCM has only the bytes of silence.
	l.visitor.mustRun("/", "rotunda listen "+url+"/r/"+room+" --pin --pcm 8000 --duration 5s | tr -d '\\000\\377' | head -c 8000 | wc -c | grep -qx 8000")
	return room
}

// wantTone checks that a listener hears the tone for nine tenths of a time. An emulated node stalls too often for more.
func (l *lab) wantTone(link, flags string, length time.Duration) {
	l.t.Helper()
	const rate, block = 8000, 160
	var summary strings.Builder
	listen := l.visitor.command("/", fmt.Sprintf("rotunda listen %s %s --pcm %d --duration %v", link, flags, rate, length))
	listen.Stderr = &summary
	pcm, err := listen.Output()
	var heard time.Duration
	bySecond := make([]time.Duration, len(pcm)/(2*rate)+1)
	for at := 0; 2*(at+block) <= len(pcm); at += block {
		var sum complex128
		for i := range block {
			sum += cmplx.Rect(float64(int16(binary.LittleEndian.Uint16(pcm[2*(at+i):]))), 2*math.Pi*440*float64(i)/rate)
		}
		if cmplx.Abs(sum) > 250*block {
			heard += time.Second * block / rate
			bySecond[at/rate] += time.Second * block / rate
		}
	}
	if l.t.Logf("%s: heard the tone for %v of %v; in each second: %v\n%s", link, heard, length, bySecond, &summary); err != nil || heard < length*9/10 {
		l.t.Errorf("%s: too little audio; error = %v", link, err)
	}
}

// wantRoomWorks checks that a restarted node still has a room and accepts its host's token.
func (l *lab) wantRoomWorks(url, room, token string) {
	l.t.Helper()
	l.visitor.mustRun("/", fmt.Sprintf("curl -fsS %s/v1/rooms/%s -H 'Authorization: Bearer %s'", url, room, token))
	l.wantTone(url+"/r/"+l.speak(url, token), "", 10*time.Second)
}

func checkOneContainer(c containerTest) {
	c.startNode(c.page("docker run -d"))
	c.want("docker logs rotunda", "rotunda console")
	c.run("! docker logs rotunda 2>&1 | grep '#token='")
	token := hostToken(c.run(c.page("docker exec rotunda rotunda health")))
	c.await("docker inspect -f '{{.State.Health.Status}}' rotunda", "healthy")
	c.want(`cd /proc/$(docker inspect -f '{{.State.Pid}}' rotunda)/root; echo $(stat -c %u:%a . usr/bin/rotunda etc/ssl/certs/* tmp var/lib/rotunda)`,
		"0:755 0:755 0:644 0:1777 65532:700")
	for command, want := range map[string]string{
		"node --check": "good: node fra-1", "members": "eu-central", "token --sub ada": "ey", "backup fra-1.backup": "docker cp CONTAINER:/var/lib/rotunda/fra-1.backup",
		"backup /fra-1.backup": "only to its volume", "config edit": "no editor", "restore - --service": "leave it out",
	} {
		c.want("docker exec rotunda rotunda "+command, want)
	}
	c.run(`echo '<svg xmlns="http://www.w3.org/2000/svg"/>' | docker exec -i rotunda rotunda config set branding.logo=/dev/stdin`)
	room := c.speak(fraURL, token)
	c.wantTone(fraURL+"/r/"+room, "", 10*time.Second)

	c.want("docker stop rotunda >/dev/null; docker inspect -f 'status {{.State.ExitCode}}' rotunda", "status 0") // 137 after the timeout
	c.startNode("docker start rotunda")
	c.reboot()
	c.await(isReady, "good")
	c.wantRoomWorks(fraURL, room, token)

	c.run(c.page("(umask"))
	c.want("docker run --rm -i -v rotunda:/var/lib/rotunda rotunda restore - <fra-1.backup", "stop it or its container first")
	c.run("docker rm -f rotunda; docker volume rm rotunda")
	c.want(c.page("docker run --rm -i"), "Start the node's container")
	c.startNode(c.page("docker run -d"))
	c.wantRoomWorks(fraURL, room, token)
}

func checkUpgrade(c containerTest) {
	c.startNode("docker run -d --name rotunda --restart on-failure --stop-timeout 45 -v rotunda:/var/lib/rotunda -p 443:443 -p 8081:8081 -p 8081:8081/udp " +
		"-e ROTUNDA_DOMAIN=fra-1.example.org -e ROTUNDA_REGION=eu-central rotunda-previous")
	token := hostToken(c.run("docker exec rotunda rotunda console"))
	room := c.speak(fraURL, token)
	c.run(c.page("docker stop"))
	c.startNode(c.page("docker run -d"))
	c.wantRoomWorks(fraURL, room, token)
}

func checkVariants(c containerTest) {
	command := strings.NewReplacer("-v rotunda:", "-v $PWD/srv:", "-p 443:443 -p 8081:8081 -p 8081:8081/udp", "--network host").Replace(c.page("docker run -d"))
	once := strings.Replace(command, "-d --name rotunda --restart unless-stopped", "--rm", 1)
	c.want(once, "chown -R 65532:65532")
	c.run("install -d -o 65532 -g 65532 -m 0700 srv")
	c.want(once, "ip_unprivileged_port_start=443")
	c.run("nsenter --net=/run/netns/$M sysctl net.ipv4.ip_unprivileged_port_start=443")
	c.startNode(command)
	c.wantTone(fraURL+"/r/"+c.speak(fraURL, hostToken(c.run("docker exec rotunda rotunda console"))), "", 10*time.Second)
}

func checkMesh(c containerTest) {
	iad := c.startEngine("iad-1")
	defer func() {
		if logs, _ := iad.try("docker logs --tail 40 rotunda"); c.t.Failed() {
			c.t.Log(logs)
		}
		iad.run("docker rm -f rotunda")
	}()
	iad.run("docker --host unix:///run/fra-1.sock save rotunda | docker load")
	c.startNode(c.page("docker run -d"))
	c.run(c.page("docker stop"))
	command := strings.Replace(c.page("docker run -d"), "-p 443", c.page("-p 7443")+" -p 443", 1)
	if *guestFolder != "" { // each health check starts the emulated binary, which stalls both nodes for seconds; checkOneContainer tests it
		command = strings.Replace(command, "docker run -d", "docker run -d --no-healthcheck", 1)
	}
	c.startNode(command)
	invitation := regexp.MustCompile(`--join (\S+)`).FindStringSubmatch(c.run(c.page("docker exec rotunda rotunda invite")))[1]
	command, _, _ = strings.Cut(command, "-e ROTUNDA_DOMAIN")
	iad.startNode(command + strings.Replace(c.page("-e ROTUNDA_DOMAIN"), "TOKEN", invitation, 1) + " rotunda")
	c.await("docker exec rotunda rotunda members | grep -c alive", "2")
	room := c.speak(fraURL, hostToken(c.run("docker exec rotunda rotunda console")))
	c.wantTone(iadURL+"/r/"+room, "--pin", 10*time.Second)

	// Polling with docker exec would start the binary again and again, which stalls the nodes of a guest.
	countSessions := "grep -c 'media session opened' " + iad.run("docker inspect -f '{{.LogPath}}' rotunda")
	earlier := iad.run(countSessions)
	stopped := make(chan error)
	go func() { // the drain moves the listener to fra-1
		_, err := iad.try(`until test "$(` + countSessions + `)" -gt ` + earlier + `; do sleep 1; done; docker stop rotunda
test "$(docker inspect -f '{{.State.ExitCode}}' rotunda)" = 0; docker logs rotunda 2>&1 | grep '"msg":"empty"'`)
		stopped <- err
	}()
	c.wantTone(iadURL+"/r/"+room, "", 40*time.Second)
	if err := <-stopped; err != nil {
		c.t.Errorf("docker stop has not drained the node: %v", err)
	}
	iad.startNode("docker start rotunda")
	c.wantTone(iadURL+"/r/"+room, "--pin", 10*time.Second)
}

// checkCompose leaves out Prometheus and Grafana, whose images it cannot pull, and the build, which firstEngine has run.
func checkCompose(c containerTest) {
	address := guideHosts["fra-1.example.org"]
	c.prelude += "; cd " + c.in + "/release/deploy/compose; export ADVERTISE_IP=" + address
	if *guestFolder != "" { // starting the emulated binary for three health checks every 10 s takes most of the guest's CPU time
		c.run("echo 'services: {us-east: &n {healthcheck: {disable: true}}, eu-west: *n, ap-south: *n}' >compose.override.yaml")
	}
	c.run(strings.TrimPrefix(c.page("docker compose build"), "docker compose build && ") + " " + strings.Join(regions, " "))
	for _, region := range regions {
		c.await("docker compose exec -T "+region+" rotunda health --ready", "good")
	}
	c.want("docker compose exec -T us-east rotunda backup - | docker compose exec -T eu-west rotunda restore - --check", "The backup is intact")
	if out := c.run("unset ADVERTISE_IP; docker compose config -q"); out != "" {
		c.t.Errorf("Compose warns: %s", out)
	}
	token := hostToken(c.run("docker compose exec -T us-east rotunda console"))
	guest := *guestFolder != "" // three nodes that carry audio need more than its two cores, so one is stopped for each listener
	if guest {
		c.run("docker compose stop ap-south")
	}
	room := c.speak("http://"+address+":8080", token)
	c.wantTone("http://"+address+":8180/r/"+room, "--pin", 10*time.Second)
	if guest {
		c.run("docker compose start ap-south")
		c.await("docker compose exec -T ap-south rotunda health --ready", "good")
		c.run("docker compose stop eu-west")
	}
	c.wantTone("http://"+address+":8280/r/"+room, "--pin", 10*time.Second)
}
