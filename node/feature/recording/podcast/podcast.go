// Package podcast writes the feed of a user's public recordings (RSS 2.0 with the elements that podcast apps read), and
// the tags and names of their files. It writes only to the writers that it is given.
package podcast

import (
	"cmp"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/xml"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"
	"uuid"

	"rotunda/internal/roomlink"

	"rotunda"
)

// Show holds a host's published episodes, newest first.
type Show struct {
	Host     rotunda.UserID
	Name     string // the host's name; empty if unknown
	Service  string // the name of the operator's service, which replaces an unknown Name; empty: Rotunda
	Language string // language of the newest episode; empty if unspecified
	Email    string // where directories send the code that proves ownership; may be empty
	Category string // a category of Apple Podcasts
	Explicit bool
	Bio      string // plain text; may be empty
	Avatar   string // identifies the host's picture; empty: the service's cover is used
	GUID     string // the podcast's permanent ID; empty if it has none yet
	MovedTo  string // the URL that apps should use from now on; may be empty
	Episodes []Episode
}

// Episode is the recording of one room.
type Episode struct {
	Notes
	Start       time.Time // of the room, in the time zone of its series
	Room        rotunda.RoomID
	Base        string   // of the link to the room; empty: that of the feed
	File        string   // the last element of the audio's URL
	Type        string   // the file's media type
	Size        int64    // bytes
	Transcripts []string // the languages of the transcript, as BCP 47 tags
}

// Chapter is a titled position in a recording.
type Chapter struct {
	From  time.Duration
	Title string
}

// description describes the show of a host who has no bio.
const description = "Recordings of live audio rooms"

// guidNamespace is the namespace of podcast:guid (https://podcasting2.org/docs/podcast-namespace/tags/guid).
var guidNamespace = uuid.MustParse("ead4c236-bf58-58c6-a2c6-a6b28d128cb6")

// GUID returns the podcast:guid of a podcast whose first feed has the given URL. It is a UUID of version 5 (RFC 9562 §5.5).
func GUID(feed string) string {
	_, name, _ := strings.Cut(strings.TrimRight(feed, "/"), "://")
	sum := sha1.Sum(append(guidNamespace[:], name...))
	sum[6], sum[8] = sum[6]&0x0f|0x50, sum[8]&0x3f|0x80
	return uuid.UUID(sum[:16]).String()
}

// distinctTitles returns the titles of the episodes. Those that are equal get their date, or their time if that is equal too.
func distinctTitles(episodes []Episode) []string {
	titles, count := make([]string, len(episodes)), map[string]int{}
	for _, layout := range []string{"", " (2006-01-02)", " (2006-01-02 15:04:05)"} {
		next := map[string]int{}
		for i, e := range episodes {
			if count[titles[i]] != 1 {
				titles[i] = e.Title + e.Start.Format(layout)
			}
			next[titles[i]]++
		}
		count = next
	}
	return titles
}

// Write writes the feed. base is the node's public URL, without a trailing slash.
func Write(w io.Writer, base string, s Show) error {
	name := cmp.Or(s.Name, s.Service, "Rotunda")
	self, titles := roomlink.Feed(base, s.Host), distinctTitles(s.Episodes)
	page, cover := roomlink.Host(base, s.Host), itunesImage{Href: base + "/cover.png"}
	if s.Avatar != "" { // directories need a file extension, and load a cover again only if its URL changes
		cover.Href = roomlink.HostFile(base, s.Host, fmt.Sprintf("covers/%.8x.jpg", sha256.Sum256([]byte(s.Avatar+name))))
	}
	out := rss{
		Version: "2.0", ITunes: "http://www.itunes.com/dtds/podcast-1.0.dtd", Atom: "http://www.w3.org/2005/Atom", Podlove: "http://podlove.org/simple-chapters",
		Podcast: "https://podcastindex.org/namespace/1.0",
		Channel: channel{
			Self: selfLink{Href: self, Rel: "self", Type: "application/rss+xml"}, Title: name, Link: page,
			Description: asHTML(cmp.Or(s.Bio, description)), Language: s.Language, GUID: s.GUID, MovedTo: s.MovedTo,
			Author: name, Image: cover, Explicit: s.Explicit, Category: category{s.Category}, Picture: image{cover.Href, name, page},
		},
	}
	if s.Email != "" {
		out.Channel.Owner = &owner{name, s.Email}
	}
	if out.Channel.Language == "" {
		out.Channel.Language = "en"
	}
	for n, e := range s.Episodes {
		link := roomlink.Room(cmp.Or(e.Base, base), e.Room)
		i := item{
			Title: titles[n], Link: link, GUID: guid{"false", string(e.Room)}, Date: e.Date.UTC().Format(time.RFC1123Z), Duration: int(e.Length.Seconds()),
			Description: cmp.Or(e.html(), asHTML(e.Title)),
			Sound:       enclosure{base + "/v1/rooms/" + string(e.Room) + "/recording/files/" + e.File, e.Size, e.Type},
		}
		if len(e.Chapters) > 0 {
			i.Chapters = &chapters{Version: "1.2"}
			for _, c := range e.Chapters {
				i.Chapters.All = append(i.Chapters.All, chapter{formatTime(c.From), c.Title})
			}
		}
		for _, language := range e.Transcripts {
			file := base + "/v1/rooms/" + string(e.Room) + "/recording/transcript.vtt?lang=" + url.QueryEscape(language)
			i.Transcripts = append(i.Transcripts, transcript{URL: file, Type: "text/vtt", Language: language, Rel: "captions"})
		}
		out.Channel.Items = append(out.Channel.Items, i)
	}
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	e := xml.NewEncoder(w)
	e.Indent("", " ")
	return e.Encode(out)
}

