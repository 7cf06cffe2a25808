// Package export writes the rooms of a user or a show to a directory, as audio, transcripts, show notes and JSON.
//
// Invariant: Run succeeds only if nothing is missing, and a file has its final name only if it was received whole.
package export

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/room"
	"rotunda/control/sanitize"
	"rotunda/internal/wait"
)

const (
	// attemptsMax is how often a request is sent to a node that asks the client to retry.
	attemptsMax = 5
	// requestTimeout limits one request. It includes the encoding of an MP3 file, which a node allows an hour.
	requestTimeout = 2 * time.Hour
	// slugMax limits the characters of a title or a language in a file name, so that the name stays below 255 bytes.
	slugMax = 40
)

// Options selects what to export.
type Options struct {
	Client   *api.Client
	User     rotunda.UserID // or a show
	Dir      string         // must be empty or absent
	MP3      bool           // also write MP3 files
	Progress io.Writer
}

// Summary is the content of export.json, which is written last.
type Summary struct {
	User       rotunda.UserID `json:"user"`
	Source     string         `json:"source"`
	At         time.Time      `json:"at"`
	Rooms      int            `json:"rooms"`
	Recordings int            `json:"recordings"`
	Missing    []string       `json:"missing"`
	// Regions have restricted rooms that the node could not search.
	Regions []rotunda.Region `json:"regionsNotSearched,omitempty"`
	// Found is false if the user has no profile and no rooms.
	Found bool `json:"-"`
}

type exporter struct {
	Options
	root    *os.Root
	summary Summary
}

// listing is a page of the route getExport.
type listing struct {
	Profile map[string]any
	Avatar  string
	Rooms   []struct {
		Room      room.View
		Recording bool
	}
	Regions    []rotunda.Region
	Operator   bool
	NextCursor string
}

// Run writes an export. It continues after a file that it cannot get, and then returns an error.
func Run(ctx context.Context, o Options) (Summary, error) {
	x := &exporter{Options: o, summary: Summary{User: o.User, Source: o.Client.Base, At: time.Now().UTC(), Missing: []string{}}}
	if entries, _ := os.ReadDir(o.Dir); len(entries) > 0 { // an earlier export may have audio that was withdrawn since
		return x.summary, fmt.Errorf("%s is not empty: choose another directory with --out", o.Dir)
	}
	var first listing
	list := "/v1/hosts/" + url.PathEscape(string(o.User)) + "/export?cursor="
	err := x.decode(ctx, list, &first)
	if err == nil {
		err = os.MkdirAll(o.Dir, 0o700)
	}
	if err == nil {
		x.root, err = os.OpenRoot(o.Dir)
	}
	if err != nil {
		return x.summary, err
	}
	defer x.root.Close()
	x.summary.Regions, x.summary.Found = first.Regions, len(first.Profile) > 1 // it always has the ID
	x.writeJSON("profile.json", first.Profile)
	if first.Avatar != "" {
		x.download(ctx, "picture", first.Avatar)
	}
	for page := first; ; {
		for _, r := range page.Rooms {
			x.writeRoom(ctx, r.Room, r.Recording)
		}
		next := page.NextCursor
		if page = (listing{}); next == "" || !x.check("the list of rooms", x.decode(ctx, list+next, &page)) {
			break
		}
	}
	if first.Operator && !o.User.IsShow() {
		x.writeUserData(ctx)
	}
	x.writeJSON("export.json", x.summary)
	if n := len(x.summary.Missing); n > 0 {
		return x.summary, cmp.Or(context.Cause(ctx), fmt.Errorf("the export is incomplete: export.json lists what is missing (%d)", n))
	}
	return x.summary, nil
}

// writeRoom writes the directory of one room.
func (x *exporter) writeRoom(ctx context.Context, v room.View, recorded bool) {
	title := v.Title
	if v.Recording != nil {
		title = cmp.Or(v.Recording.Title, title)
	}
	date := cmp.Or(v.StartedAt, v.StartsAt, &v.CreatedAt).UTC().Format(time.DateOnly)
	dir := "rooms/" + sanitize.Slug(date+" "+title, len(date)+1+slugMax) + "-" + sanitize.Slug(string(v.ID), 64)
	fmt.Fprintln(x.Progress, dir)
	x.summary.Rooms, x.summary.Found = x.summary.Rooms+1, true
	x.writeJSON(dir+"/room.json", v)
	if recorded {
		x.writeRecording(ctx, dir, api.RoomPath(v.ID, "/recording"))
	}
}

