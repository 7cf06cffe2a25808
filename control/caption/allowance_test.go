package caption

import (
	"strings"
	"testing"
	"time"

	"rotunda"
)

func TestAllowance(t *testing.T) {
	var a Allowance
	now := time.Unix(1e9, 0)
	hear := func(d time.Duration) {
		for range d / rotunda.FrameDuration {
			now = now.Add(rotunda.FrameDuration)
			a.Add("ada", now)
		}
	}
	expect := func(want bool, speaker rotunda.UserID, id string, characters int) {
		t.Helper()
		if got := a.Spend(Post{Speaker: speaker, ID: id, Text: strings.Repeat("é", characters)}, now); got != want {
			t.Errorf("%d characters in the line %s of %s: accepted = %v", characters, id, speaker, got)
		}
	}
	expect(false, "ada", "1", 1)
	hear(time.Second)
	expect(false, "bob", "1", 1)
	expect(false, "ada", "1", 41)
	expect(true, "ada", "1", 30)
	expect(true, "ada", "1", 40) // only the growth costs
	expect(false, "ada", "2", 1)
	hear(time.Minute)
	expect(true, "ada", "2", TextMax-10)
	expect(false, "ada", "3", 11)
	now = now.Add(recognitionLag + time.Millisecond)
	expect(false, "ada", "2", 1)
	hear(100 * time.Millisecond)
	expect(false, "ada", "3", 5) // the saved time has expired
	expect(true, "ada", "3", 4)
}

func TestDirectionMark(t *testing.T) {
	for _, c := range [][3]string{
		{"BBC שלום לכולם", "en-US", "\u200f"}, {"Microsoft Windows نعم", "ar", "\u200f"}, {"שלום BBC", "he", ""},
		{"שלום means hello", "en", "\u200e"}, {"Hello", "he", ""}, {"He said שלום to us", "und", ""},
	} {
		if got := DirectionMark(c[0], c[1]); got != c[2] {
			t.Errorf("DirectionMark(%q, %s) = %+q, want %+q", c[0], c[1], got, c[2])
		}
	}
}
