package recording

import (
	"cmp"
	"context"
	"hash/maphash"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/control/roomtable"
	"rotunda/internal/wait"
	"rotunda/node/feature"
)

const (
	// rowPrefix starts the keys of the feature's rows in a room's table.
	rowPrefix = "recording/"
	// playsKey is the row of a room's table that holds its number of plays.
	playsKey = rowPrefix + "plays"
	// playsFlushEvery is how often a node adds its plays to the log. playsStopTimeout limits the last attempt when it stops.
	playsFlushEvery, playsStopTimeout = 30 * time.Second, time.Second
	// playWindow is the period in which a listener counts once for each replay. A node remembers up to playersMax listeners.
	playWindow, playersMax = 24 * time.Hour, 50_000
)

// playCounter counts the plays of replays. It stores only totals: listeners are hashed with a random seed, and stay in memory.
type playCounter struct {
	host *feature.Host
	seed maphash.Seed

	mu      sync.Mutex // guards the rest
	counted *simplelru.LRU[uint64, progress]
	pending map[rotunda.RoomID]int64 // not yet in the log
}

func newPlayCounter(h *feature.Host) *playCounter {
	counted, _ := simplelru.NewLRU[uint64, progress](playersMax, nil) // fails only for a size below 1
	return &playCounter{host: h, seed: maphash.MakeSeed(), counted: counted, pending: map[rotunda.RoomID]int64{}}
}

// progress is how much of a replay a listener has received since a time. It stops growing when their play is counted.
type progress struct {
	since   time.Time
	bytes   int64
	counted bool
}

// add notes that the caller in ctx has received bytes with an app, and counts a play once they add up to needed. The recording's
// owner does not count.
func (p *playCounter) add(ctx context.Context, s *room.State, app string, bytes, needed int64) {
	if mayEdit(ctx, s) {
		return
	}
	who, _ := api.OptionalClaims(ctx)
	key, now := maphash.String(p.seed, string(s.ID)+" "+cmp.Or(string(who.User), api.AddressOf(ctx)+" "+app)), time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	st, ok := p.counted.Get(key)
	if !ok || now.Sub(st.since) >= playWindow {
		st = progress{since: now}
	}
	if st.counted {
		return
	}
	if st.bytes += bytes; st.bytes >= needed {
		st.counted = true
		p.pending[s.ID]++
	}
	p.counted.Add(key, st)
}

func (p *playCounter) table(id rotunda.RoomID) roomtable.Table { return roomTable(p.host, id) }

func (p *playCounter) stored(ctx context.Context, id rotunda.RoomID) (row eventlog.Row, plays int64, err error) {
	t := p.table(id)
	if row, err = t.Get(ctx, playsKey); err == nil && row.Version != 0 {
		err = t.Decode(row, &plays)
	}
	return row, plays, err
}

// Plays returns the stored plays and this node's pending ones.
func (p *playCounter) Plays(ctx context.Context, id rotunda.RoomID) (int64, error) {
	_, plays, err := p.stored(ctx, id)
	p.mu.Lock()
	defer p.mu.Unlock()
	return plays + p.pending[id], err
}

// run writes the pending plays until ctx ends.
func (p *playCounter) run(ctx context.Context) error {
	for wait.Sleep(ctx, playsFlushEvery) {
		p.flush(ctx, p.saveIfExists)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), playsStopTimeout)
	defer cancel()
	p.flush(ctx, p.save) // rooms can no longer be loaded, so obsolete rows are left to prune
	return nil
}

// flush saves the pending plays. After a failure, such as a conflict with another node, they stay pending.
func (p *playCounter) flush(ctx context.Context, save func(context.Context, rotunda.RoomID, int64) error) {
	p.mu.Lock()
	due := maps.Clone(p.pending)
	p.mu.Unlock()
	for id, n := range due {
		if err := save(ctx, id, n); err != nil {
			p.host.Logger.Debug("cannot store a replay's plays yet", "room", id, "error", err)
			continue
		}
		p.mu.Lock()
		if p.pending[id] -= n; p.pending[id] == 0 {
			delete(p.pending, id)
		}
		p.mu.Unlock()
	}
}

func (p *playCounter) saveIfExists(ctx context.Context, id rotunda.RoomID, n int64) error {
	s, err := p.host.Control.Get(ctx, id)
	if err != nil || p.obsolete(s) {
		return err
	}
	return p.save(ctx, id, n)
}

