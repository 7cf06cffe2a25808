package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSecondaryIPAddresses runs two nodes that each advertise a secondary IP address, which is not the kernel's default
// source address. Media, gossip and the cascade must reply from the address that was contacted.
func TestSecondaryIPAddresses(t *testing.T) {
	t.Run("IPv4", func(t *testing.T) { secondAddresses(t, "ip", "198.51.100.%d", "/24") })
	t.Run("IPv6", func(t *testing.T) { secondAddresses(t, "ip6", "2001:db8::%d", "/64 nodad") })
}

func secondAddresses(t *testing.T, family, pattern, suffix string) {
	nodes := []*netHost{newNetHost(t), newNetHost(t)}
	first := func(i int) string { return fmt.Sprintf(pattern, 1+i) }
	second := func(i int) string { return fmt.Sprintf(pattern, 11+i) }
	nodes[1].dir = nodes[0].dir
	nodes[0].network.ip("link add wan type veth peer name wan netns " + nodes[1].network.pid)
	nodes[0].makeKeys()
	for i, n := range nodes {
		n.network.ip("addr add " + first(i) + suffix + " dev wan")
		n.network.ip("addr add " + second(i) + suffix + " dev wan preferred_lft 0") // IPv6 never chooses a deprecated address
		n.network.ip("link set wan up")
		// Only a new cascade link may use a primary address as its source, and its destination must be a secondary address.
		n.run("nft", fmt.Sprintf(`add table inet wall; add counter inet wall wrong; add chain inet wall out { type filter hook output priority 0; };
			add rule inet wall out %[1]s saddr %[2]s udp sport { 8081, 7946 } counter name wrong drop;
			add rule inet wall out %[1]s saddr %[2]s %[1]s daddr %[3]s udp sport 7443 counter name wrong drop`, family, first(i), first(1-i)))
		id := fmt.Sprint("n", i)
		n.run(builtBinary(t), "certs", "node", id, "--dir", ".", "--region", id, "--host", second(i))
		n.start(builtBinary(t), "node", "--config", n.write(id+".yaml", fmt.Sprintf(`{id: %[1]s, region: %[1]s, data: %[1]s, host: '%[2]s',
  gossip: {key_file: gossip.key, label: second, seeds: ['%[3]s']}, log: {control: [{id: n0, client: '%[4]s'}]},
  tls: {ca: ca.crt, cert: %[1]s.crt, key: %[1]s.key}, tokens: {signing_key: token.key, guests: true}}`,
			id, second(i), net.JoinHostPort(second(0), "7946"), net.JoinHostPort(second(0), "2379"))))
	}
	for _, n := range nodes {
		until(t, "the node is ready", func() bool { return n.command(builtBinary(t), "health", "--ready").Run() == nil })
	}
	here := namespace{t, fmt.Sprint(os.Getpid())}
	here.ip("link add api type veth peer name api netns " + nodes[0].network.pid)
	t.Cleanup(func() { here.ip("link del api") })
	t.Cleanup(http.DefaultClient.CloseIdleConnections) // the next subtest has another node at the same address
	here.ip("addr add 10.78.0.1/24 dev api")
	here.ip("link set api up")
	nodes[0].network.ip("addr add " + managementAddress + "/24 dev api")
	nodes[0].network.ip("link set api up")
	ada := newCaller(t, "http://"+managementAddress+":8080", "Ada")
	room := ada.room("Floating")
	link := func(i int) string { return "http://" + net.JoinHostPort(second(i), "8080") + "/r/" + room }

	// Each client uses the other host's node, so the audio crosses the link three times.
	nodes[1].start(builtBinary(t), "speak", link(0), "--token", ada.Token, "--tone", "440", "--duration", "10m")
	heard := filepath.Join(t.TempDir(), "heard.opus")
	nodes[0].start(builtBinary(t), "listen", link(1), "--out", heard)
	until(t, "the listener receives audio", func() bool { return countAudioPackets(heard) >= 25 })
	for i, n := range nodes {
		if counter := n.run("nft", "list", "counter", "inet", "wall", "wrong"); !strings.Contains(counter, "packets 0 ") {
			t.Errorf("node %d sent from its primary address: %s", i, counter)
		}
	}
}
