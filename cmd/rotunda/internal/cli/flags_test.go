package cli

import (
	"slices"
	"testing"

	"github.com/spf13/pflag"
)

func TestNormalizeFlags(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	role, name, token := flags.String("role", "", ""), flags.String("name", "", ""), flags.String("token", "", "")
	hostile := flags.StringSlice("hostile", nil, "")
	if err := flags.Parse([]string{"--role=Host", "--name=Ada", "--token=\ufeffeyJ.Ab\r", "--hostile=Replay,ALL"}); err != nil {
		t.Fatal(err)
	}
	if err := NormalizeFlags(flags); err != nil {
		t.Fatal(err)
	}
	if got, want := append([]string{*role, *name, *token}, *hostile...), []string{"host", "Ada", "eyJ.Ab", "replay", "all"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
