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
	"rotunda/internal/zoneinfo"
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
	links    roomlink.Base                                                              // set when the route is registered
	notesOf  func(*room.State, RecordedIndex, []rotunda.SSRC) (podcast.Notes, []credit) // likewise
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

// episode is an item of a feed, and the users whom it credits.
type episode struct {
	podcast.Episode
	credits []credit
}

type cachedEpisode struct {
	episode
	seq     uint64 // of the room
	expires time.Time
}

type feed struct {
	body    []byte
	rooms   []*lobby.Entry // the rooms in the feed
	profile people.Profile
	movedTo string
	credits []credit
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
	found, _ := loaded.(feed)
	h, sum := w.Header(), sha256.Sum256(found.body)
	moved := redirects(r, roomlink.Feed(f.host.Config.HTTP.Public(), rotunda.UserID(name)), found)
	switch {
	case moved: // a redirect needs no episodes
	case errors.Is(err, errFeedPending):
		w.Header().Set("Retry-After", "60")
		http.Error(w, "The recordings are not available yet.", http.StatusServiceUnavailable)
		return
	case err != nil:
		f.host.Logger.Error("cannot build a podcast feed", "user", name, "error", err)
		http.Error(w, "", http.StatusInternalServerError)
		return
	}
	h.Set("Content-Type", "application/rss+xml; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Cache-Control", "public, max-age="+strconv.Itoa(int(feedTTL/time.Second)))
	if moved {
		h.Set("Location", found.movedTo)
		w.WriteHeader(http.StatusMovedPermanently)
		_, _ = w.Write(found.body) // fails only if the client has disconnected
		return
	}
	h.Set("ETag", fmt.Sprintf(`"%x"`, sum[:16]))
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(found.body))
}

// get returns a user's feed. A user without episodes gets a valid empty feed, because podcast apps unsubscribe after a
// 404. After an error, the result still has the feed's new address.
func (f *feeds) get(ctx context.Context, user rotunda.UserID) (feed, error) {
	rooms, listed := f.published(ctx, user)
	_ = f.host.People.Load(ctx, user) // while the log is unavailable, the cached profile applies
	profile, _ := f.host.People.Profile(user)
	if f.host.People.Banned(user) { // as on the host's page
		profile = people.Profile{}
	}
	now := time.Now()
	next := feed{rooms: rooms, profile: profile, movedTo: f.newAddress(user, profile), expires: now.Add(feedTTL)}
	known, ok := f.cache.Get(user)
	current := ok && known.profile == profile && known.movedTo == next.movedTo && slices.EqualFunc(known.rooms, rooms, sameVersion) &&
		!f.revoked(user, known.credits)
	if current && now.Before(known.expires) {
		return known, nil
	}
	show, complete := podcast.Show{}, false
	if listed {
		show, next.credits, complete = f.buildShow(ctx, user, rooms)
	}
	switch {
	case !complete && current:
		return known, nil
	case !complete:
		return next, errFeedPending
	}
	if profile.PodcastGUID == "" && len(show.Episodes) > 0 && !f.host.People.Banned(user) {
		next.profile.PodcastGUID = f.assignGUID(ctx, user)
		next.movedTo = f.newAddress(user, next.profile)
	}
	show.GUID, show.MovedTo = next.profile.PodcastGUID, next.movedTo
	show.Email, show.Category, show.Explicit = profile.PodcastEmail, profile.Category(), profile.PodcastExplicit
	if user.IsShow() {
		show.Name, show.Bio, show.Avatar = profile.Name, profile.Bio, string(profile.Avatar)
	} else if len(show.Episodes) > 0 {
		if name, _ := f.host.People.CurrentName(ctx, user, show.Name, rooms[0].CreatedAt); name == "" { // the profile was deleted since
			show.Name = ""
		}
		show.Name, show.Bio, show.Avatar = cmp.Or(profile.Name, show.Name), profile.Bio, string(profile.Avatar)
	}
	var b bytes.Buffer
	if err := podcast.Write(&b, f.host.Config.HTTP.Public(), show); err != nil {
		return next, err
	}
	next.body = b.Bytes()
	f.cache.Add(user, next)
	return next, nil
}

// revoked reports whether a user in cached show notes has been banned or deleted. Neither changes the sequence number of a room.
func (f *feeds) revoked(owner rotunda.UserID, credits []credit) bool {
	return slices.ContainsFunc(credits, func(c credit) bool {
		return f.host.People.Banned(c.user) || f.host.Control.Directory.Barred(owner, c.user) || !f.host.People.Deleted(c.user).Before(c.at)
	})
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
func (f *feeds) buildShow(ctx context.Context, user rotunda.UserID, rooms []*lobby.Entry) (show podcast.Show, credits []credit, complete bool) {
	show.Host, show.Service = user, f.host.Config.Branding.Name
	for batch := range slices.Chunk(rooms, feedReadsMax) {
		episodes, errs := make([]episode, len(batch)), make([]error, len(batch))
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
				return show, nil, false
			}
			if len(show.Episodes) == 0 {
				show.Name, show.Language = episodes[i].Author, batch[i].Language
			}
			episodes[i].Base = f.links.Of(batch[i].Origin)
			show.Episodes, credits = append(show.Episodes, episodes[i].Episode), append(credits, episodes[i].credits...)
		}
	}
	return show, credits, true
}

// olderEpisode is like episode, but uses the cache. A feed that is too long to be read within feedTimeout therefore
// continues where its last attempt ended.
func (f *feeds) olderEpisode(ctx context.Context, r *lobby.Entry, user rotunda.UserID) (episode, error) {
	now := time.Now()
	known, ok := f.backlist.Get(r.ID)
	if ok && known.seq == r.Seq && now.Before(known.expires) && !r.RecordingExpired(now, f.host.Retention()) && !f.revoked(user, known.credits) {
		return known.episode, nil
	}
	e, err := f.episode(ctx, r.ID, user)
	if err == nil && !r.DurationPending {
		f.backlist.Add(r.ID, cachedEpisode{e, r.Seq, now.Add(backlistTTL)})
	}
	return e, err
}

// episode describes a recording that user has published. The error wraps ErrNone if there is no such recording.
func (f *feeds) episode(ctx context.Context, id rotunda.RoomID, user rotunda.UserID) (e episode, err error) {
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
		e.Notes, e.credits = f.notesOf(s, o.index(), o.Speakers)
	} else {
		o = estimate(s, o)
		e.Notes, e.credits = f.notesOf(s, RecordedIndex{}, nil)
	}
	e.Start = s.StartedAt.UTC()
	if zone, err := zoneinfo.Load(s.Recording.TimeZone); err == nil {
		e.Start = e.Start.In(zone)
	}
	e.Room, e.Length, e.Transcripts = id, o.Length, f.transcriptLanguages(ctx, s)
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
