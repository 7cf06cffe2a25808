package embedding

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"rotunda"
	"rotunda/node/webserver/preview"
)

func TestGuideShowsTheOEmbedMarkup(t *testing.T) {
	var described struct{ HTML string }
	if err := json.Unmarshal(get(newHandler("*"), "/oembed?url="+node+"/r/over").Body.Bytes(), &described); err != nil {
		t.Fatal(err)
	}
	guide, err := os.ReadFile("../../../docs/develop/embed.md")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.NewReplacer("/embed/over", "/embed/ROOM", `"Over"`, `"TITLE"`).Replace(described.HTML)
	if !strings.Contains(string(guide), "\n"+want+"\n") {
		t.Errorf("the guide does not contain %s", want)
	}
}

func TestPlayerTags(t *testing.T) {
	const tags = `    <meta name="twitter:player" content="` + node + `/embed/tides" />
    <meta name="twitter:player:width" content="480" />
    <meta name="twitter:player:height" content="190" />
`
	if got := get(newHandler("*"), "/tags/tides").Body.String(); !strings.HasSuffix(got, tags) {
		t.Errorf("got tags\n%s\nwant them to end with\n%s", got, tags)
	}
	everyRoom := Server{Config{URL: node, Pages: []string{"*"}, Look: func(id rotunda.RoomID) (preview.Preview, bool) { return preview.Preview{Room: id}, true }}}
	for name, got := range map[string]string{
		"embedding is off":       get(newHandler(), "/tags/tides").Body.String(),
		"only one site is known": get(newHandler("https://blog.example.org"), "/tags/tides").Body.String(),
		"the room is unknown":    get(newHandler("*"), "/tags/none").Body.String(),
		"the room is private":    everyRoom.Discovery("pv-k3v9q7m2x4ab", nil),
	} {
		if strings.Contains(got, "twitter:player") {
			t.Errorf("%s: got tags %s, want no player", name, got)
		}
	}
}
