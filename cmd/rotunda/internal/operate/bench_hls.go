package operate

import (
	"cmp"
	"context"
	"fmt"

	"rotunda/client/api"
	"rotunda/client/hlscrowd"
	"rotunda/cmd/rotunda/internal/cli"
)

// hlsRamp is the default number of arrivals per second with --hls.
const hlsRamp = 500

// runHLSBench runs "rotunda bench --hls".
func runHLSBench(ctx context.Context, t *cli.Terminal, link string, o benchOptions) error {
	at, err := api.ParseLink(link)
	if err != nil || at.Room == "" {
		return cli.Usagef("%q is not a room link: --hls requires one, such as http://127.0.0.1:8080/r/k3v9", link)
	}
	r, err := hlscrowd.Run(ctx, hlscrowd.Config{Node: at.Base, Room: at.Room, Listeners: o.Listeners, Ramp: cmp.Or(o.Ramp, hlsRamp), Duration: o.Duration})
	if err != nil {
		return err
	}
	if o.json {
		return t.PrintJSON(r)
	}
	fmt.Fprintf(t.Out, "%d of %d listeners received %d segments (%.1f MB) from %s.\n", r.Listeners, r.Wanted, r.Segments, float64(r.Bytes)/1e6, r.CDN)
	fmt.Fprintf(t.Out, "Interrupted: %d listeners, for at most %d ms each.\n", r.Interrupted, r.SilenceMaxMs)
	fmt.Fprintf(t.Out, "Silence that the source did not have: %d listeners, for at most %d ms each.\n", r.Missing, r.MissingMaxMs)
	fmt.Fprintf(t.Out, "Counted by the mesh, if it is full: %d listeners, from %d reports; %d reports failed.\n", r.Counted, r.Reports, r.ReportsRefused)
	fmt.Fprintf(t.Out, "Segments whose name had another body before: %d.\n", r.Conflicts)
	if r.Retries > 0 {
		fmt.Fprintf(t.Out, "Requests that were repeated: %d, for example after %q.\n", r.Retries, r.Error)
	}
	return nil
}
