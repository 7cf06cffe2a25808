package rtc

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/pion/logging"
)

// pionLogs logs pion's warnings at debug level. Peers can provoke one with every packet, so they are no news for operators and
// cost nothing while nobody reads them.
type pionLogs struct{ logger *slog.Logger }

// NewLogger returns the logger for one part of pion.
func (p pionLogs) NewLogger(scope string) logging.LeveledLogger {
	return pionLogger{p.logger.With("pion", scope)}
}

type pionLogger struct{ logger *slog.Logger }

func (pionLogger) Trace(string)          {}
func (pionLogger) Tracef(string, ...any) {}
func (pionLogger) Debug(string)          {}
func (pionLogger) Debugf(string, ...any) {}
func (pionLogger) Info(string)           {}
func (pionLogger) Infof(string, ...any)  {}
func (pionLogger) Warn(string)           {}
func (pionLogger) Warnf(string, ...any)  {}

func (l pionLogger) Error(msg string) { l.logger.Debug(msg) }

func (l pionLogger) Errorf(format string, args ...any) {
	if l.logger.Enabled(context.TODO(), slog.LevelDebug) { // pion passes no context
		l.logger.Debug(fmt.Sprintf(format, args...))
	}
}
