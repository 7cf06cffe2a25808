// Package up implements "rotunda up", which runs a mesh on this machine with one child process for each node.
package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/auth/token"
	"rotunda/internal/sockets"
)

type upOptions struct {
	regions  []string
	edges    []string
	wan      bool
	demo     bool
	http     string
	data     string
	webhooks []string
	cert     string
	key      string
}

// NewCommand returns "rotunda up".
func NewCommand(t *cli.Terminal) *cobra.Command {
	var o upOptions
	c := &cobra.Command{
		Use:   "up",
		Short: "Run a mesh on this machine: one node per region",
		Long: `Run a mesh on this machine, with one node process per region. Keys and certificates are generated
automatically. If a node crashes or is killed, the others keep running. Ctrl-C stops all nodes.
The output includes a link to the operator console, with a token that is valid for 30 days.

  rotunda up
  rotunda up --demo   # also run a room with synthetic speakers, so that there is something to hear
  rotunda up --wan   # add realistic latency between regions
  rotunda up --regions eu-west --edges us-east,ap-south   # one core node and two edges
  rotunda up --regions us-east,eu-west --http 127.0.0.1:9000 --data ~/mesh
  rotunda up --http 192.168.1.20:8443 --cert web.crt --key web.key   # phones allow the microphone only over HTTPS
  rotunda up --webhook http://localhost:8000/hooks   # send room events there and print the secret

With one or two regions, the first node stores the control log. With three or four, the first three nodes
replicate it and tolerate one failure. With five or more, the first five do and tolerate two.

--demo creates a public room in which two synthetic speakers repeat a captioned conversation for six simulated
listeners. It stops if you end the room or ban a speaker. With --data, it erases the demonstration room of the previous run.

With --data, each node's configuration is in DIR/NODE/node.yaml. A file that you edit is never overwritten, but this
command still sets the addresses, the ports and wan. Endpoints in ROTUNDA_WEBHOOKS and --webhook apply to all nodes and
replace those in the files.

--wan delays traffic between nodes by the real one-way latencies between these regions:
` + wrapped(wanRegions) + `
The control log's own traffic is delayed only on Linux.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return up(c.Context(), t, o) },
	}
	c.Flags().StringSliceVar(&o.regions, "regions", []string{"us-east", "eu-west", "ap-south"}, "regions to run a node in")
	_ = c.RegisterFlagCompletionFunc("regions", completeRegions) // fails for a flag that does not exist
	c.Flags().StringSliceVar(&o.edges, "edges", nil, "regions to run an additional edge in; a region may repeat")
	c.Flags().BoolVar(&o.demo, "demo", false, "run a demonstration room with synthetic speakers and simulated listeners")
	c.Flags().BoolVar(&o.wan, "wan", false, "simulate real latencies between the regions")
	c.Flags().StringVar(&o.http, "http", "127.0.0.1:8080", "HTTP address of the first node; the others use the following ports (port 0 picks free ones)")
	c.Flags().StringVar(&o.data, "data", "", "directory that keeps keys, certificates and rooms between runs (default: a temporary one)")
	c.Flags().StringVar(&o.cert, "cert", "", "serve HTTPS with the PEM certificate chain in this `FILE`")
	c.Flags().StringVar(&o.key, "key", "", "`FILE` with the PEM private key for --cert")
	c.Flags().StringArrayVar(&o.webhooks, "webhook", nil, "send room events to this `URL`; may be repeated")
	return c
}

// wrapped lists regions in lines of a help text.
func wrapped(regions []rotunda.Region) string {
	var b strings.Builder
	for line := range slices.Chunk(regions, 7) {
		b.WriteString(" ")
		for _, r := range line {
			b.WriteString(" " + string(r))
		}
		b.WriteString("\n")
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// up runs a mesh until ctx ends or no node is left.
func up(ctx context.Context, t *cli.Terminal, o upOptions) error {
	began := time.Now()
	regions, err := parseRegions(slices.Concat(o.regions, o.edges), o.wan)
	if err == nil && len(o.regions) == 0 {
		err = cli.Usagef("--regions: edges need at least one core node")
	}
	if err != nil {
		return err
	}
	folder := o.data
	if folder == "" {
		if folder, err = os.MkdirTemp("", "rotunda-up-"); err != nil {
			return err
		}
		defer os.RemoveAll(folder) // after every node has ended
	} else if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	hooks, err := newUpWebhooks(folder, o.webhooks)
	if err != nil {
		return err
	}
	m, err := NewLocalMesh(folder, o.http, regions, len(o.edges), o.wan, t.ErrIsTerminal)
	if err == nil {
		err = m.useHTTPS(o.cert, o.key)
	}
	if err != nil {
		return err
	}
	r := &runner{mesh: m, webhooks: hooks, demo: o.demo, log: t.Logger()}
	if r.operatorToken, err = m.sign(token.Claims{User: "operator", Name: "Operator", Operator: true}); err != nil {
		return err
	}
	delays, err := r.delays()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	var carriers sync.WaitGroup
	defer carriers.Wait()
	defer cancel()
	for _, d := range delays {
		carriers.Go(func() { d.run(ctx, d.listener) })
	}
	if err := r.run(ctx, t, began); err != nil {
		return err
	}
	if t.ErrIsTerminal {
		fmt.Fprintln(t.Out) // after the terminal's own ^C
	}
	if o.data == "" {
		fmt.Fprintln(t.Out, "stopped; nothing is kept (use --data DIR to keep rooms, keys and certificates)")
	} else {
		fmt.Fprintf(t.Out, "stopped; rooms, keys and certificates are in %s\n", o.data)
	}
	return nil
}

// runner runs the nodes of a mesh.
type runner struct {
	mesh     *LocalMesh
	webhooks upWebhooks
	demo     bool
	log      *slog.Logger
	children []*child // one for each node, in order; written before the goroutines that read it start

	operatorToken string // for the link to the console

	quiet atomic.Bool // the nodes have been asked to stop: what they say of each other's going is news to nobody

	mu   sync.Mutex // guards pids
	pids []int      // the same, 0 for a node that is not running
}

// run starts every node, tells when all are ready, and waits for their end.
func (r *runner) run(ctx context.Context, t *cli.Terminal, began time.Time) error {
	gone := make(chan error, 1)
	starter := make(chan error)
	go func() { // the kernel ends a child with the thread that started it, so this thread must outlive the children
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		starter <- r.start(t)
		for _, c := range r.children {
			<-c.ended
		}
		gone <- nil
	}()
	if err := <-starter; err != nil {
		r.stop()
		<-gone
		return err
	}
	watch := sync.WaitGroup{}
	for i, c := range r.children {
		watch.Go(func() { r.watch(ctx, i, c) })
	}
	err := r.ready(ctx)
	if err == nil {
		demoLink, stopDemo := "", func() {}
		if r.demo {
			demoLink, stopDemo = r.startDemo(ctx)
		}
		if ctx.Err() == nil {
			r.tell(t, demoLink, time.Since(began))
		}
		select {
		case <-ctx.Done():
		case err := <-gone:
			gone <- err
		}
		stopDemo() // before the nodes, which it needs to end its room
	}
	asked := ctx.Err() != nil
	r.quiet.Store(asked)
	r.stop()
	<-gone
	watch.Wait()
	switch {
	case asked:
		return nil
	case err == nil:
		return errAlone
	}
	return err
}

// errAlone says that there is no mesh any more.
var errAlone = errors.New("every node is down")

// start starts every node's process. What it has started when it fails is in children.
func (r *runner) start(t *cli.Terminal) error {
	var output sync.Mutex
	webhooks, err := r.webhooks.environment()
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.pids = make([]int, len(r.mesh.ids))
	r.mu.Unlock()
	for i, id := range r.mesh.ids {
		log := &prefixWriter{mu: &output, out: t.Err, prefix: prefix(i, id, r.mesh.ids, t.Color), json: !t.ErrIsTerminal, quiet: &r.quiet}
		flags, edited := r.mesh.overrides[i]
		if edited {
			r.log.Info("using an edited configuration; delete it to get a generated one", "file", r.mesh.ConfigFile(i), "overrides", strings.Join(flags, " "))
		}
		environ := childEnvironment(os.Environ(), t.Color)
		if r.mesh.isEdge(i) {
			environ = slices.DeleteFunc(environ, func(v string) bool { return strings.HasPrefix(v, "ROTUNDA_WEBHOOKS=") })
		} else {
			environ = append(environ, webhooks...)
		}
		c, err := startChild(id, r.mesh.ConfigFile(i), log, environ, flags...)
		if err != nil {
			return err
		}
		r.children = append(r.children, c)
		r.mu.Lock()
		r.pids[i] = c.pid()
		r.mu.Unlock()
		go c.wait() // ends with the process; everybody waits for c.ended
	}
	return nil
}

// prefix is what stands before a node's lines: its name, in a colour of its own, as wide as the longest name.
func prefix(i int, id rotunda.NodeID, all []rotunda.NodeID, colour bool) string {
	width := 0
	for _, other := range all {
		width = max(width, len(other))
	}
	name := fmt.Sprintf("%-*s", width, id)
	if colour {
		name = fmt.Sprintf("\x1b[%dm%s\x1b[0m", 31+(i+1)%6, name)
	}
	return name + " | "
}

// watch reports the end of a node's process that nobody asked for.
func (r *runner) watch(ctx context.Context, i int, c *child) {
	<-c.ended
	r.mu.Lock()
	r.pids[i] = 0
	left := 0
	for _, pid := range r.pids {
		if pid != 0 {
			left++
		}
	}
	r.mu.Unlock()
	switch {
	case ctx.Err() != nil:
	case c.err == nil: // after a drain
		r.log.Info("node has stopped", "node", c.id, "still_up", left)
	default:
		r.log.Error("node is down", "node", c.id, "why", c.how(), "pid", c.pid(), "still_up", left)
	}
}

// ready waits until every node serves.
func (r *runner) ready(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	for i, c := range r.children {
		g.Go(func() error { return c.ready(gctx, r.mesh.Admin(i), len(r.children)) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return r.webhooks.wait(ctx, r.mesh.Admin(0))
}

// stop ends every node, all at the same time.
func (r *runner) stop() {
	var all sync.WaitGroup
	for _, c := range r.children {
		all.Go(c.stop)
	}
	all.Wait()
}

// tell prints the mesh and what to do with it.
func (r *runner) tell(t *cli.Terminal, demoLink string, took time.Duration) {
	m := r.mesh
	rows := [][]string{{"NODE", "REGION", "URL", "ADMIN", "PID"}}
	for i, id := range m.ids {
		rows = append(rows, []string{string(id), string(m.regions[i]), m.URL(i), m.Admin(i), fmt.Sprint(r.children[i].pid())})
	}
	fmt.Fprintln(t.Out)
	_ = t.PrintTable(rows) // nobody is there to be told that nobody is there
	listen := ""
	if cores := len(m.ids) - m.edges; cores > 1 { // an edge redirects its pages to a core node
		listen = fmt.Sprintf(" Listen to it from another node at %s.", m.URL(cores-1))
	}
	console := m.URL(0) + "/console#token=" + r.operatorToken
	if !t.ShowsSecrets() {
		console = "rotunda console --config " + m.ConfigFile(0)
	}
	fmt.Fprintf(t.Out, `
Open %s and start a room.%s
Or use the terminal. The first command creates a room and prints its link:

  rotunda speak %s --tone 440
  rotunda listen LINK --out heard.opus

Watch and moderate the mesh in the operator console:

  %s

`, m.URL(0), listen, m.URL(0), console)
	r.webhooks.print(t, m.Admin(0))
	fmt.Fprint(t.Out, mediaNotice(m.Config(0)))
	fmt.Fprintln(t.Out, "Ctrl-C stops all nodes.")
	if m.wan {
		fmt.Fprintf(t.Out, "%s\n", farthest(m.regions))
	}
	if demoLink != "" {
		fmt.Fprintf(t.Out, "\nListen to the demonstration room, which needs no microphone:\n\n  %s\n\n", demoLink)
	}
	fmt.Fprintf(t.Out, "ready in %.1fs\n", took.Seconds())
}

// farthest says how far apart the regions are that are farthest apart.
func farthest(regions []rotunda.Region) string {
	var a, b rotunda.Region
	var most time.Duration
	for _, x := range regions {
		for _, y := range regions {
			if d, _ := OneWay(x, y); d > most {
				a, b, most = x, y, d
			}
		}
	}
	if most == 0 {
		return "--wan: all nodes are in one region, so nothing is delayed."
	}
	return fmt.Sprintf("Simulated latency: %s to %s takes %v one way.", a, b, most)
}

// placedDelay is a delay with the socket that it serves.
type placedDelay struct {
	delay
	listener net.Listener
}

// delays makes the delays in front of the control nodes' ports: none without --wan.
func (r *runner) delays() (all []placedDelay, err error) {
	m := r.mesh
	if !m.delayed() {
		return nil, nil
	}
	defer func() {
		if err != nil {
			closeAll(all)
		}
	}()
	for i := range m.control() {
		for _, port := range []struct{ front, behind int }{
			{m.ports[i].Peer, m.ports[i].PeerBehind}, {m.ports[i].Client, m.ports[i].ClientBehind},
		} {
			l, err := net.Listen("tcp", address(loopback, port.front))
			if err != nil {
				return all, err
			}
			front := l.Addr().(*net.TCPAddr).AddrPort()
			from := func(client netip.AddrPort) time.Duration { return r.distance(client, front, i) }
			all = append(all, placedDelay{delay{address(loopback, port.behind), from}, l})
		}
	}
	return all, nil
}

func closeAll[C io.Closer](all []C) {
	for _, c := range all {
		c.Close()
	}
}

// Close closes the delay's socket.
func (d placedDelay) Close() error { return d.listener.Close() }

// distance returns the one-way delay to node i from the node that owns the connection from client to server.
func (r *runner) distance(client, server netip.AddrPort, i int) time.Duration {
	r.mu.Lock()
	pids := slices.Clone(r.pids)
	r.mu.Unlock()
	owner := sockets.OwnerOf(client, server, pids)
	from := slices.Index(pids, owner)
	if owner == 0 || from < 0 { // none of our nodes: not ours to delay
		return 0
	}
	d, _ := OneWay(r.mesh.regions[from], r.mesh.regions[i])
	return d
}

// completeRegions offers the regions whose distances are known, as one more of a list.
func completeRegions(_ *cobra.Command, _ []string, begun string) (words []cobra.Completion, _ cobra.ShellCompDirective) {
	before := begun[:strings.LastIndexByte(begun, ',')+1]
	for _, r := range wanRegions {
		if !slices.Contains(strings.Split(before, ","), string(r)) {
			words = append(words, before+string(r))
		}
	}
	return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
}