// writeRecording writes the audio of each channel, the notes and the transcripts.
func (x *exporter) writeRecording(ctx context.Context, dir, from string) {
	var index struct {
		Notes     string
		Complete  bool
		Languages []string
	}
	var raw json.RawMessage
	err := x.decode(ctx, from, &raw)
	if e, ok := errors.AsType[*api.Error](err); ok && bytes.Contains(e.Body, []byte(":problem:nothing-kept")) { // nobody who consented has spoken
		fmt.Fprintf(x.Progress, "  no audio: %s\n", e.Detail)
		return
	}
	if !x.check(dir+"/audio.opus", err) || !x.check(dir+"/recording.json", json.Unmarshal(raw, &index)) {
		return
	}
	x.summary.Recordings++
	x.writeJSON(dir+"/recording.json", raw)
	x.check(dir+"/notes.md", x.write(dir+"/notes.md", bytes.NewBufferString(index.Notes)))
	if !index.Complete {
		x.check(dir+"/audio.opus", errors.New("the recording has gaps, or a node that stores a part is unreachable; see recording.json"))
	}
	for _, language := range append([]string{""}, index.Languages...) {
		name, query := dir+"/"+sanitize.Slug("audio "+language, slugMax), "?lang="+url.QueryEscape(language)
		x.download(ctx, name+".opus", from+".opus"+query)
		if x.MP3 {
			x.download(ctx, name+".mp3", from+"/files/audio.mp3"+query)
		}
	}
	var transcript struct {
		Languages []string
		Truncated bool
	}
	if x.check(dir+"/transcript", x.decode(ctx, from+"/transcript", &transcript)) && transcript.Truncated {
		x.check(dir+"/transcript", errors.New("it ends early, because it reached its size limit"))
	}
	for _, language := range transcript.Languages {
		name, query := dir+"/"+sanitize.Slug("transcript "+language, slugMax), "?lang="+url.QueryEscape(language)
		x.download(ctx, name+".json", from+"/transcript"+query)
		x.download(ctx, name+".vtt", from+"/transcript.vtt"+query)
		x.download(ctx, name+".txt", from+"/transcript.txt"+query)
	}
}

// writeUserData writes what the mesh stores about the user besides their own rooms, which only an operator can get.
func (x *exporter) writeUserData(ctx context.Context) {
	var all struct {
		Account    json.RawMessage                   `json:"account"`
		Rooms      map[rotunda.RoomID]map[string]any `json:"rooms"`
		NextCursor string                            `json:"nextCursor,omitempty"`
	}
	for ok := true; ok; ok = ok && all.NextCursor != "" {
		from := "/v1/operator/users/" + url.PathEscape(string(x.User)) + "/data?cursor=" + all.NextCursor
		all.NextCursor = ""
		ok = x.check("personal-data.json", x.decode(ctx, from, &all)) // each page adds to the map
	}
	for _, id := range slices.Sorted(maps.Keys(all.Rooms)) {
		if from, ok := all.Rooms[id]["voice"].(string); ok {
			name := "voice/" + sanitize.Slug(string(id), 64) + ".opus"
			all.Rooms[id]["voice"] = name
			x.download(ctx, name, from)
		}
	}
	x.summary.Found = x.summary.Found || len(all.Rooms) > 0
	x.writeJSON("personal-data.json", all)
}

// check reports whether err is nil. Otherwise it records that something is missing.
func (x *exporter) check(what string, err error) bool {
	if err != nil {
		x.summary.Missing = append(x.summary.Missing, fmt.Sprintf("%s: %v", what, err))
		fmt.Fprintf(x.Progress, "missing: %s: %v\n", what, err)
	}
	return err == nil
}

// get passes the response to a request to read. It retries if the node asks for that.
func (x *exporter) get(ctx context.Context, from string, read func(*http.Response) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for attempt := 1; ; attempt++ {
		res, err := x.Client.Send(ctx, http.MethodGet, path.Join("/", from), nil, "*/*")
		if err == nil {
			defer res.Body.Close()
			return read(res)
		}
		if e, ok := errors.AsType[*api.Error](err); !ok || e.RetryAfter == 0 || attempt == attemptsMax || !wait.Sleep(ctx, e.RetryAfter) {
			return err
		}
	}
}

func (x *exporter) decode(ctx context.Context, from string, into any) error {
	return x.get(ctx, from, func(res *http.Response) error { return json.NewDecoder(res.Body).Decode(into) })
}

// pictureExtensions has the extensions of the files whose type only the response says.
var pictureExtensions = map[string]string{"image/png": ".png", "image/jpeg": ".jpg"}

func (x *exporter) download(ctx context.Context, name, from string) {
	x.check(name, x.get(ctx, from, func(res *http.Response) error {
		return x.write(name+pictureExtensions[res.Header.Get("Content-Type")], res.Body)
	}))
}

func (x *exporter) writeJSON(name string, value any) {
	data, err := json.MarshalIndent(value, "", "  ")
	x.check(name, cmp.Or(err, x.write(name, bytes.NewReader(append(data, '\n')))))
}

// write creates a file that only its owner can read.
func (x *exporter) write(name string, content io.Reader) error {
	if err := x.root.MkdirAll(path.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := x.root.OpenFile(name+".part", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, x.root.Remove(name+".part"))
	}
	return x.root.Rename(name+".part", name)
}