// asHTML escapes plain text for a description, which apps render as HTML.
func asHTML(text string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\n", "<br>").Replace(text)
}

func formatTime(d time.Duration) string {
	ms := d.Milliseconds()
	return fmt.Sprintf("%02d:%02d:%02d.%03d", ms/3_600_000, ms/60_000%60, ms/1000%60, ms%1000)
}

type (
	rss struct {
		XMLName xml.Name `xml:"rss"`
		Version string   `xml:"version,attr"`
		ITunes  string   `xml:"xmlns:itunes,attr"`
		Atom    string   `xml:"xmlns:atom,attr"`
		Podlove string   `xml:"xmlns:psc,attr"`
		Podcast string   `xml:"xmlns:podcast,attr"`
		Channel channel  `xml:"channel"`
	}
	channel struct {
		Self        selfLink    `xml:"atom:link"`
		Title       string      `xml:"title"`
		Link        string      `xml:"link"`
		Description string      `xml:"description"`
		Language    string      `xml:"language"`
		Picture     image       `xml:"image"`
		Author      string      `xml:"itunes:author"`
		Owner       *owner      `xml:"itunes:owner"`
		Image       itunesImage `xml:"itunes:image"`
		Explicit    bool        `xml:"itunes:explicit"`
		Category    category    `xml:"itunes:category"`
		GUID        string      `xml:"podcast:guid,omitempty"`
		MovedTo     string      `xml:"itunes:new-feed-url,omitempty"`
		Items       []item      `xml:"item"`
	}
	owner struct {
		Name  string `xml:"itunes:name"`
		Email string `xml:"itunes:email"`
	}
	selfLink struct {
		Href string `xml:"href,attr"`
		Rel  string `xml:"rel,attr"`
		Type string `xml:"type,attr"`
	}
	itunesImage struct {
		Href string `xml:"href,attr"`
	}
	category struct {
		Text string `xml:"text,attr"`
	}
	image struct {
		URL   string `xml:"url"`
		Title string `xml:"title"`
		Link  string `xml:"link"`
	}
	item struct {
		Title       string    `xml:"title"`
		Link        string    `xml:"link"`
		Description string    `xml:"description"`
		GUID        guid      `xml:"guid"`
		Date        string    `xml:"pubDate"`
		Sound       enclosure `xml:"enclosure"`
		Duration    int       `xml:"itunes:duration"`
		Chapters    *chapters `xml:"psc:chapters"`

		Transcripts []transcript `xml:"podcast:transcript"`
	}
	transcript struct {
		URL      string `xml:"url,attr"`
		Type     string `xml:"type,attr"`
		Language string `xml:"language,attr"`
		Rel      string `xml:"rel,attr"`
	}
	guid struct {
		Link string `xml:"isPermaLink,attr"`
		ID   string `xml:",chardata"`
	}
	enclosure struct {
		URL    string `xml:"url,attr"`
		Length int64  `xml:"length,attr"`
		Type   string `xml:"type,attr"`
	}
	chapters struct {
		Version string    `xml:"version,attr"`
		All     []chapter `xml:"psc:chapter"`
	}
	chapter struct {
		Start string `xml:"start,attr"`
		Title string `xml:"title,attr"`
	}
)
