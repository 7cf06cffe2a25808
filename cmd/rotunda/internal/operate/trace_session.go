package operate

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"rotunda/client/console"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/node/feature/playback"
)

// traceSession prints the listener's session that has a code.
func traceSession(ctx context.Context, t *cli.Terminal, addr, code string, asJSON bool) error {
	s, err := cli.Call(ctx, addr, playback.AdminSession, playback.SessionCall{Code: code})
	if err != nil {
		return err
	}
	if asJSON {
		return t.PrintJSON(s)
	}
	if _, err := fmt.Fprintf(t.Out, "Session %s in room %s\nVerdict: %s\n\n", s.Code, console.Printable(string(s.Room)), s.Text); err != nil {
		return err
	}
	percent := func(part, whole float64) string { return fmt.Sprintf("%.1f %%", 100*part/max(whole, 1e-3)) }
	seconds := func(n float64) string { return fmt.Sprintf("%.1f s", n) }
	rows := [][]string{{"TIME (UTC)", "NODE", "REGION", "TRANSPORT", "FIRST AUDIO", "BAD TIME", "SPEECH MISSED", "STALLS", "RECONNECTS", "BEHIND", "BLOCKED"}}
	for _, stay := range s.Stays {
		first := "-"
		if stay.FirstAudioMs > 0 {
			first = fmt.Sprintf("%d ms", stay.FirstAudioMs)
		}
		rows = append(rows, []string{
			period(stay.From, stay.Until), string(stay.Node), string(stay.Region), stay.Transport, first, percent(stay.BadSeconds, stay.Seconds),
			percent(stay.Missed, stay.Speech), strconv.Itoa(stay.Stalls), strconv.Itoa(stay.Reconnects), seconds(stay.Behind), seconds(stay.Blocked),
		})
	}
	if err := t.PrintTable(rows); err != nil || len(s.Problems) == 0 {
		return err
	}
	rows = [][]string{{}, {"PROBLEM (UTC)", "NODE", "CAUSE", "INTERRUPTED", "MISSED"}}
	for _, p := range s.Problems {
		rows = append(rows, []string{period(p.From, p.Until), string(p.Node), string(p.Cause), seconds(p.Impaired), seconds(p.Missed)})
	}
	return t.PrintTable(rows)
}

func period(from, until time.Time) string {
	return from.UTC().Format("Jan 2 15:04:05") + "–" + until.UTC().Format(time.TimeOnly)
}
