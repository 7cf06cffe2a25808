package operate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/console"
	"rotunda/client/probe"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/auth/token"
	"rotunda/internal/textfile"
	"rotunda/metrics"
	"rotunda/node/ops/pki"
)

func init() { register(newProbe) }

type probeOptions struct {
	listen, key, tokens string
	regions             []string
	interval, timeout   time.Duration
	once                bool
}

// probeTimeoutMin leaves a listener time to join and then hear one second of the tone.
const probeTimeoutMin = 2 * time.Second

func newProbe(t *cli.Terminal) *cobra.Command {
	var o probeOptions
	c := &cobra.Command{
		Use:   "probe NODE_URL...",
		Short: "Check that listeners in every region hear audio",
		Long: `Speak a tone in an unlisted room, and listen to it in every region as a WebRTC client. The command repeats
the check until it is stopped, and serves the results as Prometheus metrics.

  rotunda probe https://fra-1.example.org https://iad-1.example.org --listen :9190
  rotunda probe http://127.0.0.1:8080 --once

The probe learns the regions and their nodes from the given nodes. It keeps checking a region that
disappears from the mesh. With --once, it prints a table and exits with status 1 if any region fails.

The probe joins as two guests. If guests may not create rooms, use --key or --tokens.
See docs/operate/monitoring.md.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cfg, err := o.config(args)
			if err != nil {
				return cli.UsageError{Err: err}
			}
			cfg.Log = t.Logger()
			p, err := probe.New(cfg)
			if err != nil {
				return err
			}
			defer func() {
				if err := p.Close(c.Context()); err != nil {
					cfg.Log.Warn("cannot clean up", "error", err)
				}
			}()
			if o.once {
				return probeOnce(c.Context(), p, t.Out)
			}
			return probeForever(c.Context(), p, o, cfg.Log)
		},
	}
	c.Flags().BoolVar(&o.once, "once", false, "check once, print a table and exit")
	c.Flags().StringVar(&o.listen, "listen", "127.0.0.1:9190", "TCP address for /metrics")
	c.Flags().DurationVar(&o.interval, "interval", 15*time.Second, "time between the starts of two rounds")
	c.Flags().DurationVar(&o.timeout, "timeout", 8*time.Second, "time allowed for a listener to join and hear the tone")
	c.Flags().StringSliceVar(&o.regions, "regions", nil, "check exactly these regions, even if the mesh does not list them (default: all)")
	c.Flags().StringVar(&o.key, "key", "", "signing key with which the probe signs its own tokens")
	c.Flags().StringVar(&o.tokens, "tokens", "", "file with the speaker's and the listener's token, one per line; read in every round")
	c.MarkFlagsMutuallyExclusive("key", "tokens")
	return c
}

// config validates the options and converts them.
func (o probeOptions) config(urls []string) (cfg probe.Config, err error) {
	if o.interval <= 0 {
		return cfg, fmt.Errorf("--interval %v: must be positive", o.interval)
	}
	if cfg.Timeout = o.timeout; o.timeout < probeTimeoutMin {
		return cfg, fmt.Errorf("--timeout %v: must be at least %v", o.timeout, probeTimeoutMin)
	}
	for _, u := range urls {
		at, err := api.ParseLink(u)
		if err != nil || at.Room != "" {
			return cfg, fmt.Errorf("%q is not a node's address: expected a URL like http://127.0.0.1:8080", u)
		}
		cfg.Seeds = append(cfg.Seeds, at.Base)
	}
	for _, name := range o.regions {
		region := rotunda.Region(strings.ToLower(strings.TrimSpace(name)))
		if err := region.Valid(); err != nil {
			return cfg, fmt.Errorf("--regions: %w", err)
		}
		cfg.Regions = append(cfg.Regions, string(region))
	}
	switch {
	case o.key != "":
		cfg.Tokens = func() (probe.Tokens, error) { return signProbeTokens(o.key) }
	case o.tokens != "":
		cfg.Tokens = func() (probe.Tokens, error) { return readProbeTokens(o.tokens) }
	default:
		return cfg, nil
	}
	_, err = cfg.Tokens()
	return cfg, err
}

// signProbeTokens signs short-lived tokens. It reads the key each time, so the key can be rotated while the probe runs.
func signProbeTokens(keyFile string) (tokens probe.Tokens, err error) {
	kid, private, err := pki.LoadSigningKey(keyFile)
	if err != nil {
		return tokens, fmt.Errorf("--key: %w", err)
	}
	signer, err := token.NewSigner(kid, private)
	if err != nil {
		return tokens, err
	}
	now := time.Now()
	claims := token.Claims{User: "probe-speaker", Name: "Probe", ID: rand.Text(), Create: true, Issued: now, Expires: now.Add(12 * time.Hour)}
	if tokens.Speaker, err = signer.Mint(claims); err != nil {
		return tokens, err
	}
	claims.User, claims.Name, claims.ID, claims.Create = "probe-listener", "Probe listener", rand.Text(), false
	tokens.Listener, err = signer.Mint(claims)
	return tokens, err
}

func readProbeTokens(file string) (probe.Tokens, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return probe.Tokens{}, fmt.Errorf("--tokens: %w", err)
	}
	tokens := strings.Fields(string(text))
	if len(tokens) != 2 {
		return probe.Tokens{}, fmt.Errorf("--tokens: %s must contain two tokens, the speaker's and the listener's; found %d", file, len(tokens))
	}
	return probe.Tokens{Speaker: tokens[0], Listener: tokens[1]}, nil
}

// probeOnce runs one round and prints its results.
func probeOnce(ctx context.Context, p *probe.Probe, out io.Writer) error {
	report := p.Round(ctx)
	if ctx.Err() != nil {
		return errors.New("the check was interrupted")
	}
	if report.Err != nil {
		return fmt.Errorf("cannot speak: %w", report.Err)
	}
	fmt.Fprintf(out, "Speaker: %s\n\n", console.Printable(report.Speaker.Node))
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "REGION\tNODE\tJOIN\tDELAY\tRESULT")
	var failed []string
	for _, r := range report.Regions {
		region, result := console.Printable(r.Region), fmt.Sprintf("%d ms\t%d ms\tok", r.Join.Milliseconds(), r.Delay.Milliseconds())
		if r.Err != nil {
			failed, result = append(failed, region), "-\t-\tfailed: "+console.Printable(r.Err.Error())
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", region, console.Printable(cmp.Or(r.Node, "-")), result)
	}
	if err := table.Flush(); err != nil || len(failed) == 0 {
		return err
	}
	return fmt.Errorf("the tone was not heard in %s", strings.Join(failed, ", "))
}

// probeForever runs rounds and serves their results until ctx ends.
func probeForever(ctx context.Context, p *probe.Probe, o probeOptions, log *slog.Logger) error {
	l, err := net.Listen("tcp", o.listen)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	exported, mux := metrics.NewProbe(), http.NewServeMux()
	mux.Handle("GET /metrics", exported.Handler())
	server, served := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: 5 * time.Minute}, make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	defer server.Close()
	log.Info("probing", "metrics", "http://"+l.Addr().String()+"/metrics")
	tick := time.NewTicker(o.interval)
	defer tick.Stop()
	changes := probeLog{}
	for {
		report := p.Round(ctx)
		if ctx.Err() != nil {
			return nil
		}
		regions := map[string]metrics.ProbeRegion{}
		for _, r := range report.Regions {
			regions[r.Region] = metrics.ProbeRegion{Success: r.Err == nil, Join: r.Join, Delay: r.Delay}
		}
		exported.Record(report.Err == nil, regions)
		changes.note(log.With("node", report.Speaker.Node), "speaker", "the speaker is connected", "the probe cannot speak", report.Err)
		for _, r := range report.Regions {
			regionLog := log.With("region", r.Region, "node", r.Node)
			changes.note(regionLog, "region "+r.Region, "the region hears the tone", "the region does not hear the tone", r.Err)
		}
		select {
		case <-ctx.Done():
			return nil
		case err := <-served:
			return fmt.Errorf("serve metrics: %w", err)
		case <-tick.C:
		}
	}
}

// probeLog logs a check's first result, every failure, and the first success after a failure. It holds the last message of each check.
type probeLog map[string]string

func (l probeLog) note(log *slog.Logger, check, success, failure string, err error) {
	switch {
	case err != nil:
		l[check] = failure
		log.Warn(failure, "error", err)
	case l[check] != success:
		l[check] = success
		log.Info(success)
	}
}
