package room

import (
	"encoding/json"
	"strings"
)

// listedTextMax is how many bytes of JSON the lists of a Text may have together. With its other fields, a Text stays below 64 KiB.
const listedTextMax = 16 << 10

// Text is the text that a room or its replay shows to its audience. The evidence of reports stores it.
type Text struct {
	Title       string   `json:"title" example:"Tides" doc:"The title of the room or, after its end, of its replay."`
	Description string   `json:"description,omitempty" example:"On the sea." doc:"The description of the room or, after its end, of its replay."`
	Rules       string   `json:"rules,omitempty" example:"Be kind." doc:"The room's rules."`
	Tags        []string `json:"tags,omitempty" nullable:"false" example:"[\"sea\"]" doc:"The room's tags."`
	Pins        []string `json:"pins,omitempty" nullable:"false" example:"[\"Chart: https://example.org\"]" doc:"The pinned links with their notes."`
	Polls       []string `json:"polls,omitempty" nullable:"false" example:"[\"Which coast? East / West\"]" doc:"The polls with their options."`
	Chapters    []string `json:"chapters,omitempty" nullable:"false" example:"[\"Welcome\"]" doc:"The titles of the replay's chapters."`
	Truncated   bool     `json:"truncated,omitempty" doc:"Whether some pins, polls or chapters are omitted, because they exceed 16 KiB."`
}

// Text returns the text that the room shows now.
func (s *State) Text() Text {
	t := Text{Title: s.Details.Title, Description: s.Details.Description, Rules: s.Details.Rules, Tags: s.Details.Tags}
	left := listedTextMax
	add := func(list *[]string, line string) {
		encoded, _ := json.Marshal(line) // a string always encodes
		if len(encoded) >= left {
			t.Truncated = true
			return
		}
		*list, left = append(*list, line), left-len(encoded)-len(",")
	}
	shown, _ := s.Pins()
	for _, p := range shown {
		add(&t.Pins, strings.TrimPrefix(p.Note+": "+p.URL, ": "))
	}
	for _, p := range s.Polls.All {
		add(&t.Polls, p.Text+" "+strings.Join(p.Options, " / "))
	}
	if s.Phase == Ended && !s.Recording.Since.IsZero() {
		t.Title, t.Description = s.ReplayTitle(), s.ReplayDescription()
		for _, c := range s.Chapters() {
			add(&t.Chapters, c.Title)
		}
	}
	return t
}
