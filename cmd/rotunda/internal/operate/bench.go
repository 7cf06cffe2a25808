package operate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda/client/api"
	"rotunda/client/bench"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/internal/sockets"
	"rotunda/node/ops/admin"
)

func init() { register(newBench) }

type benchOptions struct {
	bench.Config
	admin   string
	hostile []string
	json    bool
	feeds   bool
	hls     bool
	talk    talkOptions
}

const benchHelp = `Connect many listeners to a live room or any WHEP endpoint, and measure audio delivery and server load.

  rotunda bench http://127.0.0.1:8080/r/k3v9 --listeners 500
  rotunda bench http://127.0.0.1:8080/r/k3v9 --listeners 2000 --ramp 200 --duration 1m --json
  rotunda bench http://127.0.0.1:8080/r/k3v9 --listeners 1000 --duration 30m --admin 127.0.0.1:9090
  rotunda bench http://127.0.0.1:8080/r/k3v9 --listeners 5000 --concurrency 256   # a crowd arrives together
  rotunda bench http://127.0.0.1:8080/r/k3v9 --listeners 5000 --wait              # before the room starts
  rotunda bench http://127.0.0.1:8080/r/k3v9 --listeners 10000 --hls              # a crowd at the CDN
  rotunda bench https://example.org/whep --token T --listeners 50
  rotunda bench http://127.0.0.1:8080 --rooms 300 --speakers 1 --listeners 2
  rotunda bench http://127.0.0.1:8080 --rooms 15 --listeners 10 --talk conversation --speech a.wav,b.wav

Each listener acts like a browser: it completes ICE and DTLS, receives SRTP, and sends consent checks and
receiver reports. Every packet is counted and timed. One in --sample is decrypted and must be valid Opus.

In a Rotunda room each listener is also a guest with an event feed. Like the web page, it follows referrals
to other nodes and edges, waits in line at a full mesh, leaves a draining node and sends playback reports.
It does not load the page, search for a nearer node or fail over after a crash. Add ?pin to the link to
stay at one node. --churn replaces listeners during the run, and --hands of them ask to speak at the
halfway point. Use --feeds=false to test audio only, without drains and reports.

With --hls, each listener loads the page, and then fetches HLS segments from the mesh's CDN, or from
the node if there is none. They send their share of the sampled reports, and do not move to WebRTC. Only
--listeners, --ramp (500 by default), --duration and --json apply. The result has:
  interrupted   listeners whose buffer ran out; silence_max_ms is the longest total of one of them
  missing       listeners who got silence that the source did not have; missing_max_ms is the longest total
  counted       the mesh's estimate of all HLS listeners of the room; it counts these only while it is full
  conflicts     segments whose name had another body before

With --rooms, bench creates that many rooms on a node, each with --speakers speakers and --listeners
listeners. By default all speakers talk at once. --talk chooses a realistic load, with three speakers
unless --speakers is set:
  conversation  the speakers take turns of 8 s with 300 ms of overlap, and each of the others
                interjects for 0.5 s every 12 s
  lively        the same with turns of 4 s, and interjections of 0.25 s every 6 s
  monologue     one speaker talks, and the others have open, silent microphones
These speakers are below co-host, so the loudness ceiling applies to them.
The speech is synthetic unless --speech names WAV files. Use a --duration of 24s to cover every turn.

Result fields:
  lost          packets missing between each listener's first and last packet
  join_ms       time from the request to the first audio packet, without the time in line
  wait_ms       time in line; waited counts the listeners who got a position, and still_waiting
                those who had no place after --join-within
  nodes         listeners at each node at the end; moved counts those who left a draining node
  start_ms      with --wait: time from the room's start to the first packet with speech;
                start_missed counts the listeners who received none within 10 s
  age_ms        age of the audio on arrival, by the sender's clock and this machine's
  spread_ms     delay after the first listener received the same packet, by kernel timestamps
  server_…      total usage of the server process, if it runs on this machine (see --pid);
                goroutine counts require --admin; most are omitted if other nodes served listeners
  ratio_to_raw  server_us_per_packet relative to a bare loop that encrypts and sends (sendmmsg)
                the same traffic on the server's CPUs
  growth        the server's memory and goroutines in the last quarter of the run, against the second
  delay_ms      with --rooms: time from a speaker's socket to a listener's, for the oldest frame of
                each forwarded packet
  passed_on     with --rooms: percentage of packets forwarded without re-encoding

For reliable results, pin the server and bench to separate CPUs with taskset.
--hostile attacks the media port during the run. Use it only against your own servers.

Ctrl-C stops the run and prints the results so far. The exit status is 1 if no listener could join.`

