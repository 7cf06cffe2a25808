package talk

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/export"
	"rotunda/cmd/rotunda/internal/cli"
	"rotunda/control/sanitize"
	"rotunda/internal/roomlink"
)

const exportHelp = `Write the profile and the rooms of a user or a show to a new directory, as audio, transcripts, show notes and JSON.
LINK is an export link from the page, a link for hosting, or the address of a node or of a host's page.

  rotunda export 'https://live.example.org/u/USER#token=TOKEN' --out tides --mp3
  rotunda export https://live.example.org --user USER --token "$(rotunda token --sub olga --operator)"

With an operator's token, it also writes what else the mesh stores about the user, and the audit log records that.
The command exits with status 1 if anything is missing, and lists that in export.json. See docs/operate/move.md.

` + cli.SecretsHelp

func newExport(t *cli.Terminal) *cobra.Command {
	var user, token string
	o := export.Options{Progress: t.Err}
	c := &cobra.Command{
		Use: "export LINK", Short: "Download the rooms of a user or a show", Long: exportHelp, Args: cli.OneLink,
		RunE: func(c *cobra.Command, args []string) (err error) {
			link, fragment := roomlink.CutFragment(strings.TrimSpace(cli.WithLink(args)[0]))
			u, err := url.Parse(link)
			if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil {
				return cli.Usagef("the link must be like https://live.example.org/u/USER#token=TOKEN")
			}
			at := api.Target{Base: u.Scheme + "://" + u.Host, Token: cmp.Or(token, fragment.Get("token"), cli.EnvironToken())}
			if at.Token == "" {
				return cli.Usagef("the link has no token: press Copy export link in your profile, or pass --token")
			}
			if o.Client, err = api.SignIn(c.Context(), at, ""); err != nil {
				return err
			}
			_, page, _ := strings.Cut(strings.TrimSuffix(u.Path, "/"), "/u/")
			o.User = cmp.Or(rotunda.UserID(cmp.Or(strings.TrimSpace(user), page)), o.Client.User)
			o.Dir = cmp.Or(o.Dir, sanitize.Slug("export "+string(o.User), 72))
			s, err := export.Run(c.Context(), o)
			if len(s.Regions) > 0 {
				fmt.Fprintf(t.Err, "warning: rooms that are restricted to the regions %v were not searched; also export from a node there\n", s.Regions)
			}
			if err == nil && !s.Found {
				return fmt.Errorf("%s has no profile and no rooms at %s: check the ID", o.User, at.Base)
			}
			if err == nil {
				fmt.Fprintf(t.Out, "exported %s to %s (rooms: %d, recordings: %d)\n", o.User, o.Dir, s.Rooms, s.Recordings)
			}
			return err
		},
	}
	c.Flags().StringVar(&o.Dir, "out", "", "`directory` to create (default: export-USER)")
	c.Flags().StringVar(&user, "user", "", "`ID` of the user or the show (default: that in the link, or else the token's user)")
	c.Flags().StringVar(&token, "token", "", "access token (default: the token in the link, or $"+cli.EnvToken+")")
	c.Flags().BoolVar(&o.MP3, "mp3", false, "also write MP3 files, which podcast services need")
	return c
}
