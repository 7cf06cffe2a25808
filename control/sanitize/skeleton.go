package sanitize

import (
	"strings"
	"unicode"

	"go.mau.fi/util/confusable"
	"golang.org/x/text/unicode/norm"
)

// Skeletons returns keys for comparing names. Two names are similar if they share a key. A blank name has none.
//
// The keys are the skeletons (UTS #39 §4) of the name as written, in lower case and in upper case, without spaces, punctuation and
// symbols. One key is not enough, because similarity is not transitive: "lan" resembles both "Ian" and "Lan", which differ.
func Skeletons(name string) []string {
	written := skeleton(strings.Map(lowerExceptL, plainLetters(skeleton(name))))
	if written == "" { // the name has only symbols, such as emoji
		if name = Fold(name); name == "" {
			return nil
		}
		return []string{"w" + name}
	}
	name = plainLetters(name)
	return []string{"w" + written, "l" + skeleton(strings.ToLower(name)), "u" + skeleton(capitals(name))}
}

// skeleton returns the UTS #39 skeleton of s, without the ignored characters. It does not call confusable.Skeleton, which drops the
// characters that are newer than Go's Unicode tables.
func skeleton(s string) string {
	var b strings.Builder
	b.Grow(len(s))
	for _, r := range norm.NFD.String(s) {
		switch prototype := confusable.GetReplacement(r); {
		case optional(r):
		case prototype != "":
			b.WriteString(prototype)
		default:
			b.WriteRune(r)
		}
	}
	return norm.NFD.String(strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) && (isSymbol(r) || unicode.In(r, unicode.Z, unicode.P, unicode.Cc, unicode.Cf)) {
			return -1
		}
		return r
	}, b.String()))
}

// optional reports whether r is invisible, or is an Arabic tatweel or vowel sign, which the same name may have or omit.
func optional(r rune) bool {
	return r > unicode.MaxASCII &&
		(r == '\u0640' || r >= '\u064b' && r <= '\u0652' || unicode.In(r, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point))
}

// isSymbol is true for ™, and false for Ⓐ.
func isSymbol(r rune) bool { return unicode.IsSymbol(r) && !unicode.Is(unicode.Other_Alphabetic, r) }

// smallCapitals maps the Latin small capitals, which have no case mapping, to lower case. ĸ and ʍ are the prototypes of ᴋ and ᴍ.
var smallCapitals = func() map[rune]rune {
	letters := map[rune]rune{'ĸ': 'k', 'ʍ': 'm'}
	for i, r := range []rune("ᴀʙᴄᴅᴇꜰɢʜɪᴊᴋʟᴍɴᴏᴘꞯʀꜱᴛᴜᴠᴡxʏᴢ") {
		letters[r] = 'a' + rune(i)
	}
	return letters
}()

// plainLetters replaces styled letters, such as full-width ones and small capitals, with ordinary ones.
func plainLetters(s string) string {
	return norm.NFKC.String(strings.Map(func(r rune) rune {
		switch {
		case r <= unicode.MaxASCII:
		case smallCapitals[r] != 0:
			return smallCapitals[r]
		case isSymbol(r) && confusable.GetReplacement(r) == "": // NFKC would turn ™ into letters
			return -1
		}
		return r
	}, s))
}

// lowerExceptL lowers the case of a skeleton, in which l also stands for I.
func lowerExceptL(r rune) rune {
	if r == 'L' {
		return r
	}
	return unicode.ToLower(r)
}

// capitals returns a name as it is written in upper case.
func capitals(name string) string {
	upper, lower := 0, 0
	for _, r := range name {
		if unicode.IsUpper(r) {
			upper++
		} else if unicode.IsLower(r) {
			lower++
		}
	}
	greek := false
	return strings.Map(func(r rune) rune {
		if greek && r == '\u0301' { // Greek capitals omit the accent
			return -1
		}
		greek = r > unicode.MaxASCII && (unicode.Is(unicode.Greek, r) || greek && unicode.IsMark(r))
		if r == 'l' && upper > lower { // among capitals, it reads as I
			return r
		}
		return unicode.ToUpper(r)
	}, norm.NFD.String(strings.ReplaceAll(name, "ß", "ss")))
}
