package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/operate"
	adminport "rotunda/node/admin"
)

// AdminDefault is where a node's admin endpoints are unless it is told otherwise.
const AdminDefault = "127.0.0.1:9090"

// AdminFlags adds --admin and --json.
func AdminFlags(c *cobra.Command, admin *string, asJSON *bool) {
	c.Flags().StringVar(admin, "admin", AdminDefault, "admin address of a core node")
	c.Flags().BoolVar(asJSON, "json", false, "print JSON")
}

// Listing has c show what a node's admin address lists at path: a row for each, or all of it as JSON.
func Listing[T any](t *Terminal, c *cobra.Command, path string, header []string, row func(T) []string) *cobra.Command {
	var admin string
	var asJSON bool
	c.Args = cobra.NoArgs
	c.RunE = func(c *cobra.Command, _ []string) error {
		var all []T
		if err := FromAdmin(c.Context(), admin, path, &all); err != nil {
			return err
		}
		if asJSON {
			return t.PrintJSON(all)
		}
		rows := [][]string{header}
		for _, one := range all {
			rows = append(rows, row(one))
		}
		return t.PrintTable(rows)
	}
	AdminFlags(c, &admin, &asJSON)
	return c
}

// AdminOf is a client of a node's admin address, which asks nobody who they are.
func AdminOf(address string) *api.Client {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	return api.New(strings.TrimRight(address, "/"), &http.Client{})
}

// FromAdmin fetches JSON from a node's admin address.
func FromAdmin(ctx context.Context, address, path string, into any) error {
	c := AdminOf(address)
	return Explain(c, c.Call(ctx, http.MethodGet, path, nil, into))
}

// AskAdmin asks a node's admin address and returns the answer's body, to be closed: it may be long.
func AskAdmin(ctx context.Context, address, method, path string, body io.Reader) (io.ReadCloser, error) {
	c := AdminOf(address)
	res, err := c.Send(ctx, method, path, body, "application/json")
	if err != nil {
		return nil, Explain(c, err)
	}
	return res.Body, nil
}

// Explain says of an admin address's error what to do about it.
func Explain(c *api.Client, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*api.Error)), errors.As(err, new(*adminport.Error)): // there is a node, and it says why
		return fmt.Errorf("the node at %s: %w", c.Base, err)
	}
	return fmt.Errorf("%w; set --admin to a node's admin address (admin.listen in its configuration; `rotunda up` prints it)", err)
}

// NodeAt is the id of the node whose admin address that is, ready or not.
func NodeAt(ctx context.Context, admin string) (rotunda.NodeID, error) {
	var said struct{ Node rotunda.NodeID }
	err := FromAdmin(ctx, admin, "/readyz", &said)
	if refused, ok := errors.AsType[*api.Error](err); ok && json.Unmarshal(refused.Body, &said) == nil {
		err = nil
	}
	if err == nil && said.Node.Valid() != nil {
		err = fmt.Errorf("the node at %s did not report its ID", admin)
	}
	return said.Node, err
}

// MeshCommand completes a command that uses package operate.
func (t *Terminal) MeshCommand(c *cobra.Command, run func(context.Context, operate.Mesh, []string) error) *cobra.Command {
	admin := c.Flags().String("admin", AdminDefault, "admin address of a core node")
	if strings.Contains(c.Use, "NODE") {
		c.ValidArgsFunction = CompleteNodes(admin)
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		m := operate.Mesh{Admin: adminport.NewClient(*admin), Progress: t.Out}
		if _, err := m.Stored(c.Context()); err != nil {
			return Explain(AdminOf(*admin), err)
		}
		err := run(c.Context(), m, args)
		switch {
		case err == nil || c.Context().Err() == nil:
			return err
		case c.Name() == "undo": // without a version, it could undo one more change
			return errors.New("interrupted: repeat the command with the version to finish it")
		}
		return errors.New("interrupted: repeat the command to finish it")
	}
	return c
}
