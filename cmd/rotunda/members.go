package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/console"
	"rotunda/control/room"
	"rotunda/internal/english"
	"rotunda/internal/problem"
)

// adminDefault is where a node's admin endpoints are unless it is told otherwise.
const adminDefault = "127.0.0.1:9090"

func newMembers(t *terminal) *cobra.Command {
	var admin string
	var asJSON bool
	c := &cobra.Command{
		Use:   "members",
		Short: "List the nodes of a mesh",
		Long: `List the nodes of a mesh, as seen by the node at --admin. The column PROBLEM shows which nodes are missing,
unreachable, isolated or not ready, or have listeners who receive no audio. For other nodes, it shows the kinds of
their problems. Each node's problems follow the table, as "rotunda health" prints them there.

  rotunda members
  rotunda members --admin 127.0.0.1:9090 --json`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			var members []reportedMember
			if err := fromAdmin(c.Context(), admin, "/v1/members", &members); err != nil {
				return err
			}
			reports, running := reportsOf(c.Context(), admin), console.Reports{}
			for i, m := range members {
				if m.State.Up() { // a report can be a few seconds old
					members[i].Problems, running[m.ID] = reports[m.ID], reports[m.ID]
				}
			}
			if asJSON {
				return t.printJSON(members)
			}
			return t.printMembers(members, running)
		},
	}
	adminFlags(c, &admin, &asJSON)
	c.AddCommand(newMembersForget(t), newMembersRevoke(t))
	return c
}

// reportedMember is a member with the problems that it reports. Problems is nil if they are unknown.
type reportedMember struct {
	rotunda.Member
	Problems []problem.Problem `json:"problems,omitzero"`
}

func (t *terminal) printMembers(members []reportedMember, reports console.Reports) error {
	rows := [][]string{{"NODE", "REGION", "STATE", "URL", "LISTENERS", "SPEAKERS", "LOAD", "VERSION", "ROLE", "PROBLEM"}}
	var unknown []rotunda.NodeID
	for _, m := range members {
		rows = append(rows, []string{
			string(m.ID), string(m.Region), string(m.State), m.Addresses.HTTP, fmt.Sprint(m.Load.Listeners), fmt.Sprint(m.Load.Speakers),
			fmt.Sprintf("%.0f %%", m.Load.Utilization*100), m.Version, roleName(m.Edge), cmp.Or(console.Problem(m.Member), reports.Kinds(m.ID)),
		})
		if m.State.Up() && m.Problems == nil {
			unknown = append(unknown, m.ID)
		}
	}
	err := t.printTable(rows)
	if lines := reports.Lines(func(nodes []string) string { return strings.Join(nodes, ", ") }); err == nil && len(lines) > 0 {
		err = t.printLines(append([]string{""}, lines...))
	}
	if len(unknown) > 0 {
		fmt.Fprintf(t.err, "warning: this node has no report of the problems of %s: run `rotunda health` there\n", english.List(unknown))
	}
	return err
}

func roleName(edge bool) string {
	if edge {
		return "edge"
	}
	return "core"
}

func newRooms(t *terminal) *cobra.Command {
	c := &cobra.Command{
		Use:   "rooms",
		Short: "List the rooms of a mesh",
		Long: `List the rooms of a mesh, as seen by the node at --admin.

  rotunda rooms
  rotunda rooms --admin 127.0.0.1:9090 --json
  rotunda rooms end ROOM`,
	}
	c.AddCommand(newRoomsEnd(t), newRoomsTakedown(t))
	return listing(t, c, "/v1/rooms", []string{"ROOM", "STATE", "HOME", "HOST", "ON STAGE", "TITLE"}, func(r room.Summary) []string {
		return []string{string(r.ID), string(r.State), string(r.Home), cmp.Or(r.HostName, string(r.Host)), fmt.Sprint(r.Speakers), r.Title}
	})
}

// listing has c show what a node's admin address lists at path: a row for each, or all of it as JSON.
func listing[T any](t *terminal, c *cobra.Command, path string, header []string, row func(T) []string) *cobra.Command {
	var admin string
	var asJSON bool
	c.Args = cobra.NoArgs
	c.RunE = func(c *cobra.Command, _ []string) error {
		var all []T
		if err := fromAdmin(c.Context(), admin, path, &all); err != nil {
			return err
		}
		if asJSON {
			return t.printJSON(all)
		}
		rows := [][]string{header}
		for _, one := range all {
			rows = append(rows, row(one))
		}
		return t.printTable(rows)
	}
	adminFlags(c, &admin, &asJSON)
	return c
}

func adminFlags(c *cobra.Command, admin *string, asJSON *bool) {
	c.Flags().StringVar(admin, "admin", adminDefault, "admin address of a core node")
	c.Flags().BoolVar(asJSON, "json", false, "print JSON")
}

// adminOf is a client of a node's admin address, which asks nobody who they are.
func adminOf(address string) *api.Client {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	return api.New(strings.TrimRight(address, "/"), &http.Client{})
}

// fromAdmin fetches JSON from a node's admin address.
func fromAdmin(ctx context.Context, address, path string, into any) error {
	c := adminOf(address)
	return explain(c, c.Call(ctx, http.MethodGet, path, nil, into))
}

// askAdmin asks a node's admin address and returns the answer's body, to be closed: it may be long.
func askAdmin(ctx context.Context, address, method, path string, body io.Reader) (io.ReadCloser, error) {
	c := adminOf(address)
	res, err := c.Send(ctx, method, path, body, "application/json")
	if err != nil {
		return nil, explain(c, err)
	}
	return res.Body, nil
}

// explain says of an admin address's error what to do about it.
func explain(c *api.Client, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*api.Error)): // there is a node, and it says why
		return fmt.Errorf("the node at %s: %w", c.Base, err)
	}
	return fmt.Errorf("%w; set --admin to a node's admin address (admin.listen in its configuration; `rotunda up` prints it)", err)
}

// printJSON writes v for machines, on one line.
func (t *terminal) printJSON(v any) error { return json.NewEncoder(t.out).Encode(v) }

// printTable writes rows in columns, all with one Write: others may write to the same terminal or pipe (POSIX has writes of up to
// PIPE_BUF stay whole). What comes from other people (titles, names) must not move the cursor.
func (t *terminal) printTable(rows [][]string) error {
	var b bytes.Buffer
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		for i, cell := range row {
			row[i] = console.Printable(cell)
		}
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := t.out.Write(b.Bytes())
	return err
}
