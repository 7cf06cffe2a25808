package segment

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"rotunda"
)

const (
	// labelSpeakersMax is how many speakers a label can name. It keeps file names below 255 bytes.
	labelSpeakersMax = 12
	// languageMax is the length of the longest language tag (RFC 5646 §4.4.1).
	languageMax = 35
)

// Label marks a segment of an interpretation channel. It consists of the channel's language and, in ascending order, the
// SSRCs of the speakers whose words the segment may contain: "es_17_42". Segments of the floor have the empty label.
type Label string

// NewLabel returns a label. It reports false if the language is malformed or there are too many speakers.
func NewLabel(language string, speakers []rotunda.SSRC) (Label, bool) {
	invalid := func(r rune) bool {
		return r != '-' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	}
	if language == "" || len(language) > languageMax || strings.ContainsFunc(language, invalid) || len(speakers) > labelSpeakersMax {
		return "", false
	}
	b := []byte(language)
	for _, ssrc := range slices.Sorted(slices.Values(speakers)) {
		b = strconv.AppendUint(append(b, '_'), uint64(ssrc), 10)
	}
	return Label(b), true
}

// Language returns the channel's language, or "" for the floor.
func (l Label) Language() string {
	language, _, _ := strings.Cut(string(l), "_")
	return language
}

// Speakers returns the speakers that the label names.
func (l Label) Speakers() (all []rotunda.SSRC) {
	for _, field := range strings.Split(string(l), "_")[1:] {
		ssrc, _ := strconv.ParseUint(field, 10, 32) // UnmarshalText rejects malformed labels
		all = append(all, rotunda.SSRC(ssrc))
	}
	return all
}

// UnmarshalText accepts only the empty label and the results of NewLabel, so a label from a peer is safe in a file name.
func (l *Label) UnmarshalText(text []byte) error {
	parsed := Label(text)
	if canonical, _ := NewLabel(parsed.Language(), parsed.Speakers()); canonical != parsed {
		return errors.New("invalid segment label")
	}
	*l = parsed
	return nil
}
