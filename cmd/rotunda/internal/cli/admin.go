package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/operate"
	"rotunda/internal/localsocket"
	"rotunda/node/ops/admin"
)

// AdminDefault is the default admin address of a node.
const AdminDefault = "127.0.0.1:9090"

// CallTimeout limits a request that a node answers at once.
const CallTimeout = 15 * time.Second

// AdminClient returns a client without a timeout. addr is a URL, or a host and a port.
func AdminClient(addr string) admin.Client {
	if !strings.Contains(addr, "://") {
		addr = "http://" + addr
	}
	transport := admin.Transport{TCP: http.DefaultTransport, Local: localsocket.System(), Key: AdminKey}
	return admin.Client{Base: strings.TrimRight(addr, "/"), HTTP: &http.Client{Transport: transport}}
}

// Call calls a route of the node at addr, with a timeout. Its errors are ready to print.
func Call[In, Out any](ctx context.Context, addr string, route admin.Route[In, Out], in In) (Out, error) {
	c := AdminClient(addr)
	c.Timeout = CallTimeout
	out, err := route.Call(ctx, c, in)
	return out, Explain(addr, err)
}

// Get is like Call, for a route without input.
func Get[Out any](ctx context.Context, addr string, route admin.Route[admin.None, Out]) (Out, error) {
	return Call(ctx, addr, route, admin.None{})
}

// Await is like Call, but waits until the node has finished or ctx ends.
func Await[In, Out any](ctx context.Context, addr string, route admin.Route[In, Out], in In) (Out, error) {
	out, err := route.Call(ctx, AdminClient(addr), in)
	return out, Explain(addr, err)
}

// Open is like Await, but returns the response. The caller must close its body.
func Open[In, Out any](ctx context.Context, addr string, route admin.Route[In, Out], in In) (*http.Response, error) {
	res, err := route.Open(ctx, AdminClient(addr), in)
	return res, Explain(addr, err)
}

// Explain adds the node's address to an error response, and a hint about --admin to an error in reaching the node.
func Explain(addr string, err error) error {
	switch {
	case err == nil || errors.Is(err, admin.ErrKeyFile):
		return err
	case errors.As(err, new(*admin.Error)):
		return fmt.Errorf("the node at %s: %w", AdminClient(addr).Base, err)
	}
	return fmt.Errorf("%w; set --admin to a node's admin address (admin.listen in its configuration; `rotunda up` prints it)", err)
}

// NodeAt returns the ID of the node at addr, even if it is not ready.
func NodeAt(ctx context.Context, addr string) (rotunda.NodeID, error) {
	ready, err := Get(ctx, addr, admin.Readyz)
	if refused, ok := errors.AsType[*admin.Error](err); ok && json.Unmarshal(refused.Body, &ready) == nil {
		err = nil
	}
	if err == nil && ready.Node.Valid() != nil {
		err = fmt.Errorf("the node at %s did not report its ID", addr)
	}
	return ready.Node, err
}

// MeshCommand completes a command that uses package operate.
func (t *Terminal) MeshCommand(c *cobra.Command, run func(context.Context, operate.Mesh, []string) error) *cobra.Command {
	addr := c.Flags().String("admin", AdminDefault, "admin address of a core node")
	if strings.Contains(c.Use, "NODE") {
		c.ValidArgsFunction = CompleteNodes
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		m := operate.Mesh{Admin: AdminClient(*addr), Progress: t.Out}
		if _, err := m.Stored(c.Context()); err != nil {
			return Explain(*addr, err)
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
