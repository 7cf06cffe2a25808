package recording

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda"
	"rotunda/control/lobby"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/podcast"
)

const (
	// episodesMax is the maximum number of episodes in a feed. The newest are listed.
	episodesMax = 100
	// feedTTL is how long a feed is cached. feedsMax is the maximum number of cached feeds.
	feedTTL  = time.Minute
	feedsMax = 256
	// feedTimeout is how long a request waits for files that are being built.
	feedTimeout = 10 * time.Second

	// incompleteNotice starts the description of an episode that has an unreachable holder, which may never return.
	incompleteNotice = "Parts of this recording may be missing."
)

// feeds serves the podcast feeds of users' public recordings. A request builds any missing audio files, and an episode
// is listed once its file exists.
type feeds struct {
	host  *feature.Host
	files library
	cache *lru.Cache[rotunda.UserID, feed]
}

func newFeeds(h *feature.Host, files library) *feeds {
	cache, _ := lru.New[rotunda.UserID, feed](feedsMax) // fails only for a size below 1
	return &feeds{host: h, files: files, cache: cache}
}

type feed struct {
	body    []byte
	rooms   []*lobby.Entry // the rooms in the feed
	profile people.Profile
	expires time.Time
}

// errFeedPending means that a feed has episodes, but none of them is available yet.
var errFeedPending = errors.New("no episode is available yet")

func (f *feeds) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, ok := strings.CutSuffix(r.PathValue("file"), ".xml")
	if !ok || rotunda.UserID(name).Valid() != nil || !f.host.Config.Tokens.Guests {
		http.NotFound(w, r)
		return
	}
	body, err := f.get(r.Context(), rotunda.UserID(name))
	switch {
	case errors.Is(err, errFeedPending):
		w.Header().Set("Retry-After", "60")
		http.Error(w, "The recordings are not available yet.", http.StatusServiceUnavailable)
		return
	case err != nil:
		f.host.Logger.Error("cannot build a podcast feed", "user", name, "error", err)
		http.Error(w, "", http.StatusInternalServerError)
		return
	}
	h, sum := w.Header(), sha256.Sum256(body)
	h.Set("Content-Type", "application/rss+xml; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(feedTTL/time.Second)))
	h.Set("ETag", fmt.Sprintf(`"%x"`, sum[:16]))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}

// get returns a user's feed. A user without episodes gets a valid empty feed, because podcast apps unsubscribe after a
// 404.
func (f *feeds) get(ctx context.Context, user rotunda.UserID) ([]byte, error) {
	rooms, listed := f.published(ctx, user)
	_ = f.host.People.Load(ctx, user) // while the log is unavailable, the cached profile applies
	profile, _ := f.host.People.Profile(user)
	if f.host.People.Banned(user) { // as on the host's page
		profile = people.Profile{}
	}
	now := time.Now()
	known, ok := f.cache.Get(user)
	if ok && now.Before(known.expires) && known.profile == profile && slices.EqualFunc(known.rooms, rooms, sameVersion) {
		return known.body, nil
	}
	show, complete := f.buildShow(ctx, user, rooms)
	if complete = complete && listed; len(show.Episodes) == 0 && !complete {
		return nil, errFeedPending
	}
	show.Email = profile.PodcastEmail
	if len(show.Episodes) > 0 {
		show.Name, show.Bio, show.Avatar = cmp.Or(profile.Name, show.Name), profile.Bio, string(profile.Avatar)
	}
	var b bytes.Buffer
	if err := podcast.Write(&b, f.host.Config.HTTP.Public(), show); err != nil {
		return nil, err
	}
	if complete {
		f.cache.Add(user, feed{b.Bytes(), rooms, profile, now.Add(feedTTL)})
	}
	return b.Bytes(), nil
}

// published returns the public rooms whose recordings a user has published, the newest first. complete is false if older
// ones may be missing.
func (f *feeds) published(ctx context.Context, user rotunda.UserID) (rooms []*lobby.Entry, complete bool) {
	index, complete := f.host.Control.RoomsOf(ctx, user, episodesMax)
	for _, e := range index.Entries() {
		if e.State == room.Ended && e.Replay && cmp.Or(e.Publisher, e.Host) == user && e.Visibility == "" && !e.ID.Fenced() && !e.ID.Private() {
			rooms = append(rooms, e)
		}
	}
	return rooms, complete
}

func sameVersion(a, b *lobby.Entry) bool { return a.ID == b.ID && a.Seq == b.Seq }

// buildShow returns the podcast of a user's published recordings. complete is false if an episode was omitted because
// it is temporarily unavailable.
func (f *feeds) buildShow(ctx context.Context, user rotunda.UserID, rooms []*lobby.Entry) (show podcast.Show, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, feedTimeout)
	defer cancel()
	show.Host, show.Service, complete = user, f.host.Config.Branding.Name, true
	for _, e := range rooms {
		if len(show.Episodes) == episodesMax {
			break
		}
		episode, err := f.episode(ctx, e.ID, user)
		if err != nil {
			gone := errors.Is(err, ErrNone)
			if !gone && ctx.Err() == nil {
				f.host.Logger.Warn("episode omitted from a podcast feed", "room", e.ID, "error", err)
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

// episode describes a recording that user has published. The error wraps ErrNone if there is no such recording.
func (f *feeds) episode(ctx context.Context, id rotunda.RoomID, user rotunda.UserID) (podcast.Episode, error) {
	s, err := f.host.Control.Get(ctx, id)
	if err != nil {
		return podcast.Episode{}, err
	}
	// Check the publisher in the room's state, because the room summaries that older versions wrote do not name one.
	if s.Publisher() != user {
		return podcast.Episode{}, ErrNone
	}
	e := podcast.Episode{Room: id, Description: s.ReplayDescription(), Extension: string(FormatOpus), Type: "audio/ogg"}
	if mp3Encoder(ctx) != "" {
		e.Extension, e.Type = string(FormatMP3), "audio/mpeg"
	}
	if e.Tags, err = f.files.tags(ctx, s, ""); err != nil {
		return e, err
	}
	e.Transcripts = f.transcriptLanguages(ctx, s)
	file, err := f.files.export(ctx, s, "", e.Tags, AudioFormat(e.Extension))
	if err != nil {
		return e, err
	}
	defer file.File.Close()
	if !file.Complete {
		e.Description = strings.TrimSpace(incompleteNotice + "\n\n" + e.Description)
	}
	e.Size, err = file.Size()
	return e, err
}

// transcriptLanguages returns the languages of an episode's transcript. It returns none while the log is unavailable, so
// that the feed still lists the audio.
func (f *feeds) transcriptLanguages(ctx context.Context, s *room.State) []string {
	transcripts, ok := feature.Find[feature.Transcripts](f.host.Features)
	if !ok || !s.Captions.InUse() || !f.host.Control.Available() {
		return nil
	}
	languages, err := transcripts.Languages(ctx, s)
	if err != nil && ctx.Err() == nil {
		f.host.Logger.Warn("transcript omitted from a podcast feed", "room", s.ID, "error", err)
	}
	return languages
}
