package demo

import (
	"bytes"
	"embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"rotunda"
	"rotunda/node/audio/opus"
)

//go:generate sh speech/build.sh

//go:embed speech/script.txt speech/*.opus
var speech embed.FS

// line is one turn of the conversation.
type line struct {
	speaker  int // index into speakerNames
	text     string
	audio    []byte // a complete Ogg Opus file
	duration time.Duration
}

// loadScript returns the embedded conversation.
func loadScript() (lines []line, err error) {
	script, err := speech.ReadFile("speech/script.txt")
	if err != nil {
		return nil, err
	}
	for row := range strings.Lines(string(script)) {
		name, text, _ := strings.Cut(strings.TrimSpace(row), ": ")
		l, file := line{speaker: slices.Index(speakerNames, name), text: text}, fmt.Sprintf("speech/%02d.opus", len(lines)+1)
		if l.speaker < 0 {
			return nil, fmt.Errorf("the script has an unknown speaker %q", name)
		}
		if l.audio, err = speech.ReadFile(file); err != nil {
			return nil, err
		}
		if l.duration, err = durationOf(l.audio); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		lines = append(lines, l)
	}
	return lines, nil
}

// durationOf returns the length of an Ogg Opus file.
func durationOf(file []byte) (total time.Duration, err error) {
	r, err := opus.NewReader(bytes.NewReader(file))
	for err == nil {
		var p opus.FilePacket
		p, err = r.Next()
		total += rotunda.DurationOf(p.Ticks)
	}
	if r != nil && errors.Is(err, io.EOF) {
		return total, nil
	}
	return 0, err
}
