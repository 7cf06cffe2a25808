package room

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

// A host must not be able to make the text too large for the request that stores a report's evidence.
func TestTextIsBounded(t *testing.T) {
	escaped := func(n int) string { return strings.Repeat("<", n) }
	s := &State{Phase: Ended, Details: Details{Title: escaped(TitleMax), Description: escaped(DescriptionMax), Rules: escaped(RulesMax)}}
	s.Recording.Since = time.Unix(2e9, 0)
	for range TagsMax {
		s.Details.Tags = append(s.Details.Tags, escaped(TagMax))
	}
	for range ChaptersMax {
		s.Recording.Edit.Chapters = append(s.Recording.Edit.Chapters, Chapter{Title: escaped(ChapterTitleMax)})
	}
	text := s.Text()
	if b, err := json.Marshal(text); err != nil || len(b) > 64<<10 || !text.Truncated || len(text.Chapters) == 0 || text.Rules != s.Details.Rules {
		t.Errorf("got %d bytes with %d chapters, truncated: %v (%v)", len(b), len(text.Chapters), text.Truncated, err)
	}
}

func TestTheOwnerIsResponsibleBesideAStandIn(t *testing.T) {
	s := &State{Phase: Live, Host: "bob", StandIn: StandIn{For: "eve"}}
	s.Recording.Owner = "ada"
	if u, _ := s.Responsible(); u != "eve" {
		t.Errorf("%s is responsible for the live room, want eve", u)
	}
	s.Phase = Ended
	if u, _ := s.Responsible(); u != "ada" {
		t.Errorf("%s is responsible for the replay, want ada", u)
	}
}
