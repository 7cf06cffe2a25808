package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/node/recording/podcast"
)

const (
	// episodesMax is how many of the newest recordings a feed lists.
	episodesMax = 100
	// feedFresh is how long a feed is cached, and feedsMax how many feeds are.
	feedFresh = time.Minute
	feedsMax  = 256
	// feedWithin is how long a request waits for files that are being built.
	feedWithin = 10 * time.Second
)

// feeds serves the podcast feeds of users' public recordings. A request builds missing files, and an episode is listed once its file
// exists.
type feeds struct {
	node *Node
	recorded

	mu   sync.Mutex // guards made
	made map[rotunda.UserID]feed
}

type feed struct {
	body  []byte
	rooms []*lobby.Entry // the rooms in the feed; a room gets a new entry whenever it changes
	until time.Time
}

// errFeedPending means that a feed has episodes, but none of them is available yet.
var errFeedPending = errors.New("no episode is available yet")

func (f *feeds) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, ok := strings.CutSuffix(r.PathValue("file"), ".xml")
	if !ok || rotunda.UserID(name).Valid() != nil || !f.node.cfg.Tokens.Guests {
		http.NotFound(w, r)
		return
	}
	body, err := f.of(r.Context(), rotunda.UserID(name))
	switch {
	case errors.Is(err, errFeedPending):
		w.Header().Set("Retry-After", "60")
		http.Error(w, "The recordings are not available yet.", http.StatusServiceUnavailable)
		return
	case err != nil:
		f.node.logger.Error("cannot write a feed", "user", name, "error", err)
		http.Error(w, "", http.StatusInternalServerError)
		return
	}
	h, sum := w.Header(), sha256.Sum256(body)
	h.Set("Content-Type", "application/rss+xml; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(feedFresh/time.Second)))
	h.Set("ETag", fmt.Sprintf(`"%x"`, sum[:16]))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}

// of returns a user's feed. It is valid and empty if the user has no episodes, because apps unsubscribe after a 404.
func (f *feeds) of(ctx context.Context, user rotunda.UserID) ([]byte, error) {
	now, rooms := time.Now(), f.published(user)
	f.mu.Lock()
	known, ok := f.made[user]
	f.mu.Unlock()
	if ok && now.Before(known.until) && slices.Equal(known.rooms, rooms) {
		return known.body, nil
	}
	show, complete := f.show(ctx, user, rooms)
	if len(show.Episodes) == 0 && !complete {
		return nil, errFeedPending
	}
	var b bytes.Buffer
	if err := podcast.Write(&b, strings.TrimSuffix(f.node.cfg.HTTP.URL, "/"), show); err != nil {
		return nil, err
	}
	if complete {
		f.mu.Lock()
		defer f.mu.Unlock()
		if len(f.made) >= feedsMax {
			clear(f.made)
		}
		f.made[user] = feed{b.Bytes(), rooms, now.Add(feedFresh)}
	}
	return b.Bytes(), nil
}

// published returns the rooms whose recordings a user has published, the newest first.
func (f *feeds) published(user rotunda.UserID) (rooms []*lobby.Entry) {
	ended := f.node.control.Load().List(room.Ended)
	for _, e := range ended.Entries() {
		if e.Replay && cmp.Or(e.Publisher, e.Host) == user && !e.ID.Fenced() && !e.ID.Private() {
			rooms = append(rooms, e)
		}
	}
	return rooms
}

// show lists what a user has published. complete is false if an episode was left out because it is temporarily unavailable.
func (f *feeds) show(ctx context.Context, user rotunda.UserID, rooms []*lobby.Entry) (show podcast.Show, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, feedWithin)
	defer cancel()
	show.Host, complete = user, true
	for _, e := range rooms {
		if len(show.Episodes) == episodesMax {
			break
		}
		episode, err := f.episode(ctx, e.ID, user)
		if err != nil {
			gone := errors.Is(err, fs.ErrNotExist)
			if !gone && ctx.Err() == nil {
				f.node.logger.Warn("episode is left out of a feed", "room", e.ID, "error", err)
			}
			complete = complete && gone
			continue
		}
		if len(show.Episodes) == 0 {
			show.Name, show.Language = episode.Author, e.Language
		}
		show.Episodes = append(show.Episodes, episode)
	}
	return show, complete
}

// episode describes a recording that user has published. The error wraps fs.ErrNotExist if there is no such recording.
func (f *feeds) episode(ctx context.Context, id rotunda.RoomID, user rotunda.UserID) (podcast.Episode, error) {
	s, err := f.node.control.Load().Get(ctx, id)
	if err != nil {
		return podcast.Episode{}, err
	}
	if s.Publisher() != user { // summaries that older nodes write name no publisher
		return podcast.Episode{}, fs.ErrNotExist
	}
	e := podcast.Episode{Room: id, Description: s.Details.Description, Extension: string(api.FormatOpus), Type: "audio/ogg"}
	if mp3Encoder(ctx) != "" {
		e.Extension, e.Type = string(api.FormatMP3), "audio/mpeg"
	}
	if e.Tags, err = f.tags(ctx, s); err != nil {
		return e, err
	}
	file, err := f.export(ctx, s, e.Tags, api.AudioFormat(e.Extension))
	if err != nil {
		return e, err
	}
	defer file.File.Close()
	e.Size, err = file.Size()
	return e, err
}
