package config

import (
	"fmt"

	"rotunda"
	"rotunda/internal/network"
	"rotunda/internal/textfile"
	"rotunda/node/translate"
)

// Translation configures the server that translates live captions into the languages that a host chooses. A room's home
// calls it, so configure it on all core nodes.
type Translation struct {
	// URL (translation.url) is the URL of the server. If it ends in /translate, the server is LibreTranslate. Otherwise it is
	// an OpenAI-compatible chat endpoint, and a URL that has no path or ends in /v1 is completed to /v1/chat/completions.
	// Default: none.
	URL string `yaml:"url" help:"server that translates captions: a chat endpoint, or LibreTranslate's /translate" example:"https://llm.example.org/v1"`
	// Model (translation.model) is the model to request from a chat endpoint. Default: none, which only a server with one
	// model accepts.
	Model string `yaml:"model" help:"model of the chat endpoint that translates captions" example:"gemma3:4b"`
	// KeyFile (translation.key_file) is the file with the server's API key. Default: none.
	KeyFile string `yaml:"key_file" help:"file with the API key of the translation server" example:"/etc/rotunda/translation.key" file:"secret"`
	// Residency (translation.residency) is the mesh region in which the server is located. The server receives the captions
	// of a room that is restricted to regions only if this is one of them. Default: none; such rooms are not translated.
	Residency string `yaml:"residency" help:"mesh region in which the translation server is located" example:"eu-central"`
}

// Serves reports whether there is a server that may receive the text of a room with the given regions.
func (t Translation) Serves(regions rotunda.Fence) bool {
	return t.URL != "" && regions.Holds(rotunda.Region(t.Residency))
}

// Open returns the server's client, or nil if none is configured. It reads the key file. The configuration must be valid. An
// error starts with the key at fault. A nil network is the system's.
func (t Translation) Open(n network.Network) (*translate.Client, error) {
	if t.URL == "" {
		return nil, nil
	}
	cfg := translate.Config{URL: t.URL, Model: t.Model, Network: n}
	if t.KeyFile != "" {
		var err error
		if cfg.APIKey, err = textfile.Line(t.KeyFile); err != nil {
			return nil, fmt.Errorf("translation.key_file: %w", err)
		}
	}
	return translate.New(cfg)
}

func (t Translation) check(k *checker) {
	if _, err := translate.New(translate.Config{URL: t.URL}); err != nil && t.URL != "" {
		k.fail("translation.url", "%v", err)
	} else if t.URL == "" && t != (Translation{}) {
		k.fail("translation.url", "required when translation.model, translation.key_file or translation.residency is set")
	}
	if err := rotunda.Region(t.Residency).Valid(); err != nil && t.Residency != "" {
		k.fail("translation.residency", "%v", err)
	}
}
