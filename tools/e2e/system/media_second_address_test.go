package system

import (
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// TestSecondaryIPAddresses runs two nodes that each advertise a secondary IP address, which is not the kernel's default
// source address. Media, gossip and the cascade must reply from the address that was contacted.
func TestSecondaryIPAddresses(t *testing.T) {
	t.Run("IPv4", func(t *testing.T) { secondAddresses(t, "ip", "198.51.100.%d", "/24") })
	t.Run("IPv6", func(t *testing.T) { secondAddresses(t, "ip6", "2001:db8::%d", "/64 nodad") })
}

func secondAddresses(t *testing.T, family, pattern, suffix string) {
	nodes := []*e2e.NetHost{e2e.NewNetHost(t), e2e.NewNetHost(t)}
	first := func(i int) string { return fmt.Sprintf(pattern, 1+i) }
	second := func(i int) string { return fmt.Sprintf(pattern, 11+i) }
	nodes[1].Dir = nodes[0].Dir
	nodes[0].Network.IP("link add wan type veth peer name wan netns " + nodes[1].Network.PID)
	nodes[0].MakeKeys()
	for i, n := range nodes {
		n.Network.IP("addr add " + first(i) + suffix + " dev wan")
		n.Network.IP("addr add " + second(i) + suffix + " dev wan preferred_lft 0") // IPv6 never chooses a deprecated address
		n.Network.IP("link set wan up")
		// Only a new cascade link may use a primary address as its source, and its destination must be a secondary address.
		n.Run("nft", fmt.Sprintf(`add table inet wall; add counter inet wall wrong; add chain inet wall out { type filter hook output priority 0; };
			add rule inet wall out %[1]s saddr %[2]s udp sport { 8081, 7946 } counter name wrong drop;
			add rule inet wall out %[1]s saddr %[2]s %[1]s daddr %[3]s udp sport 7443 counter name wrong drop`, family, first(i), first(1-i)))
		id := fmt.Sprint("n", i)
		n.Run(e2e.BuiltBinary(t), "certs", "node", id, "--dir", ".", "--region", id, "--host", second(i))
		n.Start(e2e.BuiltBinary(t), "node", "--config", n.Write(id+".yaml", fmt.Sprintf(`{id: %[1]s, region: %[1]s, data: %[1]s, host: '%[2]s',
  gossip: {key_file: gossip.key, label: second, seeds: ['%[3]s']}, log: {control: [{id: n0, client: '%[4]s'}]},
  tls: {ca: ca.crt, cert: %[1]s.crt, key: %[1]s.key}, tokens: {signing_key: token.key, guests: true, create_rooms: everyone}}`,
			id, second(i), net.JoinHostPort(second(0), "7946"), net.JoinHostPort(second(0), "2379"))))
	}
	for _, n := range nodes {
		e2e.Until(t, "the node is ready", func() bool { return n.Command(e2e.BuiltBinary(t), "health", "--ready").Run() == nil })
	}
	here := e2e.OwnNamespace(t)
	here.IP("link add api type veth peer name api netns " + nodes[0].Network.PID)
	t.Cleanup(func() { here.IP("link del api") })
	t.Cleanup(http.DefaultClient.CloseIdleConnections) // the next subtest has another node at the same address
	here.IP("addr add 10.78.0.1/24 dev api")
	here.IP("link set api up")
	nodes[0].Network.IP("addr add " + e2e.ManagementAddress + "/24 dev api")
	nodes[0].Network.IP("link set api up")
	ada := e2e.NewCaller(t, "http://"+e2e.ManagementAddress+":8080", "Ada")
	room := ada.Room("Floating")
	link := func(i int) string { return "http://" + net.JoinHostPort(second(i), "8080") + "/r/" + room }

	// Each client uses the other host's node, so the audio crosses the link three times.
	nodes[1].Start(e2e.BuiltBinary(t), "speak", link(0), "--token", ada.Token, "--tone", "440", "--duration", "10m")
	heard := filepath.Join(t.TempDir(), "heard.opus")
	nodes[0].Start(e2e.BuiltBinary(t), "listen", link(1), "--out", heard)
	e2e.Until(t, "the listener receives audio", func() bool { return e2e.CountAudioPackets(heard) >= 25 })
	for i, n := range nodes {
		if counter := n.Run("nft", "list", "counter", "inet", "wall", "wrong"); !strings.Contains(counter, "packets 0 ") {
			t.Errorf("node %d sent from its primary address: %s", i, counter)
		}
	}
}
