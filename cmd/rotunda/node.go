package main

import (
	"context"
	"errors"
	"fmt"
	stdlog "log"
	"log/slog"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"rotunda/internal/hugepage"
	"rotunda/internal/logqueue"
	"rotunda/node"
	"rotunda/node/config"
	nodedrain "rotunda/node/drain"
	"rotunda/node/env"
	"rotunda/node/identity"
)

// nodeVerb is the verb that runs a node. SIGHUP does not end it.
const nodeVerb = "node"

const nodeHelp = `Run one node of a mesh. Flags override environment variables, which override the configuration file.
Keys and certificates are always given as file paths.

  rotunda node --config /etc/rotunda/node.yaml
  rotunda node --config node.yaml --check   # validate the configuration and exit
  ROTUNDA_LOG_LEVEL=debug rotunda node --config node.yaml --http-listen :8000

SIGHUP reloads the configuration file, certificates and keys without dropping sessions. It applies the
log level, the limits, the web and node certificates, the CAs, and the gossip and token keys. An invalid
file changes nothing. See docs/reference/config.md for all settings, and docs/operate/key-rotation.md
for the order in which to replace keys.

SIGTERM moves the node's clients and rooms to other nodes for up to --drain-timeout, and then stops it.
A second signal ends it at once. Ctrl-C stops a permanent node without a drain.

A minimal configuration ("rotunda certs" and "rotunda keygen" create the files):

  id: fra-1
  region: eu-central
  host: 192.0.2.7
  data: /var/lib/rotunda
  gossip: {key_file: gossip.key, label: example, seeds: ["192.0.2.7:7946", "192.0.2.8:7946"]}
  log: {control: [{id: fra-1, client: "192.0.2.7:2379"}]}
  tls: {ca: certs/ca.crt, cert: certs/fra-1.crt, key: certs/fra-1.key, region: certs/fra-1.region}
  tokens: {signing_key: token.key, guests: true}

Each node has its own id, region, host and certificate files. log.control is the same on all nodes.

An autoscaled node needs no configuration file. It fetches its certificate, keys and configuration from a
running node, renews them automatically, and drains on SIGTERM. See docs/operate/autoscaling.md.

  rotunda node --join fra-1.example.org --join-token-file /etc/rotunda/join.token`

func newNode(t *terminal) *cobra.Command {
	var file string
	var check bool
	var autoscaled autoscaledOptions
	c := &cobra.Command{
		Use:   nodeVerb + " --config FILE",
		Short: "Run one node",
		Long:  nodeHelp,
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			flags := changedKeys(c)
			joiner, err := autoscaled.client(file, flags, t.logger())
			if err != nil {
				return err
			}
			if joiner != nil {
				if err := joiner.Join(c.Context()); err != nil {
					return joinError(c.Context(), err)
				}
				file = joiner.ConfigFile()
			}
			load := func(checks ...func(config.Config) config.Problems) (config.Config, error) {
				return config.Load(file, configEnviron(), flags, append(checks, checkIdentity)...)
			}
			cfg, err := load(node.CheckFiles)
			if err != nil {
				return err
			}
			if check {
				return t.good(c.Context(), cfg)
			}
			version, revision := build()
			var level slog.LevelVar
			level.Set(levelOf(cfg.LogLevel))
			output, flush := t.queueLogs()
			defer flush()
			log := t.loggerFrom(output, &level, cfg.LogFormat)
			env.LimitHeap()
			n, err := node.New(cfg, node.Options{
				Build: node.Build{Version: version, Revision: revision}, Logger: log, DroppedLogLines: output.Dropped, Features: node.Features(),
			})
			if err != nil {
				return err
			}
			r := &reloader{node: n, load: func() (config.Config, error) { return load() }, began: cfg, level: &level, log: log.With("node", cfg.ID)}
			defer r.start(c.Context())()
			ctx, stop := context.WithCancel(c.Context())
			defer stop()
			go freeStartMemory(n.Ready(), ctx.Done())
			go hugepage.Run(ctx)
			go reportState(n.Ready(), ctx.Done())
			go feedWatchdog(ctx, n.Stalled, notifySupervisor)
			if joiner != nil {
				if !c.Flags().Changed("drain-timeout") {
					autoscaled.drainTimeout = nodedrain.DefaultDeadline
				}
				joiner.Logger = r.log
				return autoscaled.run(ctx, n, cfg, joiner, r.reload)
			}
			return runPermanent(ctx, n, autoscaled.drainTimeout)
		},
	}
	c.Flags().StringVar(&file, "config", "", "configuration file (YAML)")
	c.Flags().BoolVar(&check, "check", false, "validate the configuration and the files it refers to, then exit")
	autoscaled.addFlags(c)
	for _, k := range config.Keys() {
		c.Flags().String(k.Flag, "", k.Help+" ("+k.Env+")")
	}
	return c
}

