package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// published maps the first cell of a row in the manual to the figure that fills its second cell.
var published = map[string]string{
	"Listeners of one room on one core":                   "Listeners of one room on one core",
	"Memory per listener":                                 "Memory per listener",
	"Traffic of a listener's event feed":                  "Traffic of a listener's event feed",
	"Joins per second on one core":                        "egress: joins per second",
	"Small rooms on one core":                             "small rooms on one core",
	"15 conversations":                                    "15 conversations: CPU",
	"15 conversations at -20 LUFS":                        "15 conversations at -20 LUFS: CPU",
	"15 lively conversations":                             "15 lively conversations: CPU",
	"15 conversations, each with a noisy microphone":      "15 conversations with a noisy microphone: CPU",
	"A listener-hour in economy quality":                  "a listener-hour of continuous speech in economy quality",
	"A listener-hour in standard quality":                 "a listener-hour of continuous speech in standard quality",
	"A listener-hour in studio quality":                   "a listener-hour of continuous speech in studio quality",
	"Memory of an idle control node":                      "idle control node: resident memory",
	"CPU of an idle control node, as a share of one core": "idle control node: CPU, share of one core",
	"Mouth to ear, p95":                                   "mouth to ear, p95",
	"The same with several open microphones":              "mouth to ear with two open microphones, p95",
	"Join to first audio packet, p95":                     "join: request to first audio packet, p95",
	"Opening a link to first audio":                       "page: from opening the link to first audio",
	"The same on a cheap phone with slow 3G":              "page: from opening the link to first audio, a cheap phone on slow 3G",
	"Mute to last packet at the speaker's node, p99":      "mute at the speaker's node: last packet forwarded there, p99",
	"Mute to last packet at another node, p99":            "mute at the speaker's node: last packet forwarded at another node, p99",
	"Raising a hand, p99":                                 "hands: 1000 raised within 2s, response time, p99",

	"Page loads per second":         "core node: page loads",
	"Traffic of a page load":        "core node: traffic of a page load",
	"New guests per second":         "core node: new guests",
	"Room tokens per second":        "core node: room tokens",
	"Referred listeners per second": "core node: referred listeners",
}

// publish replaces the results in the tables of a Markdown file. Rows whose figure was not measured stay as they are.
func publish(file string, measured []figure) error {
	page, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	lines := strings.Split(string(page), "\n")
	for i, line := range lines {
		cells := strings.Split(line, " | ")
		name := published[strings.TrimPrefix(cells[0], "| ")]
		if k := slices.IndexFunc(measured, func(f figure) bool { return f.name == name }); k >= 0 && len(cells) > 2 {
			cells[1] = measured[k].value
			lines[i] = strings.Join(cells, " | ")
		}
	}
	fmt.Printf("Measured on %s. Check the methods in %s, and the headline results in README.md.\n", processor(), file)
	return os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644)
}
