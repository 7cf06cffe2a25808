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
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/singleflight"

	"rotunda"
	"rotunda/control"
	"rotunda/control/lobby"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/internal/roomlink"
	"rotunda/node/feature"
	"rotunda/node/feature/recording/podcast"
	"rotunda/node/feature/recording/store"
)

const (
	// A feed reads its newest recentEpisodes whenever it is built. The others are cached for backlistTTL, unless their room changes.
	// backlistMax is the size of that cache, for all feeds together.
	recentEpisodes, backlistTTL, backlistMax = 100, time.Hour, 20_000
	// feedTTL is how long a feed is cached. feedsMax is the maximum number of cached feeds.
	feedTTL  = time.Minute
	feedsMax = 256
	// feedTimeout is how long a feed waits for the log. feedReadsMax is how many of its episodes are read at a time.
	feedTimeout, feedReadsMax = 10 * time.Second, 50

	// incompleteNotice starts the description of an episode that has an unreachable holder, which may never return.
	incompleteNotice = "Parts of this recording may be missing."
)

// feeds serves the podcast feeds of users' public recordings. It reads them from the log, and builds no audio file. A feed lists either
// all of its episodes or none, because directories delete an episode that is missing.
type feeds struct {
	host     *feature.Host
	links    roomlink.Base // set when the route is registered
	outlines outlines
	cache    *lru.Cache[rotunda.UserID, feed]
	backlist *lru.Cache[rotunda.RoomID, cachedEpisode]
	loads    singleflight.Group // keyed by user
}

func newFeeds(h *feature.Host, s *store.Store) *feeds {
	cache, _ := lru.New[rotunda.UserID, feed](feedsMax) // fails only for a size below 1
	backlist, _ := lru.New[rotunda.RoomID, cachedEpisode](backlistMax)
	return &feeds{host: h, outlines: outlines{h, s}, cache: cache, backlist: backlist}
}

type cachedEpisode struct {
	podcast.Episode
	seq     uint64 // of the room
	expires time.Time
}

type feed struct {
	body    []byte
	rooms   []*lobby.Entry // the rooms in the feed
	profile people.Profile
	expires time.Time
}

// errFeedPending means that some episodes of a feed cannot be read from the log.
var errFeedPending = errors.New("some episodes are not available")

func (f *feeds) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name, ok := strings.CutSuffix(r.PathValue("file"), ".xml")
	if !ok || rotunda.UserID(name).Valid() != nil || !f.host.Config.Tokens.Guests {
		http.NotFound(w, r)
		return
	}
	loaded, err, _ := f.loads.Do(name, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), feedTimeout)
		defer cancel()
		return f.get(ctx, rotunda.UserID(name))
	})
	body, _ := loaded.([]byte)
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
	current := ok && known.profile == profile && slices.EqualFunc(known.rooms, rooms, sameVersion)
	if current && now.Before(known.expires) {
		return known.body, nil
	}
	show, complete := podcast.Show{}, false
	if listed {
		show, complete = f.buildShow(ctx, user, rooms)
	}
	switch {
	case !complete && current:
		return known.body, nil
	case !complete:
		return nil, errFeedPending
	}
	show.Email, show.Category, show.Explicit = profile.PodcastEmail, profile.Category(), profile.PodcastExplicit
	if len(show.Episodes) > 0 {
		if name, _ := f.host.People.CurrentName(ctx, user, show.Name, rooms[0].CreatedAt); name == "" { // the profile was deleted since
			show.Name = ""
		}
		show.Name, show.Bio, show.Avatar = cmp.Or(profile.Name, show.Name), profile.Bio, string(profile.Avatar)
	}
	var b bytes.Buffer
	if err := podcast.Write(&b, f.host.Config.HTTP.Public(), show); err != nil {
		return nil, err
	}
	f.cache.Add(user, feed{b.Bytes(), rooms, profile, now.Add(feedTTL)})
	return b.Bytes(), nil
}

// published returns the public rooms whose recordings a user has published, the newest first. complete is false if older
// ones may be missing.
func (f *feeds) published(ctx context.Context, user rotunda.UserID) (rooms []*lobby.Entry, complete bool) {
	all, complete := f.host.Control.Directory.PublishedBy(ctx, user)
	for _, e := range all {
		if e.Visibility == "" && !e.ID.Fenced() && !e.ID.Private() {
			rooms = append(rooms, e)
		}
	}
	return rooms, complete
}

func sameVersion(a, b *lobby.Entry) bool { return a.ID == b.ID && a.Seq == b.Seq }

