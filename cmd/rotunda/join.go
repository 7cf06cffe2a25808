package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/node/config"
	"rotunda/node/identity"
	"rotunda/node/identity/enroll"
)

const (
	// joinWithin is how long a token is good where nothing else is asked for.
	joinWithin = 15 * time.Minute
	// joinPort is where it is waited for the new machine: the number of the links' port, which is UDP.
	joinPort = "7443"
	// joinedConfig is the file of the new node's configuration.
	joinedConfig = "node.yaml"
)

type joinOptions struct {
	config, dir, at, listen string
	request                 identity.NodeRequest
	region, page            string
	within                  time.Duration
}

func newJoinToken(t *terminal) *cobra.Command {
	var o joinOptions
	c := &cobra.Command{
		Use:   "join-token NODE --region REGION --host HOST --config FILE",
		Short: "Let one new machine become a node: prints a token, and waits for the machine",
		Long: `Let one new machine become a node of the mesh. It gets its certificate, the mesh's keys and a configuration like the one in
--config, for which it needs the token that this prints:

  rotunda certs join-token sin-1 --region ap-southeast --host 192.0.2.30 --page sin-1.example.org --config node.yaml

and on the new machine, while this waits:

  rotunda certs join TOKEN --dir /etc/rotunda

Run it where the authority is (ca.key in --dir). The new machine has to reach this one, at TCP port 7443 of the host in --config or
at --at. The token is good once, and for a quarter of an hour; whoever has it can become that node, so send it as you send passwords.

Exit status 0: the machine has everything. 1: nobody came in time.`,
		Args: oneArgument,
		RunE: func(c *cobra.Command, args []string) error {
			o.request.ID, o.request.Region = rotunda.NodeID(args[0]), rotunda.Region(o.region)
			if err := o.request.Valid(); err != nil {
				return usageError{err}
			}
			return joinToken(c.Context(), t, o)
		},
	}
	c.Flags().StringVar(&o.region, "region", "", "where the new node stands (needed)")
	c.Flags().StringSliceVar(&o.request.Hosts, "host", nil, "name or IP address under which the new node is reached (needed); the first one is its host, all are in its certificate")
	c.Flags().StringVar(&o.page, "page", "", "name of the new node's page, which gets a certificate by ACME (default: plain HTTP, for a proxy)")
	c.Flags().StringVar(&o.config, "config", "", "configuration of a node of the mesh, whose keys the new one gets as well (needed)")
	c.Flags().StringVar(&o.dir, "dir", "certs", "folder of the authority")
	c.Flags().StringVar(&o.at, "at", "", "host:port at which the new machine reaches this one (default: host of --config, port "+joinPort+")")
	c.Flags().StringVar(&o.listen, "listen", "", "address to wait at (default: every address, the port of --at)")
	c.Flags().DurationVar(&o.within, "within", joinWithin, "how long the token is good")
	c.Flags().DurationVar(&o.request.Life, "life", identity.NodeLife, "how long the certificate is good for")
	for _, needed := range []string{"region", "host", "config"} {
		_ = c.MarkFlagRequired(needed) // fails for a flag that does not exist
	}
	return c
}

// joinToken waits for the machine that is to become a node.
func joinToken(ctx context.Context, t *terminal, o joinOptions) error {
	a, err := identity.LoadAuthority(o.dir)
	if err != nil {
		return fmt.Errorf("no authority to sign with (--dir): %w", err)
	}
	like, err := config.Load(o.config, nil, nil)
	if err != nil {
		return err
	}
	text, shared, err := like.Another(config.Another{ID: o.request.ID, Region: o.request.Region, Host: o.request.Hosts[0], Page: o.page, Folder: filepath.Dir(o.config)})
	if err != nil {
		return err
	}
	believed, err := os.ReadFile(like.TLS.CA)
	if err != nil {
		return err
	}
	if o.at == "" {
		o.at = net.JoinHostPort(strings.Trim(like.Host, "[]"), joinPort)
	}
	host, port, err := net.SplitHostPort(o.at)
	if err != nil || host == "" {
		return usagef("--at %q is not host:port, where the new machine reaches this one", o.at)
	}
	if o.listen == "" {
		o.listen = ":" + port
	}
	l, err := net.Listen("tcp", o.listen)
	if err != nil {
		return err
	}
	defer l.Close()
	door, err := enroll.New(o.at)
	if err != nil {
		return err
	}
	fmt.Fprintf(t.err, "On the machine that is to be %s, within %v:\n\n", o.request.ID, o.within)
	fmt.Fprintf(t.out, "  rotunda certs join %s --dir /etc/rotunda\n", door.Token())
	fmt.Fprintf(t.err, "\nWaiting for it at %s.\n", o.at)
	ctx, cancel := context.WithTimeout(ctx, o.within)
	defer cancel()
	to, err := door.Serve(ctx, l, func(request []byte) (enroll.Parcel, error) {
		files, err := a.Sign(request, o.request, believed, time.Now())
		if err != nil {
			return enroll.Parcel{}, err
		}
		maps.Copy(files, shared)
		files[joinedConfig] = text
		return enroll.Parcel{Node: string(o.request.ID), Files: files}, nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("nobody came within %v: the token is good for nothing now", o.within)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(t.err, "%s has what it needs; it asked from %s.\n", o.request.ID, to)
	return nil
}

func newJoin(t *terminal) *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "join [TOKEN]",
		Short: "Make this machine the node that a token is for: certificate, keys and configuration",
		Long: `Make this machine the node that a token of ` + "`rotunda certs join-token`" + ` is for, while that still waits. Without TOKEN it is read from stdin.

  rotunda certs join TOKEN --dir /etc/rotunda
  rotunda node --config /etc/rotunda/node.yaml --check

The node's private key is made here and stays here. Nothing is ever overwritten.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				line, err := bufio.NewReader(t.in).ReadString('\n')
				if line = strings.TrimSpace(line); line == "" {
					return usagef("no token: give it behind `join`, or on stdin (%v)", err)
				}
				args = []string{line}
			}
			return becomeNode(c.Context(), t, args[0], dir)
		},
	}
	c.Flags().StringVar(&dir, "dir", ".", "folder of the files")
	return c
}

// becomeNode fetches and keeps what a token is good for.
func becomeNode(ctx context.Context, t *terminal, token, dir string) error {
	for _, name := range []string{joinedConfig, identity.AuthorityCert} { // before the token is used
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: there is a node's %s already, and nothing is overwritten", dir, name)
		}
	}
	key, request, err := identity.NewRequest()
	if err != nil {
		return err
	}
	p, err := enroll.Ask(ctx, token, request)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil { // the node may be another user's than who runs this; the keys in it are their owner's
		return err
	}
	p.Files[p.Node+".key"] = key
	if err := identity.Install(dir, p.Files); err != nil {
		return err
	}
	file := filepath.Join(dir, joinedConfig)
	fmt.Fprintf(t.out, "This machine is %s now. See whether all is well, and start it:\n\n  rotunda node --config %s --check\n", p.Node, file)
	return nil
}
