package serve

import (
	"context"
	"fmt"
	"os/exec"
	"strings"

	"rotunda/cmd/rotunda/internal/cli"
)

// serviceName names the systemd unit and its user.
const serviceName = "rotunda"

var errNoService = cli.Usagef("--service needs systemd: in a container, leave it out (docs/operate/containers.md)")

// systemctl runs a command on the node's systemd unit.
func systemctl(ctx context.Context, args ...string) error {
	args = append(args, serviceName)
	if said, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %v: %s", strings.Join(args, " "), err, strings.TrimSpace(string(said)))
	}
	return nil
}

// startService makes the node run now and at every boot.
func startService(ctx context.Context, t *cli.Terminal) error {
	if err := systemctl(ctx, "enable", "--now"); err != nil {
		return err
	}
	fmt.Fprintln(t.Out, "The service is running. Check it with `rotunda health --ready`, and read its log with `journalctl -u rotunda`.")
	return nil
}
