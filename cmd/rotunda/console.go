package main

import (
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"rotunda/control/auth/token"
	"rotunda/node/config"
	"rotunda/node/join"
)

func newConsole(t *terminal) *cobra.Command {
	var file, data string
	c := &cobra.Command{
		Use:   "console",
		Short: "Print links to the operator console and to hosting a room",
		Long: `Print a link to the operator console, and one with which you can create rooms. Both are valid for 30 days.
Run this on a core node, as root or as the node's user.

  rotunda console`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			cfg, err := localSource(file, data).WithDefaultFile().Load()
			if err != nil {
				return err
			}
			return t.printLinks(cfg)
		},
	}
	localFlags(c, &file, &data)
	return c
}

// localFlags adds the flags with which a command finds the node on this machine.
func localFlags(c *cobra.Command, file, data *string) {
	c.Flags().StringVar(file, "config", "", "configuration file (default: "+join.DefaultFile+", if it exists)")
	c.Flags().StringVar(data, "data", "", "data directory of the node (default: that of its configuration)")
}

// localSource returns the configuration that localFlags name.
func localSource(file, data string) join.Source {
	s := join.Source{File: file, Environ: configEnviron(), Flags: map[string]string{}}
	if data != "" {
		s.Flags["data"] = absolutePath(data)
	}
	return s
}

// printLinks prints links with new tokens for the operator.
func (t *terminal) printLinks(cfg config.Config) error {
	if cfg.Tokens.SigningKey == "" {
		return errors.New("this node has no tokens.signing_key: run the command on a core node")
	}
	operator, err1 := signToken(cfg.Tokens.SigningKey, token.Claims{User: "operator", Name: "Operator", ID: rand.Text(), Operator: true}, ttlMax)
	host, err2 := signToken(cfg.Tokens.SigningKey, token.Claims{User: "host", Name: "Host", ID: rand.Text(), Create: true}, ttlMax)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	_, err := fmt.Fprintf(t.out, "Host a room:\n\n  %[1]s/#token=%[2]s\n\nOpen the operator console:\n\n  %[1]s/console#token=%[3]s\n\n"+
		"Keep these links private. They are valid for 30 days, and `rotunda console` prints new ones.\n", cfg.HTTP.Public(), host, operator)
	return err
}
