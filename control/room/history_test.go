package room

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"rotunda"
)

// An edit of the title stores none of the long texts, and has the same effect as one that stores them.
func TestEditOmitsUnchangedTexts(t *testing.T) {
	now := time.Unix(1e9, 0)
	after := func(s *State, cmd Command) (next *State, bytes int) {
		t.Helper()
		events, err := s.Decide(now, who("ada"), cmd)
		if err != nil {
			t.Fatal(err)
		}
		next = s.Clone()
		for _, e := range events {
			data, err := json.Marshal(e)
			var stored Event
			if err := errors.Join(err, json.Unmarshal(data, &stored)); err != nil {
				t.Fatal(err)
			}
			stored.Seq = e.Seq
			next.Apply(stored)
			bytes += len(data)
		}
		return next, bytes
	}
	s, _ := after(&State{ID: "r1"}, Create{
		Title: "Tides", Description: strings.Repeat("𠀀", DescriptionMax), Rules: strings.Repeat("𠀀", RulesMax),
		Tags: []string{"sea"}, Askers: []rotunda.UserID{"bob"}, Node: "n1",
	})
	for _, edit := range []Edit{{Title: new("Waves")}, {Description: new("")}, {Tags: &[]string{}}, {Askers: &[]rotunda.UserID{"cyd"}}} {
		whole := s.Details
		switch {
		case edit.Title != nil:
			whole.Title = *edit.Title
		case edit.Description != nil:
			whole.Description = ""
		case edit.Tags != nil:
			whole.Tags = nil
		default:
			whole.Askers = *edit.Askers
		}
		next, bytes := after(s, edit)
		short := next.Details
		if !reflect.DeepEqual(whole, short) || bytes > 500 {
			t.Errorf("%+v stores %d bytes, want at most 500; same state: %v", edit, bytes, reflect.DeepEqual(whole, short))
		}
	}
}

func TestStartIsAtMostTwoYearsAhead(t *testing.T) {
	now := time.Unix(1e9, 0)
	limit := now.AddDate(2, 0, 0)
	for start, want := range map[time.Time]error{limit: nil, limit.Add(time.Second): ErrInvalid} {
		if _, err := (&State{ID: "r1"}).Decide(now, who("ada"), Create{Title: "Tides", StartsAt: &start, Node: "n1"}); !errors.Is(err, want) {
			t.Errorf("start at %v: %v, want %v", start, err, want)
		}
	}
}
