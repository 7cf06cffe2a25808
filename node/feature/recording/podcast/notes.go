package podcast

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"rotunda/control/caption"
)

// Notes are the show notes of a recording. All of their text is plain text from users.
type Notes struct {
	Tags
	Language    string // of the room; selects the headings
	Description string
	Speakers    []string
	Links       []Link
}

// Link is a pinned link. Its note may be empty.
type Link struct{ Note, URL string }

// headings holds the headings of the speakers, the chapters and the links in each language.
var headings = map[string][3]string{
	"ar":      {"المتحدثون", "الفصول", "الروابط"},
	"de":      {"Mitwirkende", "Kapitel", "Links"},
	"en":      {"Speakers", "Chapters", "Links"},
	"es":      {"Participantes", "Capítulos", "Enlaces"},
	"fr":      {"Intervenants", "Chapitres", "Liens"},
	"hi":      {"वक्ता", "अध्याय", "लिंक"},
	"id":      {"Pembicara", "Bab", "Tautan"},
	"ja":      {"スピーカー", "チャプター", "リンク"},
	"pt":      {"Participantes", "Capítulos", "Links"},
	"ru":      {"Участники", "Главы", "Ссылки"},
	"tr":      {"Konuşmacılar", "Bölümler", "Bağlantılar"},
	"zh-Hans": {"发言人", "章节", "链接"},
	"zh-Hant": {"發言人", "章節", "連結"},
}

var headingLanguages = slices.Sorted(maps.Keys(headings))

// eachList calls write with the heading and the items of each list that is not empty. text and link encode the items.
func (n Notes) eachList(text, link func(string) string, write func(heading string, items []string)) {
	var speakers, chapters, links []string
	for _, name := range n.Speakers {
		speakers = append(speakers, text(name))
	}
	for _, c := range n.Chapters {
		chapters = append(chapters, timestamp(c.From)+" "+text(c.Title))
	}
	if len(chapters) == 1 && n.Chapters[0].From == 0 { // a recording without chapters has one with the room's title
		chapters = nil
	}
	for _, l := range n.Links {
		links = append(links, strings.TrimSpace(text(l.Note)+" "+link(l.URL)))
	}
	language, _ := caption.MatchLanguage(n.Language, headingLanguages)
	for i, items := range [][]string{speakers, chapters, links} {
		if len(items) > 0 {
			write(headings[cmp.Or(language, "en")][i], items)
		}
	}
}

// timestamp formats a position as podcast apps and video sites recognize it.
func timestamp(d time.Duration) string {
	seconds := int(d / time.Second)
	return strings.TrimPrefix(fmt.Sprintf("%02d:%02d:%02d", seconds/3600, seconds/60%60, seconds%60), "00:")
}

// Markdown returns the notes for a forum, with the link to the replay. They also read well as plain text.
func (n Notes) Markdown(replay string) string {
	blocks := []string{asMarkdown(n.Title), autolink(replay)}
	if n.Description != "" {
		blocks = append(blocks, asMarkdown(n.Description))
	}
	n.eachList(asMarkdown, autolink, func(heading string, items []string) {
		blocks = append(blocks, heading+"\n- "+strings.Join(items, "\n- "))
	})
	return strings.Join(blocks, "\n\n") + "\n"
}

// html returns the notes for an episode's description, which omits the title.
func (n Notes) html() string {
	out := asHTML(n.Description)
	anchor := func(url string) string { return fmt.Sprintf(`<a href="%s">%[1]s</a>`, html.EscapeString(url)) }
	n.eachList(asHTML, anchor, func(heading string, items []string) {
		out += "<p>" + heading + "<br>" + strings.Join(items, "<br>") + "</p>"
	})
	return out
}

var (
	// markup matches a URL, the start of a mention, and the characters that can start Markdown or HTML.
	markup      = regexp.MustCompile(`(?m)https?://[^\s<>]*[^\s<>.,;:!?)]|\B@|[\x60\\*\[\]<~]|\b_+|_+\b|\|\||&#?\w+;|^[ \t]*(?:[#>+=|:-]|\d+[.)](?: |$))`)
	punctuation = regexp.MustCompile(`[[:punct:]]`)
)

// asMarkdown escapes plain text for CommonMark.
func asMarkdown(text string) string {
	return markup.ReplaceAllStringFunc(text, func(match string) string {
		switch {
		case strings.HasPrefix(match, "http"):
			return autolink(match)
		case match == "@":
			return "@\u200b" // forums look for mentions after they have removed the backslashes
		}
		return punctuation.ReplaceAllString(match, `\$0`)
	})
}

// autolink encloses a URL in angle brackets, within which Markdown has no effect.
func autolink(url string) string {
	return "<" + strings.NewReplacer("<", "%3C", ">", "%3E", " ", "%20").Replace(url) + ">"
}
