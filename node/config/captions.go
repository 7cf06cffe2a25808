package config

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/internal/network"
	"rotunda/internal/textfile"
	"rotunda/node/recognize"
)

const (
	captionRoomsDefault = 4
	captionRoomsMax     = 10_000
)

// Captions configures the speech recognizer that hosts can switch on for machine captions. A room's home runs it, so
// configure it on all nodes.
type Captions struct {
	// Command (captions.command) is a program and its arguments. The program reads 16 kHz, 16-bit mono PCM and prints one
	// line for each utterance. It runs without a shell, once for each speaker. A single string is split at spaces. This
	// cannot be combined with captions.url. Default: none.
	Command []string `yaml:"command" help:"speech recognizer that reads PCM and prints lines: program and arguments" example:"[pocketsphinx_continuous, -infile, /dev/stdin]"`
	// URL (captions.url) is the URL of a recognition server: http or https for an OpenAI-compatible server or
	// whisper.cpp, ws or wss for a Vosk server. Default: none.
	URL string `yaml:"url" help:"speech recognition server: http(s):// for OpenAI-compatible, ws(s):// for Vosk" example:"https://speech.example.org/v1"`
	// Model (captions.model) is the model to request from an OpenAI-compatible server. Default: gpt-transcribe at api.openai.com,
	// otherwise whisper-1.
	Model string `yaml:"model" help:"model of an OpenAI-compatible recognition server" example:"whisper-large-v3"`
	// KeyFile (captions.key_file) is the file with the server's API key. Default: none.
	KeyFile string `yaml:"key_file" help:"file with the API key of the recognition server" example:"/etc/rotunda/speech.key" file:"secret"`
	// Residency (captions.residency) is the mesh region in which the server is located. The server receives the audio of
	// a room that is restricted to regions only if this is the node's own region. Default: none; such rooms cannot use
	// the server.
	Residency string `yaml:"residency" help:"mesh region in which the recognition server is located" example:"eu-central"`
	// Language (captions.language) is the BCP 47 tag of a recognizer that understands only one language. It overrides
	// the language of each room. Default: the room's caption language.
	Language string `yaml:"language" help:"language of a recognizer that understands only one" example:"en"`
	// Rooms (captions.rooms) is the maximum number of rooms that this node transcribes at once. Further rooms wait.
	// Default: 4.
	Rooms int `yaml:"rooms" help:"maximum rooms that this node transcribes at once" example:"20"`
}

// Enabled reports whether a recognizer is configured.
func (c Captions) Enabled() bool { return len(c.Command) > 0 || c.URL != "" }

// RoomsMax returns the maximum number of rooms that the node transcribes at once.
func (c Captions) RoomsMax() int { return cmp.Or(c.Rooms, captionRoomsDefault) }

// Within reports whether the recognizer of a node in the given region keeps audio in that region.
func (c Captions) Within(region rotunda.Region) bool {
	return len(c.Command) > 0 || rotunda.Region(c.Residency) == region
}

// args returns the command's program and arguments.
func (c Captions) args() []string {
	if len(c.Command) == 1 {
		return strings.Fields(c.Command[0])
	}
	return c.Command
}

// Open returns the configured recognizer. It reads the key file and checks that the program exists. The configuration
// must be valid. An error starts with the key at fault. A nil network is the system's.
func (c Captions) Open(n network.Network) (recognize.Recognizer, error) {
	cfg := recognize.Config{Command: c.args(), URL: c.URL, Model: c.Model, Network: n}
	if len(cfg.Command) > 0 {
		if _, err := exec.LookPath(cfg.Command[0]); err != nil {
			return nil, fmt.Errorf("captions.command: %w", err)
		}
	}
	if c.KeyFile != "" {
		var err error
		if cfg.APIKey, err = textfile.Line(c.KeyFile); err != nil {
			return nil, fmt.Errorf("captions.key_file: %w", err)
		}
	}
	r, err := recognize.New(cfg)
	if err != nil {
		return nil, fmt.Errorf("captions.key_file: %w", err)
	}
	return r, nil
}

func (c Captions) check(k *checker) {
	switch {
	case len(c.Command) > 0 && c.URL != "":
		k.fail("captions.url", "cannot be combined with captions.command")
	case c.URL != "":
		if _, err := recognize.New(recognize.Config{URL: c.URL}); err != nil {
			k.fail("captions.url", "%v", err)
		}
	case c.Model+c.KeyFile+c.Residency != "":
		k.fail("captions.url", "required when captions.model, captions.key_file or captions.residency is set")
	}
	switch args := c.args(); {
	case len(c.Command) == 0:
	case len(args) == 0 || args[0] == "":
		k.fail("captions.command", "names no program")
	case len(c.Command) == 1 && strings.ContainsAny(c.Command[0], `"'|<>;&$`):
		k.fail("captions.command", "runs without a shell: write a list, such as [sh, -c, 'COMMAND']")
	case !filepath.IsAbs(args[0]) && filepath.Base(args[0]) != args[0]:
		k.fail("captions.command", "%.80q must be an absolute path or the name of a program in PATH", args[0])
	}
	if err := rotunda.Region(c.Residency).Valid(); err != nil && c.Residency != "" {
		k.fail("captions.residency", "%v", err)
	}
	if _, err := caption.ParseLanguage(c.Language); err != nil && c.Language != "" {
		k.fail("captions.language", "%.40q is not a language tag such as en or pt-BR", c.Language)
	}
	if c.Rooms < 0 || c.Rooms > captionRoomsMax {
		k.fail("captions.rooms", "%d is not between 1 and %d", c.Rooms, captionRoomsMax)
	}
}