// queueLogs returns a log output that never blocks. Until flush is called, the standard logger, which libraries use, writes to it too.
func (t *terminal) queueLogs() (output *logqueue.Writer, flush func()) {
	output, previous := logqueue.New(t.err), stdlog.Writer()
	stdlog.SetOutput(output)
	return output, func() {
		output.Flush(2 * time.Second)
		stdlog.SetOutput(previous)
	}
}

// changedKeys returns the configuration keys that flags have set.
func changedKeys(c *cobra.Command) map[string]string {
	flags := map[string]string{}
	for _, k := range config.Keys() {
		if f := c.Flags().Lookup(k.Flag); f.Changed {
			flags[k.Name] = f.Value.String()
		}
	}
	return flags
}

// runPermanent runs a node until ctx ends. If SIGTERM ended it, the node drains first.
func runPermanent(ctx context.Context, n *node.Node, drainTimeout time.Duration) error {
	running, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	defer context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), signalError{syscall.SIGTERM}) {
			n.Terminate(running, drainTimeout)
		}
		stop()
	})()
	return n.Run(running)
}

// good reports that a valid configuration is good, and prints any warnings. It returns an error instead if an external
// etcd denies access.
func (t *terminal) good(ctx context.Context, cfg config.Config) error {
	logErr := node.CheckLog(ctx, cfg, slog.New(slog.DiscardHandler))
	if _, denied := errors.AsType[config.Problems](logErr); denied {
		return logErr
	}
	fmt.Fprintf(t.out, "good: node %s in %s, page at %s\n", cfg.ID, cfg.Region, cfg.HTTP.URL)
	for _, warning := range node.Warnings(cfg) {
		fmt.Fprintf(t.err, "warning: %s\n", warning)
	}
	for _, err := range []error{node.CheckMedia(ctx, cfg), node.CheckSignIn(ctx, cfg), node.CheckPage(cfg), node.CheckDescriptors(cfg), node.CheckBranding(cfg), logErr} {
		if err != nil {
			fmt.Fprintf(t.err, "warning: %v\n", err)
		}
	}
	return nil
}

// freeStartMemory returns about 20 MiB of startup memory to the operating system once the node is ready.
func freeStartMemory(ready, stop <-chan struct{}) {
	select {
	case <-ready:
		debug.FreeOSMemory()
	case <-stop:
	}
}

// checkIdentity looks into the files that prove who the node is, so that --check finds what would keep it from starting.
func checkIdentity(cfg config.Config) config.Problems {
	var problems config.Problems
	fail := func(key string, err error) {
		if err != nil {
			problems = append(problems, config.Problem{Key: key, Text: err.Error()})
		}
	}
	if cfg.TLS.CA != "" && cfg.TLS.Cert != "" && cfg.TLS.Key != "" {
		id, err := identity.LoadNode(cfg.TLS.CA, cfg.TLS.Cert, cfg.TLS.Key, time.Now())
		if err == nil && (id.ID != cfg.ID || id.Region != cfg.Region) {
			err = fmt.Errorf("is the certificate of node %q in region %q", id.ID, id.Region)
		}
		fail("tls.cert", err)
	}
	if cfg.Gossip.KeyFile != "" {
		_, err := identity.LoadGossipKeys(cfg.Gossip.KeyFile)
		fail("gossip.key_file", err)
	}
	if cfg.Tokens.SigningKey != "" {
		_, _, err := identity.LoadSigningKey(cfg.Tokens.SigningKey)
		fail("tokens.signing_key", err)
	}
	for i, file := range cfg.Tokens.Verify {
		_, _, err := identity.LoadVerifyKey(file)
		fail(fmt.Sprintf("tokens.verify[%d]", i), err)
	}
	return problems
}
