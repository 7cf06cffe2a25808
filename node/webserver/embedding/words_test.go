package embedding

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rotunda/node/webserver/preview"
)

func TestAcceptedLanguage(t *testing.T) {
	for header, want := range map[string]string{
		"": "en", "*": "en", "sv, en-GB;q=0.8, de;q=0.5": "en", "sv, DE-ch;q=0.9": "de", "tr-TR": "tr", "ru": "ru", "ja-JP,ja;q=0.9": "ja",
		"zh-TW,zh;q=0.9": "zh-Hant", "zh-HK": "zh-Hant", "zh-MO": "zh-Hant", "zh": "zh-Hans", "zh-CN": "zh-Hans", "zh-SG": "zh-Hans",
	} {
		if got := acceptedLanguage(header); got != want {
			t.Errorf("%q: got %s, want %s", header, got, want)
		}
	}
}

// The player and the link previews have every language of the page.
func TestLanguagesOfThePage(t *testing.T) {
	files, err := filepath.Glob("../../../client/web/src/text/messages/*.json")
	if err != nil || len(files) != len(languages)-1 {
		t.Fatalf("the page has the translations %v (%v), and the player has %v", files, err, languages)
	}
	for _, file := range files {
		tag := strings.TrimSuffix(filepath.Base(file), ".json")
		if !slices.Contains(languages, tag) || (preview.Preview{Language: tag}).Invite() == (preview.Preview{}).Invite() {
			t.Errorf("the player or the link previews lack %s", tag)
		}
	}
}