func newBench(t *cli.Terminal) *cobra.Command {
	var o benchOptions
	c := &cobra.Command{
		Use:   "bench ROOM_URL|WHEP_URL|NODE_URL",
		Short: "Load-test a room or a WHEP endpoint",
		Long:  benchHelp,
		Args:  cli.OneLink,
		RunE: func(c *cobra.Command, args []string) error {
			if o.Rooms > 0 && !c.Flags().Changed("listeners") {
				o.Listeners = 2
			}
			if o.talk.kind != "" && !c.Flags().Changed("speakers") {
				o.Speakers = 3
			}
			return runBench(c.Context(), t, cli.WithLink(args)[0], o)
		},
	}
	c.Flags().IntVar(&o.Listeners, "listeners", 100, "number of listeners")
	c.Flags().IntVar(&o.Rooms, "rooms", 0, "number of rooms to create on a node; --listeners then applies per room and defaults to 2")
	c.Flags().IntVar(&o.Speakers, "speakers", 1, "speakers per room, with --rooms")
	o.talk.addFlags(c)
	c.Flags().DurationVar(&o.Duration, "duration", 10*time.Second, "how long to measure after the listeners have joined")
	c.Flags().Float64Var(&o.Ramp, "ramp", 0, "joins per second (default: as fast as the server answers)")
	c.Flags().IntVar(&o.Concurrency, "concurrency", 32, "maximum number of concurrent joins, not counting listeners who wait in line")
	c.Flags().DurationVar(&o.JoinWithin, "join-within", 0, "start measuring after this time even if joins are pending (default: 1m plus the ramp time)")
	c.Flags().IntVar(&o.Sample, "sample", 50, "decrypt one in this many packets per listener")
	c.Flags().DurationVar(&o.PacketMax, "packet-max", 0, "maximum audio per packet, such as 20ms (default: chosen by the server)")
	c.Flags().BoolVar(&o.Raw, "raw", true, "also measure a bare send loop as a baseline")
	c.Flags().StringVar(&o.Token, "token", "", "bearer token that the listeners share if they have no feeds (default: each is a guest); with --rooms, for creating rooms (default: $"+cli.EnvToken+")")
	c.Flags().BoolVar(&o.Wait, "wait", false, "connect before a scheduled room starts, and begin measuring when it starts")
	c.Flags().BoolVar(&o.hls, "hls", false, "listen to HLS segments, through the CDN if the mesh has one")
	c.Flags().BoolVar(&o.feeds, "feeds", true, "open an event feed for each listener of a room")
	c.Flags().Float64Var(&o.Churn, "churn", -1, "listeners replaced per second; -1 means one in a thousand")
	c.Flags().IntVar(&o.Hands, "hands", -1, "listeners who ask to speak at the halfway point; -1 means one in a hundred")
	c.Flags().IntVar(&o.Server.PID, "pid", 0, "process ID of the server (default: the local process that listens on the address)")
	c.Flags().StringVar(&o.admin, "admin", "", "admin address of the node, used to count its goroutines")
	c.Flags().StringSliceVar(&o.hostile, "hostile", nil, "attacks to run during the test: wrong-password, replay, unchecked, half-open, all")
	c.Flags().BoolVar(&o.json, "json", false, "print the result as JSON")
	c.MarkFlagsMutuallyExclusive("hls", "rooms")
	return c
}