func (p *playCounter) save(ctx context.Context, id rotunda.RoomID, n int64) error {
	old, plays, err := p.stored(ctx, id)
	if err != nil {
		return err
	}
	t := p.table(id)
	row, err := t.Encode(playsKey, plays+n)
	if err != nil {
		return err
	}
	return t.Update(ctx, eventlog.Update{If: []eventlog.Row{old}, Put: []eventlog.Row{row}})
}

// obsolete reports whether a room's recording was erased or deleted, or has expired.
func (p *playCounter) obsolete(s *room.State) bool {
	r := s.Recording
	return !s.Erased.At.IsZero() || !r.DeletedAt.IsZero() || !r.Since.IsZero() && p.host.Expiry.Horizon().RecordingExpired(s)
}

// prune deletes the count and the outline of a recording that no longer exists.
func (p *playCounter) prune(ctx context.Context, s *room.State) error {
	if !p.obsolete(s) {
		return nil
	}
	return p.table(s.ID).DeleteAll(ctx, rowPrefix)
}

type playsBody struct {
	Plays int64 `json:"plays" doc:"The number of plays, including downloads by podcast apps." example:"120"`
}

func (a *routes) registerPlays() {
	const tag, path = "Recording", "/v1/rooms/{room}/recording/plays"
	refusals := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable}
	api.Register(a, api.Operation{
		ID: "countRecordingPlay", Method: http.MethodPost, Path: path, Tag: tag, Summary: "Count a play",
		About:        "Call it when playback starts. A node counts each user, or each address without a token, once a day. The owner does not count.",
		AcceptsToken: true, Consistency: api.Strict, Status: http.StatusNoContent, Errors: refusals,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *api.RoomCall) (*struct{}, error) {
		s, err := a.Playable(ctx, rotunda.RoomID(in.Room))
		if err == nil {
			a.plays.add(ctx, s, "", 0, 0)
		}
		return nil, err
	})
	api.Register(a, api.Operation{
		ID: "getRecordingPlays", Method: http.MethodGet, Path: path, Tag: tag, Summary: "Get a replay's number of plays",
		About:      "Plays at other nodes appear after about 30 seconds. Only the recording's owner and the room's back end can read it.",
		NeedsToken: true, Consistency: api.Strict, Errors: refusals,
		Edge: api.Proxy, Tokens: api.RoomTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, in *api.RoomCall) (*api.BodyOf[playsBody], error) {
		s, err := a.owned(ctx, rotunda.RoomID(in.Room))
		if err != nil {
			return nil, err
		}
		plays, err := a.plays.Plays(ctx, s.ID)
		return &api.BodyOf[playsBody]{Body: playsBody{plays}}, err
	})
}

// minuteBytes is the usual size of a minute of audio.
var minuteBytes = map[AudioFormat]int64{FormatMP3: 720_000, FormatOpus: 240_000, FormatM4A: 240_000}

// notListener matches the user agents of crawlers, of podcast directories, and of watches that copy a phone's downloads.
var notListener = regexp.MustCompile(`(?i)bot([/;)-]|$)|crawler|spider|facebookexternalhit|feedfetcher|^itms|^atc/|watchos`)

// playMeter receives the number of bytes that a download has just read from a file of the given size.
type playMeter func(n, size int64)

// episodeMeter returns the meter of a request for the file that a podcast feed links to. As at podcast hosts, a play is a minute of
// audio for one address and user agent. Half of a shorter file is enough. It returns nil for crawlers, and for our players, which
// report their plays.
func (a *routes) episodeMeter(r *http.Request, s *room.State, format AudioFormat) playMeter {
	episode := s.Publisher() != "" && strings.Contains(r.PathValue("name"), string(s.ID))
	if !episode || r.Header.Get("Sec-Fetch-Site") == "same-origin" || notListener.MatchString(r.UserAgent()) {
		return nil
	}
	return func(n, size int64) { a.plays.add(r.Context(), s, r.UserAgent(), n, min(minuteBytes[format], size/2)) }
}

// watch returns a reader of content that reports to the meter, which may be nil.
func (m playMeter) watch(content *io.SectionReader) io.ReadSeeker {
	if m == nil {
		return content
	}
	return meteredReader{content, m}
}

type meteredReader struct {
	*io.SectionReader
	meter playMeter
}

func (r meteredReader) Read(b []byte) (int, error) {
	n, err := r.SectionReader.Read(b)
	r.meter(int64(n), r.Size())
	return n, err
}
