package cli

import "os"

// supportsColor reports whether the terminal supports ANSI colors. The legacy console prints the codes literally.
var supportsColor = os.Getenv("WT_SESSION") != "" || os.Getenv("TERM") != ""

// terminalSize returns zeros, so callers fall back to COLUMNS and LINES or to the default size.
func terminalSize(*os.File) (width, height int) { return 0, 0 }

// NotifyResize does nothing, because Windows has no resize signal.
func NotifyResize(chan<- os.Signal) {}