// buildShow returns the podcast of a user's published recordings. complete is false if an episode could not be read.
func (f *feeds) buildShow(ctx context.Context, user rotunda.UserID, rooms []*lobby.Entry) (show podcast.Show, complete bool) {
	show.Host, show.Service = user, f.host.Config.Branding.Name
	for batch := range slices.Chunk(rooms, feedReadsMax) {
		episodes, errs := make([]podcast.Episode, len(batch)), make([]error, len(batch))
		var reads sync.WaitGroup
		for i, e := range batch {
			reads.Go(func() {
				if len(show.Episodes) < recentEpisodes {
					episodes[i], errs[i] = f.episode(ctx, e.ID, user)
				} else {
					episodes[i], errs[i] = f.olderEpisode(ctx, e, user)
				}
			})
		}
		reads.Wait()
		for i, err := range errs {
			if errors.Is(err, store.ErrNone) || errors.Is(err, control.ErrUnknownRoom) {
				continue
			}
			if err != nil {
				f.host.Logger.Warn("cannot read an episode of a podcast feed", "room", batch[i].ID, "error", err)
				return show, false
			}
			if len(show.Episodes) == 0 {
				show.Name, show.Language = episodes[i].Author, batch[i].Language
			}
			episodes[i].Base = f.links.Of(batch[i].Origin)
			show.Episodes = append(show.Episodes, episodes[i])
		}
	}
	return show, true
}

// olderEpisode is like episode, but uses the cache. A feed that is too long to be read within feedTimeout therefore
// continues where its last attempt ended.
func (f *feeds) olderEpisode(ctx context.Context, r *lobby.Entry, user rotunda.UserID) (podcast.Episode, error) {
	now := time.Now()
	if known, ok := f.backlist.Get(r.ID); ok && known.seq == r.Seq && now.Before(known.expires) && !r.RecordingExpired(now, f.host.Retention()) {
		return known.Episode, nil
	}
	e, err := f.episode(ctx, r.ID, user)
	if err == nil && !r.DurationPending {
		f.backlist.Add(r.ID, cachedEpisode{e, r.Seq, now.Add(backlistTTL)})
	}
	return e, err
}

// episode describes a recording that user has published. The error wraps ErrNone if there is no such recording.
func (f *feeds) episode(ctx context.Context, id rotunda.RoomID, user rotunda.UserID) (e podcast.Episode, err error) {
	s, err := f.host.Control.Get(ctx, id)
	if err != nil {
		return e, err
	}
	// Check the publisher in the room's state, because the room summaries that older versions wrote do not name one.
	if s.Publisher() != user || s.Phase != room.Ended {
		return e, store.ErrNone
	}
	r, err := f.outlines.store.Playable(ctx, id)
	if err != nil {
		return e, err
	}
	o, known, err := f.outlines.get(ctx, id, r)
	switch {
	case err != nil:
		return e, err
	case known && o.Length == 0:
		return e, store.ErrNone
	case !known && !s.Recording.Ready && o.Length == 0 && time.Since(s.EndedAt) < readyWindow:
		return e, store.ErrNone // it has never been listed, and may have no audio
	}
	if known {
		e.Tags = tagsOf(s, o.index())
	} else {
		o, e.Tags = estimate(s, o), tagsOf(s, RecordedIndex{})
	}
	e.Room, e.Length, e.Description, e.Transcripts = id, o.Length, s.ReplayDescription(), f.transcriptLanguages(ctx, s)
	// The name has the room's own title, which a rename of the replay does not change.
	e.File = strings.TrimSuffix(podcast.Tags{Title: s.Details.Title, Date: e.Date}.URLName(id)+"-"+r.AudioVersion(), "-")
	if !o.Complete {
		e.File, e.Description = e.File+"-partial", strings.TrimSpace(incompleteNotice+"\n\n"+e.Description)
	}
	if mp3Encoder(ctx) != "" {
		e.File, e.Type, e.Size = e.File+string(FormatMP3), "audio/mpeg", int64(len(e.ID3()))+mp3Size(o.Length)
	} else {
		e.File, e.Type, e.Size = e.File+string(FormatOpus), "audio/ogg", int64(e.OggSize())+o.Bytes
	}
	return e, nil
}

// estimate returns an outline for audio that has none, because it was just edited or an older version measured it. earlier is the
// outline of an earlier edit, or zero.
func estimate(s *room.State, earlier outline) outline {
	length := cmp.Or(time.Duration(s.Recording.Duration)*time.Second, earlier.Length, max(time.Second, s.EndedAt.Sub(s.StartedAt)))
	return outline{Length: length, Bytes: minuteBytes[FormatOpus] * length.Milliseconds() / time.Minute.Milliseconds(), Complete: true}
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