func runBench(ctx context.Context, t *cli.Terminal, link string, o benchOptions) error {
	for _, a := range o.hostile {
		o.Hostile = append(o.Hostile, bench.Attack(a))
	}
	if slices.Contains(o.hostile, "all") {
		o.Hostile = bench.Attacks()
	}
	if o.Churn < 0 {
		o.Churn = float64(o.Listeners) / 1000
	}
	if o.Hands < 0 {
		o.Hands = o.Listeners / 100
	}
	if o.Rooms > 0 {
		voices, err := o.talk.voices(o.Speakers)
		if err != nil {
			return err
		}
		o.Voices, o.Listeners, o.Hands, o.Churn = voices, o.Listeners*o.Rooms, 0, 0
		o.Callers = o.talk.given()
	} else if o.talk.given() {
		return cli.Usagef("--talk, --noise, --speech and --loudness require --rooms")
	}
	o.URL = link
	if err := o.Validate(); err != nil { // before anybody is asked for a token
		return cli.UsageError{Err: err}
	}
	if o.hls {
		return runHLSBench(ctx, t, link, o)
	}
	endpoint, err := endpointOf(ctx, link, &o)
	if err != nil {
		return err
	}
	o.URL, o.Logger = strings.TrimSuffix(endpoint.String(), "/"), t.Logger()
	if o.Server.PID == 0 {
		o.Server.PID = localServer(endpoint)
	}
	if o.admin != "" {
		o.Server.Metrics = "http://" + o.admin + admin.Metrics.Path()
	}
	if t.ErrIsTerminal {
		o.Progress = func(p bench.Progress) { fmt.Fprintf(t.Err, "\r\x1b[K%s", progressLine(p)) }
		defer fmt.Fprint(t.Err, "\r\x1b[K")
	}
	r, err := bench.Run(ctx, o.Config)
	if err != nil {
		return err
	}
	if t.ErrIsTerminal {
		fmt.Fprint(t.Err, "\r\x1b[K")
	}
	if o.json {
		return t.PrintJSON(r)
	}
	tellBench(t, r)
	return nil
}

// endpointOf is the address of the node where the load opens rooms, or whepOf.
func endpointOf(ctx context.Context, link string, o *benchOptions) (*url.URL, error) {
	if o.Rooms == 0 {
		return whepOf(ctx, link, o)
	}
	at, err := api.ParseLink(link)
	if err != nil || at.Room != "" {
		return nil, cli.Usagef("%q is not a node URL: --rooms requires one, such as http://127.0.0.1:8080", link)
	}
	o.Token = cmp.Or(o.Token, at.Token, cli.EnvironToken())
	return url.Parse(at.Base)
}

// whepOf is the endpoint of what was named: a room's, where it is a room's link, with a guest's token if there is none; else
// the address itself.
func whepOf(ctx context.Context, link string, o *benchOptions) (*url.URL, error) {
	at, err := api.ParseLink(strings.TrimSuffix(link, "/whep"))
	if err != nil || at.Room == "" {
		u, err := url.Parse(link)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return nil, cli.Usagef("%q is neither a room link, such as http://127.0.0.1:8080/r/k3v9, nor a WHEP endpoint", link)
		}
		if strings.Trim(u.Path, "/") == "" {
			return nil, cli.Usagef("%q does not name a room: append /r/ROOM", link)
		}
		return u, nil
	}
	at.Token = cmp.Or(o.Token, at.Token)
	c, err := api.SignIn(ctx, at, "Load")
	if err != nil {
		return nil, err
	}
	if _, err := c.Room(ctx, at.Room); err != nil {
		return nil, err
	}
	o.Token, o.Room, o.Feeds = c.Token(), at, o.feeds
	return url.Parse(at.Base + api.RoomPath(at.Room, "/whep"))
}

// localServer is the process that serves an address of this machine's, 0 where there is none.
func localServer(u *url.URL) int {
	port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
	host := u.Hostname()
	if host == "localhost" {
		host = "127.0.0.1"
	}
	at, err := netip.ParseAddrPort(net.JoinHostPort(host, port))
	if err != nil || !at.Addr().IsLoopback() {
		return 0
	}
	return sockets.ListenerOf(at)
}

// progressLine is how far a load has come.
func progressLine(p bench.Progress) string {
	line := fmt.Sprintf("%s  %s", p.Phase, p.Elapsed.Round(time.Second))
	if p.Duration > 0 {
		line += " of " + p.Duration.String()
	}
	switch p.Phase {
	case bench.Joining:
		line += fmt.Sprintf("  %d of %d joined", p.Joined, p.Wanted)
		if p.InLine > 0 {
			line += fmt.Sprintf(", %d in line", p.InLine)
		}
		if p.Failed > 0 {
			line += fmt.Sprintf(", %d failed", p.Failed)
		}
	case bench.Listening:
		line += fmt.Sprintf("  %d listeners  %d packets  %d lost", p.Joined-p.Gone, p.Packets, p.Missing)
	}
	return line
}

