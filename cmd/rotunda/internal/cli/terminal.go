package cli

import (
	"io"
	"log/slog"
	"os"

	"github.com/lmittmann/tint"
)

// Terminal is where a verb reads from and writes to.
type Terminal struct {
	In            io.Reader
	Out, Err      io.Writer
	ErrIsTerminal bool
	Color         bool // on Err
	Began         bool // a verb was found and its flags understood
}

// NewTerminal returns a terminal with the given streams.
func NewTerminal(in io.Reader, out, err io.Writer) *Terminal {
	t := &Terminal{In: in, Out: out, Err: err, ErrIsTerminal: IsTerminal(err)}
	t.Color = t.ErrIsTerminal && supportsColor && os.Getenv("NO_COLOR") == "" || os.Getenv("CLICOLOR_FORCE") == "1"
	return t
}

// IsTerminal reports whether w shows to a person.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull) // a character device, but nobody watches it
	return err != nil || !os.SameFile(info, null)
}

// ShowsSecrets reports whether Out may get a secret that the user has not asked for. A container's output is also its log, even on a terminal.
func (t *Terminal) ShowsSecrets() bool { return IsTerminal(t.Out) && !InContainer() }

// Logger logs to stderr: in text to a person and in JSON to a machine.
func (t *Terminal) Logger() *slog.Logger { return t.LoggerFrom(t.Err, slog.LevelInfo, "") }

// LevelOf is the level of that name (config's log_level); info where there is no such level.
func LevelOf(name string) slog.Level {
	var level slog.Level
	if err := level.UnmarshalText([]byte(name)); err != nil {
		return slog.LevelInfo
	}
	return level
}

// LoggerFrom is logger with a level that may change, in text or JSON where format says so.
func (t *Terminal) LoggerFrom(out io.Writer, least slog.Leveler, format string) *slog.Logger {
	if format == "text" || format != "json" && t.ErrIsTerminal {
		return slog.New(tint.NewTextHandler(out, &tint.Options{Level: least, TimeFormat: "15:04:05.000", NoColor: !t.Color}))
	}
	return slog.New(slog.NewJSONHandler(out, &slog.HandlerOptions{Level: least, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.Kind() == slog.KindDuration { // it would be a bare number, of nanoseconds
			a.Value = slog.StringValue(a.Value.Duration().String())
		}
		return a
	}}))
}

// CheckBinary returns an error if a backup would pass through a terminal, which changes its bytes. stream is In or Out.
func CheckBinary(stream any) error {
	if f, ok := stream.(*os.File); ok && IsTerminal(f) {
		return Usagef("a terminal would damage the backup: redirect it, and omit -t from docker, kubectl and ssh")
	}
	return nil
}
