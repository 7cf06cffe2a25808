package podcast

import (
	"bytes"
	"encoding/xml"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A feed has the elements that podcast apps require, and user input is escaped.
func TestFeed(t *testing.T) {
	var b bytes.Buffer
	err := Write(&b, "https://fra-1.example.org", Show{Host: "g_ada", Name: "Ada & <friends>", Language: "de", Category: "Arts", Episodes: []Episode{{
		Room: "k3v9q7m2x4ab", Language: "de", Description: "<script>\nA & B", File: "2026-03-04-ebb-flow-k3v9q7m2x4ab.opus", Type: "audio/ogg", Size: 1234,
		Title: "Ebb < flow", Date: time.Date(2026, 3, 4, 5, 6, 7, 0, time.FixedZone("", 3600)), Length: 3723500 * time.Millisecond,
		Chapters: []Chapter{{0, "Welcome"}, {3661 * time.Second, `"The moon"`}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`<title>Ada &amp; &lt;friends&gt;</title>`, `<language>de</language>`, `<itunes:explicit>false</itunes:explicit>`, `<itunes:category text="Arts">`,
		`<itunes:image href="https://fra-1.example.org/cover.png">`, `<atom:link href="https://fra-1.example.org/feeds/g_ada.xml" rel="self" type="application/rss+xml">`,
		`<title>Ebb &lt; flow</title>`, `<guid isPermaLink="false">k3v9q7m2x4ab</guid>`, `<pubDate>Wed, 04 Mar 2026 04:06:07 +0000</pubDate>`, `<itunes:duration>3723</itunes:duration>`,
		`<enclosure url="https://fra-1.example.org/v1/rooms/k3v9q7m2x4ab/recording/files/2026-03-04-ebb-flow-k3v9q7m2x4ab.opus" length="1234" type="audio/ogg">`,
		`<description>&amp;lt;script&amp;gt;&lt;br&gt;A &amp;amp; B&lt;p&gt;Kapitel`,
		`<psc:chapter start="01:01:01.000" title="&#34;The moon&#34;">`,
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the feed lacks %s", want)
		}
	}
	checkFeedRules(t, b.Bytes())
}

// feed holds the elements that feed readers use.
type feed struct {
	Version string `xml:"version,attr"`
	Channel struct {
		Title       string   `xml:"title"`
		Links       []string `xml:"link"` // the self link has no text
		Description string   `xml:"description"`
		Language    string   `xml:"language"`
		Picture     struct {
			Title string `xml:"title"`
			Link  string `xml:"link"`
		} `xml:"image"`
		Explicit string `xml:"http://www.itunes.com/dtds/podcast-1.0.dtd explicit"`
		Items    []struct {
			Title    string `xml:"title"`
			GUID     string `xml:"guid"`
			Date     string `xml:"pubDate"`
			Duration int    `xml:"http://www.itunes.com/dtds/podcast-1.0.dtd duration"`
			Sound    []struct {
				URL    string `xml:"url,attr"`
				Length int    `xml:"length,attr"`
				Type   string `xml:"type,attr"`
			} `xml:"enclosure"`
			Chapters []chapterStart `xml:"chapters>chapter"`
		} `xml:"item"`
	} `xml:"channel"`
}

// chapterStart is the start time of a chapter.
type chapterStart struct {
	Start string `xml:"start,attr"`
}

// checkFeedRules checks the main requirements of RSS 2.0 and podcast apps. It is not a full validator.
func checkFeedRules(t *testing.T, text []byte) {
	t.Helper()
	var f feed
	if err := xml.Unmarshal(text, &f); err != nil {
		t.Fatal(err)
	}
	rule := func(holds bool, what string, of any) {
		t.Helper()
		if !holds {
			t.Errorf("the feed violates the rule %q: %+v", what, of)
		}
	}
	c := f.Channel
	rule(f.Version == "2.0" && c.Title != "" && c.Description != "", "version, title and description are there", c)
	rule(!strings.ContainsAny(c.Description, "<&"), "the description reads the same as text and as HTML", c.Description)
	rule(slices.Contains(c.Links, c.Picture.Link) && c.Picture.Title == c.Title, "the picture has the channel's title and link", c.Picture)
	rule(regexp.MustCompile(`^[a-z]{2,3}(-[A-Za-z0-9]+)*$`).MatchString(c.Language), "the language is a code", c.Language)
	rule(c.Explicit == "true" || c.Explicit == "false", "explicit is true or false", c.Explicit)
	ids := map[string]bool{}
	for _, i := range c.Items {
		_, err := time.Parse(time.RFC1123Z, i.Date)
		rule(err == nil && i.Title != "" && i.GUID != "" && !ids[i.GUID] && i.Duration > 0, "each episode has a title, a date, a length and an id of its own", i)
		ids[i.GUID] = true
		rule(len(i.Sound) == 1, "an episode has one file", i.Sound)
		for _, s := range i.Sound {
			at, err := url.Parse(s.URL)
			rule(err == nil && at.IsAbs() && s.Length > 0 && strings.HasPrefix(s.Type, "audio/"), "a file has a whole address, a size and a type", s)
		}
		rule(slices.IsSortedFunc(i.Chapters, func(a, b chapterStart) int { return strings.Compare(a.Start, b.Start) }), "chapters come in order", i.Chapters)
	}
}
