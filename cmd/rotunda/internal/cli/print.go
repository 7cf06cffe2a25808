package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"rotunda/client/console"
)

// PrintJSON writes v for machines, on one line.
func (t *Terminal) PrintJSON(v any) error { return json.NewEncoder(t.Out).Encode(v) }

// PrintTable writes rows in columns, all with one Write: others may write to the same terminal or pipe (POSIX has writes of up to
// PIPE_BUF stay whole). What comes from other people (titles, names) must not move the cursor.
func (t *Terminal) PrintTable(rows [][]string) error {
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
	_, err := t.Out.Write(b.Bytes())
	return err
}

// PrintLines writes lines with one Write.
func (t *Terminal) PrintLines(lines []string) error {
	_, err := t.Out.Write([]byte(strings.Join(lines, "\n") + "\n"))
	return err
}

// RoleName returns "edge" or "core".
func RoleName(edge bool) string {
	if edge {
		return "edge"
	}
	return "core"
}