// tellBench prints a result for people.
func tellBench(t *cli.Terminal, r bench.Result) {
	say := func(name, format string, a ...any) { fmt.Fprintf(t.Out, "%-22s %s\n", name, fmt.Sprintf(format, a...)) }
	say("listeners", "%d of %d joined, %d disconnected early, %d silent", r.Listeners, r.Wanted, r.Gone, r.Silent)
	for _, at := range slices.Sorted(maps.Keys(r.Failed)) {
		say("failed: "+at, "%d, for example: %s", r.Failed[at], r.Errors[at])
	}
	for _, node := range slices.Sorted(maps.Keys(r.Nodes)) {
		say("node", "%d at %s", r.Nodes[node], node)
	}
	if r.Waited > 0 {
		say("waited in line", "%d, of whom %d got no place; %s", r.Waited, r.StillWaiting, spoken(r.Waits))
	}
	if r.Deferred > 0 {
		say("deferred", "%d responses asked to retry later", r.Deferred)
	}
	if r.Moved+r.MovedNot > 0 {
		say("moved", "%d left a draining node; %d attempts failed %s", r.Moved, r.MovedNot, r.MovesError)
	}
	say("joins", "%.0f per second; %s; %d packets lost while joining", r.JoinsPerSecond, spoken(r.Joins), r.LostJoining)
	if r.Start != nil || r.StartMissed > 0 {
		say("start", "%s; %d received no speech", spoken(r.Start), r.StartMissed)
	}
	share := 0.0
	if n := float64(r.Packets) + float64(r.Lost); n > 0 {
		share = float64(r.Lost) / n * 100
	}
	say("packets", "%d in %.1f s, of %.0f bytes and %.0f ms; %d lost (%.4f %%), %d duplicated, %d out of order", r.Packets, r.Seconds, r.PacketBytes, r.PacketMs,
		r.Lost, share, r.Duplicates, r.Reordered)
	say("checked", "%d decrypted and valid, %d invalid", r.Checked, r.Bad)
	say("age", "%s", spoken(r.Ages))
	if r.FeedBytes != nil {
		say("feeds", "%.0f bytes per second each; %d disconnected", *r.FeedBytes, r.FeedsCut)
		say("churn", "%d joined; %d failed to join", r.Came, r.CameNot)
		say("hands", "%s; %d refused %s", spoken(r.Hands), r.HandsRefused, r.HandsError)
		say("playback reports", "%d accepted; %d refused %s", r.Reports, r.ReportsRefused, r.ReportsError)
	}
	if r.Delays != nil {
		say("delay from speaker", "%s; %.1f %% forwarded without re-encoding", spoken(r.Delays), *r.PassedOn)
	}
	say("spread", "%s", spoken(r.Spread))
	for _, f := range []struct {
		name, unit string
		value      *float64
	}{
		{"server CPU", "µs per packet", r.ServerPerPacket}, {"  during joins", "ms per join", r.ServerPerJoin}, {"  share", "% of a core", r.ServerCorePercent},
		{"server memory", "KiB per listener", r.ServerPerListener}, {"server goroutines", "per listener", r.ServerGoroutines},
		{"this process", "µs per packet", r.LoadPerPacket}, {"plain loop", "µs per packet", r.RawPerPacket},
		{"ratio to plain loop", "", r.Ratio},
	} {
		if f.value != nil {
			say(f.name, "%.4g %s", *f.value, f.unit)
		}
	}
	if g := r.Growth; g != nil {
		say("growth", "memory %.1f %%, goroutines %.1f %% (flat: %v)", g.Resident, g.Goroutines, g.Flat)
	}
	for _, a := range bench.Attacks() {
		if h := r.Hostile[a]; h != nil {
			say("hostile: "+string(a), "%d datagrams, %d bytes out; %d bytes back; %d sessions, %d refused", h.Sent, h.SentBytes, h.ReceivedBytes, h.Sessions, h.Refused)
		}
	}
}

func spoken(p *bench.Percentiles) string {
	if p == nil {
		return "not measured"
	}
	scale, unit := 1.0, "ms"
	if p.Max >= 9999 { // %.4g would print an exponent
		scale, unit = 1000, "s"
	}
	return fmt.Sprintf("p50 %.4g, p95 %.4g, p99 %.4g, max %.4g %s", p.P50/scale, p.P95/scale, p.P99/scale, p.Max/scale, unit)
}
