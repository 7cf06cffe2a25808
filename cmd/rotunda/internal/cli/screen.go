package cli

import (
	"io"
	"os"
	"strconv"
)

// What a terminal that does not say has.
const (
	widthUsual  = 80
	heightUsual = 24
)

// OutIsScreen reports whether stdout is a terminal that understands where to put its cursor.
func (t *Terminal) OutIsScreen() bool {
	kind := os.Getenv("TERM")
	return IsTerminal(t.Out) && kind != "" && kind != "dumb"
}

// Width is how wide lines may be: as wide as stdout's terminal, and as they like in a pipe (0).
func (t *Terminal) Width() int {
	if !IsTerminal(t.Out) {
		return 0
	}
	width, _ := ScreenSize(t.Out)
	return width
}

// ScreenSize is how many columns and lines w has: as the terminal says, else the environment, else the usual.
func ScreenSize(w io.Writer) (width, height int) {
	width, height = sizeFrom("COLUMNS", widthUsual), sizeFrom("LINES", heightUsual)
	f, ok := w.(*os.File)
	if !ok {
		return width, height
	}
	if columns, lines := terminalSize(f); columns > 0 && lines > 0 {
		return columns, lines
	}
	return width, height
}

func sizeFrom(variable string, usual int) int {
	if n, err := strconv.Atoi(os.Getenv(variable)); err == nil && n > 0 && n < 10_000 {
		return n
	}
	return usual
}
