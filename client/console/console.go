// Package console draws what the operator's commands show in a terminal: tables that fit a width and a height. They hold no
// escape codes, so the same lines serve a screen, a dumb terminal and a pipe.
//
// A line is never wider than asked for, and a screen never higher. Text by other people, such as titles and names, cannot move the
// cursor. The functions are pure and may be called concurrently.
package console

import (
	"fmt"
	"math"
	"strings"
	"time"

	"rotunda"
)

// column is a column of a table.
type column struct {
	name  string
	right bool // numbers
	grow  bool // takes the remaining width, and is cut if there is too little
}

// table lays rows out in columns, at most width wide; 0: no limit. Columns that do not fit are left out from the right,
// growing ones last.
func table(width int, columns []column, rows [][]string) []string {
	sizes := make([]int, len(columns))
	for i, c := range columns {
		sizes[i] = Width(c.name)
		for _, r := range rows {
			sizes[i] = max(sizes[i], Width(Printable(r[i])))
		}
	}
	shown := fit(width, columns, sizes)
	lines := []string{line(columns, sizes, shown, func(i int) string { return columns[i].name })}
	for _, r := range rows {
		lines = append(lines, line(columns, sizes, shown, func(i int) string { return Printable(r[i]) }))
	}
	return lines
}

const (
	between = 2 // spaces between columns
	growMin = 8 // least width of a growing column
)

// fit chooses the columns to show and cuts the growing ones.
func fit(width int, columns []column, sizes []int) (shown []bool) {
	shown = make([]bool, len(columns))
	total := -between
	for i := range columns {
		shown[i] = true
		total += sizes[i] + between
	}
	if width <= 0 {
		return shown
	}
	for i := range columns {
		if columns[i].grow && total > width {
			cut := min(total-width, max(sizes[i]-growMin, 0))
			sizes[i] -= cut
			total -= cut
		}
	}
	for i := len(columns) - 1; i > 0 && total > width; i-- {
		if !columns[i].grow {
			shown[i] = false
			total -= sizes[i] + between
		}
	}
	for i := len(columns) - 1; i > 0 && total > width; i-- {
		if shown[i] {
			shown[i] = false
			total -= sizes[i] + between
		}
	}
	sizes[0] = min(sizes[0], width)
	return shown
}

func line(columns []column, sizes []int, shown []bool, cell func(int) string) string {
	var b strings.Builder
	first := true
	for i, c := range columns {
		if !shown[i] {
			continue
		}
		if !first {
			b.WriteString(strings.Repeat(" ", between))
		}
		first = false
		text := Cut(cell(i), sizes[i])
		pad := strings.Repeat(" ", sizes[i]-Width(text))
		if c.right {
			b.WriteString(pad + text)
		} else {
			b.WriteString(text + pad)
		}
	}
	return strings.TrimRight(b.String(), " ")
}

// Printable replaces characters that a terminal would not print as they are.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 || r >= 0x202a && r <= 0x202e || r >= 0x2066 && r <= 0x2069 {
			return '\ufffd'
		}
		return r
	}, s)
}

// Width returns how many terminal columns a text takes: two for East Asian characters and emoji, none for combining marks.
func Width(s string) (n int) {
	for _, r := range s {
		n += wide(r)
	}
	return n
}

func wide(r rune) int {
	switch {
	case r >= 0x300 && r <= 0x36f, r == 0x200b, r == 0x200d, r >= 0xfe00 && r <= 0xfe0f, r >= 0x20d0 && r <= 0x20ff:
		return 0
	case r >= 0x1100 && r <= 0x115f, r >= 0x2e80 && r <= 0xa4cf, r >= 0xac00 && r <= 0xd7a3, r >= 0xf900 && r <= 0xfaff,
		r >= 0xfe30 && r <= 0xfe6f, r >= 0xff00 && r <= 0xff60, r >= 0x1f300 && r <= 0x1faff, r >= 0x20000 && r <= 0x3fffd:
		return 2
	}
	return 1
}

// Cut shortens a text to a width, and ends it with an ellipsis if something is missing.
func Cut(s string, width int) string {
	if Width(s) <= width {
		return s
	}
	n := 0
	for i, r := range s {
		if n+wide(r) > width-1 {
			return s[:i] + strings.Repeat("…", min(1, width))
		}
		n += wide(r)
	}
	return s
}

// none is shown for what is unknown.
const none = "–"

func count(n int) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func millis(f float64) string {
	switch {
	case math.Abs(f) < 9.95:
		return fmt.Sprintf("%.1f ms", f)
	case math.Abs(f) < 9999.5:
		return fmt.Sprintf("%.0f ms", f)
	}
	return fmt.Sprintf("%.0f s", f/1000)
}

func percent(f float64) string {
	if f > 0 && f < .0005 {
		return "<0.1 %"
	}
	return fmt.Sprintf("%.1f %%", 100*f)
}

func orNone[T ~string](s T) string {
	if s == "" {
		return none
	}
	return string(s)
}

func plural(n int, one, many string) string {
	if n == 1 {
		return count(n) + " " + one
	}
	return count(n) + " " + many
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05") + " UTC" }

// rtt is the network distance of two members, if both are known.
func rtt(a, b rotunda.Member) string {
	if a.ID == b.ID || a.ID == "" || a.Coordinate.Error >= 1 || b.Coordinate.Error >= 1 {
		return none
	}
	return millis(float64(a.Coordinate.Distance(b.Coordinate).Microseconds()) / 1000)
}
