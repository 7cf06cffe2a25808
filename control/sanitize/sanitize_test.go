package sanitize_test

import (
	"errors"
	"strings"
	"testing"

	"rotunda/control/sanitize"
)

// The inputs are names as keyboards, phones and word processors produce them.
func TestNames(t *testing.T) {
	const scotland = "🏴\U000E0067\U000E0062\U000E0073\U000E0063\U000E0074\U000E007F"
	for _, c := range []struct{ why, name, want string }{
		{"Khmer keyboards type a zero-width space between words", "\u179f\u17bb\u1781\u17b6\u200b\u1785\u17b6\u1793\u17cb", "\u179f\u17bb\u1781\u17b6\u200b\u1785\u17b6\u1793\u17cb"},
		{"copied Hebrew begins with a direction mark", "\u200f\u05d3\u05e0\u05d4 \u05db\u05d4\u05df", "\u05d3\u05e0\u05d4 \u05db\u05d4\u05df"},
		{"phone contacts wrap names in embedding marks", "\u202aAda Lovelace\u202c", "Ada Lovelace"},
		{"the flag of Scotland is made of tag characters", "Eilidh " + scotland, "Eilidh " + scotland},
		{"a soft hyphen from a word processor", "M\u00fcller\u00adSchmidt", "M\u00fcllerSchmidt"},
		{"copied from a spreadsheet", "Ada\tLovelace", "Ada Lovelace"},
		{"decomposed letters, as macOS writes file names", "Zoe\u0308", "Zo\u00eb"},
		{"a Persian word with its joiner", "\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645", "\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645"},
		{"isolates, as web pages copy them", "\u2068Ada\u2069", "Ada"},
		{"a byte order mark of a file", "\ufeffAda", "Ada"},
		{"zero-width spaces around it", "\u200bAda\u200b ", "Ada"},
		{"two lines of a business card", "Ada\r\nLovelace", "Ada Lovelace"},
		{"a variant of a Japanese letter", "\u845b\U000E0100\u57ce", "\u845b\U000E0100\u57ce"},
		{"a family", "Ada 👩\u200d👧", "Ada 👩\u200d👧"},
		{"a right-to-left override", "Ada\u202etsoh", "Adatsoh"},
		{"tag characters outside a flag", "Ada\U000E0068\U000E0069", "Ada"},
		{"a flag whose tags do not end", "🏴\U000E0067\U000E0062\U000E0073", "🏴"},
		{"only invisible characters", " \u200b\u3164\u200f", ""},
	} {
		if got := sanitize.Name(c.name); got != c.want {
			t.Errorf("%s: Name(%+q) = %+q, want %+q", c.why, c.name, got, c.want)
		}
		if got, err := sanitize.Line(c.name, sanitize.NameMax); got != c.want || err != nil {
			t.Errorf("%s: Line(%+q) = %+q, %v, want %+q", c.why, c.name, got, err, c.want)
		}
	}
	if got := sanitize.Name(strings.Repeat("é", 100)); got != strings.Repeat("é", sanitize.NameMax) {
		t.Errorf("Name of 100 letters = %q", got)
	}
	if got, want := sanitize.Name(strings.Repeat("é", 60)+scotland), strings.Repeat("é", 60)+"🏴"; got != want {
		t.Errorf("Name cut in a flag = %+q, want %+q", got, want)
	}
}

func TestLines(t *testing.T) {
	if got, err := sanitize.Lines(" one\r\n\ttwo\u2028three\u0007 ", 20); got != "one\n\ttwo\nthree" || err != nil {
		t.Errorf("Lines = %q, %v", got, err)
	}
	if got, err := sanitize.Line("\u202aabc\u202c", 3); got != "abc" || err != nil {
		t.Errorf("three letters between marks = %q, %v", got, err)
	}
	for _, s := range []string{"abcd", strings.Repeat(" ", 1000)} {
		if got, err := sanitize.Line(s, 3); got != "" || !errors.Is(err, sanitize.ErrLong) {
			t.Errorf("Line(%.10q) = %q, %v, want ErrLong", s, got, err)
		}
	}
}

func TestSearch(t *testing.T) {
	for _, c := range [][2]string{
		{"Zo\u00eb", "zoe\u0308"}, {"Zoe\u0308", "ZO\u00cb"}, {"Ada\u00a0Lovelace", "ada lovelace"},
		{"\u179f\u17bb\u1781\u17b6\u200b\u1785\u17b6\u1793\u17cb", "\u1781\u17b6\u1785"}, {"\u05d3\u05e0\u05d4", "\u200f\u05d3\u05e0"}, {"M\u00fcllerSchmidt", "M\u00fcller\u00adSch"},
	} {
		if !sanitize.Contains(c[1], "", c[0]) {
			t.Errorf("%+q is not found by %+q", c[0], c[1])
		}
	}
	if sanitize.Contains("Zoi", "Zo\u00eb") {
		t.Error("Zoë is found by Zoi")
	}
}

func FuzzClean(f *testing.F) {
	for _, s := range []string{"Ada", "e\u00ad\u0308", "🏴\u00ad\U000E0067\U000E0062\U000E0065\U000E007F", "a\u200b\u0301", "\r\u00ad\n", "\xff\u2028"} {
		f.Add(s, true)
		f.Add(s, false)
	}
	f.Fuzz(func(t *testing.T, s string, lines bool) {
		once := sanitize.Clean(s, lines)
		if twice := sanitize.Clean(once, lines); twice != once {
			t.Errorf("Clean(%+q) = %+q, but cleaning that again gives %+q", s, once, twice)
		}
		if strings.ContainsAny(once, "\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069\u00ad\ufeff\u2028\u2029\x00\r") {
			t.Errorf("Clean(%+q) = %+q, want no hidden characters", s, once)
		}
		if !lines && strings.ContainsAny(once, "\n\t") {
			t.Errorf("Clean(%+q) = %+q, want no line breaks or tabs", s, once)
		}
	})
}
