package recognize

import (
	"time"

	"rotunda/control/caption"
)

// Post returns l as a machine caption that is posted at the given time.
func (l Line) Post(now time.Time, language string) caption.Post {
	milliseconds := func(d time.Duration) int { return int(min(max(d, 0), caption.SpanMax).Milliseconds()) }
	return caption.Post{
		ID: l.ID, Language: language, Speaker: l.Speaker, Text: l.Text, Partial: !l.Final, Machine: true,
		DelayMs: milliseconds(now.Sub(l.End)), DurationMs: milliseconds(l.End.Sub(l.Start)),
	}
}
