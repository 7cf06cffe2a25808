package caption

import (
	"slices"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/unicode/bidi"
)

// EscapeVTT escapes plain text for a WebVTT cue.
func EscapeVTT(text string) string { return vttEscaper.Replace(text) }

// vttEscaper also prevents "-->" and blank lines, which would end a cue.
var vttEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\n", " ", "\r", " ")

// VoiceVTT returns a name for the tag of a WebVTT voice span. It has the fullwidth forms of &, < and >, because ffmpeg ends a tag at
// the first character reference, and shows the rest as speech.
func VoiceVTT(name string) string { return voiceEscaper.Replace(name) }

var voiceEscaper = strings.NewReplacer("&", "＆", "<", "＜", ">", "＞", "\n", " ", "\r", " ")

// DirectionMark returns the invisible character that must precede a cue whose first letter has the wrong direction, or "". Players
// take a cue's direction from that letter. Captioning software often sends its default language with any text, so the letters count too.
func DirectionMark(text, tag string) string {
	var left, right int
	startsRight := false
	for _, r := range text {
		switch p, _ := bidi.LookupRune(r); p.Class() {
		case bidi.L:
			left++
		case bidi.R, bidi.AL:
			startsRight = startsRight || left == 0
			right++
		}
	}
	if left == 0 || right == 0 {
		return ""
	}
	script, _ := language.Make(tag).Script()
	switch rightToLeft := right > left || slices.Contains(rightToLeftScripts, script.String()); {
	case rightToLeft == startsRight:
		return ""
	case rightToLeft:
		return "\u200f"
	}
	return "\u200e"
}

var rightToLeftScripts = []string{"Arab", "Hebr", "Thaa", "Syrc", "Nkoo", "Adlm", "Rohg"}
