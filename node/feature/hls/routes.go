package hls

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/api/ranking"
	"rotunda/control/live"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
	"rotunda/node/audio/mp4"
	"rotunda/node/feature/hls/stream"
)

const playlistType, segmentType = "application/vnd.apple.mpegurl", "audio/mp4"

// numberMax bounds the number in a request, so that its time in ticks cannot overflow.
const numberMax = 1 << 32

// hopsMax is the number of redirects between writers after which a segment's name no longer redirects to another writer.
const hopsMax = 3

var initSegment = sync.OnceValue(mp4.Init)

func (sv *service) routes(r *api.Router) {
	if sv.host != nil { // an edge only reads the routes' policies
		sv.access = r.Config().Access
	}
	refusals := []int{http.StatusForbidden, http.StatusConflict, http.StatusServiceUnavailable}
	api.RegisterStream(r, api.Operation{
		ID: "getPlaylist", Method: http.MethodGet, Path: "/v1/rooms/{room}/listen.m3u8", Tag: "Media", Summary: "Listen over HLS",
		About: "Returns a playlist of a live room, whose segments are Opus in fragmented MP4. They come from the CDN if the mesh has one that works. " +
			"Private, locked and restricted rooms have none.",
		IgnoresUnknownQuery: true, Errors: refusals,
		Responses: map[int]api.Content{http.StatusOK: {Description: "A multivariant playlist.", Types: []string{playlistType}}},
		Edge:      api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, sv.variants)
	api.Register(r, api.Operation{
		ID: "reportHLSListener", Crowd: true, Storage: api.Unbudgeted, Method: http.MethodPost, Path: "/v1/rooms/{room}/hls-reports", Tag: "Media",
		Summary: "Count a listener who hears HLS segments",
		About: "Every two seconds, our clients send this with the probability 1/weight. The mesh thus receives about 200 reports a second from any audience. " +
			"Reports count only while the mesh overflows to its CDN.",
		Errors: refusals, Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, sv.report)
	// These routes have no limit by address, because a CDN has few addresses.
	web := api.Operation{Method: http.MethodGet, Kind: api.Web, Guard: api.Unguarded, Edge: api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited}
	for _, web.Path = range []string{"/cdn/rooms/{room}/{file}", "/cdn/rooms/{room}/{writer}/{file}"} {
		r.Handle(web, func(w http.ResponseWriter, q *http.Request) { sv.serveObject(r, w, q) })
	}
	web.Path = checkPath + "{file}"
	r.Handle(web, serveCheck)
}

// variants returns a playlist that names the media playlist. Unlike a redirect, it sends a player's later requests to the CDN too.
func (sv *service) variants(ctx context.Context, in *api.RoomCall) (api.Stream, error) {
	id := rotunda.RoomID(in.Room)
	if id.Confidential() {
		return nil, errNotPublic
	}
	if _, err := sv.stateOf(ctx, id); err != nil {
		return nil, err
	}
	cfg := sv.config.Load()
	cdn := cfg.HTTP.CDNURL
	if sv.cdnFails() && sv.players.Load() < int64(cfg.Limits.Players) {
		cdn = ""
	}
	return func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Content-Type", playlistType)
		media := cdn + hlswire.Path(id, "live.m3u8")
		_, _ = fmt.Fprintf(w, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=160000,CODECS=\"opus\"\n%s\n", media) // fails only if the client has disconnected
		return nil
	}, nil
}

// object is a response that may be cached: a body, or a redirect to another of the room's objects.
type object struct {
	mediaType string
	body      []byte
	redirect  string
	life      time.Duration
}

func (sv *service) serveObject(a *api.Router, w http.ResponseWriter, r *http.Request) {
	id := rotunda.RoomID(r.PathValue("room"))
	sv.host.Metrics.HLSRequests.Inc()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(sv.life, cancel)()
	o, err := sv.find(ctx, id, r.PathValue("writer"), r.PathValue("file"))
	if err != nil && (sv.life.Err() != nil || !sv.host.Node.Started()) {
		panic(http.ErrAbortHandler) // a CDN then tries another origin, whereas it would pass an error on
	}
	if err != nil {
		hlswire.SetHeaders(w.Header(), hlswire.ChangingLife)
		switch {
		case errors.Is(err, errRoomsMax):
			http.Error(w, errRoomsMax.Error(), http.StatusServiceUnavailable)
		case errors.Is(err, errNoWriter):
			http.Error(w, errNoWriter.Error(), http.StatusServiceUnavailable)
		case !errors.Is(err, errNoSegment) && a.StatusOf(err) >= http.StatusInternalServerError:
			http.Error(w, "the node is overloaded, or cannot read the room", http.StatusServiceUnavailable)
		default:
			w.WriteHeader(http.StatusNotFound) // the same for all rooms that are not served
		}
		return
	}
	hlswire.SetHeaders(w.Header(), o.life)
	if o.redirect != "" {
		w.Header().Set("Location", hlswire.Path(id, o.redirect))
		w.WriteHeader(http.StatusFound) // CDNs do not cache 307
		return
	}
	sv.host.Metrics.HLSBytes.Add(float64(len(o.body)))
	w.Header().Set("Content-Type", o.mediaType)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(o.body))
}

// find returns one of a room's objects. writer is empty unless the name has one.
func (sv *service) find(ctx context.Context, id rotunda.RoomID, writer, file string) (object, error) {
	s, err := sv.stateOf(ctx, id)
	if writer == "" && file == "live.json" && s != nil && (s.Locked() || s.Phase == room.Ended) {
		return sv.closedHead(s)
	}
	if err != nil {
		return object{}, err
	}
	digits, isSegment := strings.CutSuffix(file, ".mp4")
	number, invalid := strconv.ParseInt(digits, 10, 64)
	isSegment = isSegment && invalid == nil && number >= 0 && number < numberMax && digits == strconv.FormatInt(number, 10)
	switch {
	case isSegment && writer == hlswire.Silence:
		return object{mediaType: segmentType, body: stream.Silent(number).Fragment(), life: hlswire.SegmentLife}, nil
	case writer == "" && file == "init.mp4":
		return object{mediaType: segmentType, body: initSegment(), life: hlswire.SegmentLife}, nil
	case !isSegment && (writer != "" || file != "live.json" && file != "live.m3u8"):
		return object{}, errNoSegment
	}
	o, err := sv.originOf(s)
	switch {
	case err != nil:
		return object{}, err
	case isSegment:
		return o.segment(ctx, writer, number)
	case file == "live.json":
		return o.head(ctx)
	}
	playlist, err := o.playlist(ctx)
	return object{mediaType: playlistType, body: playlist, life: hlswire.ChangingLife}, err
}

// segment returns a writer's segment, or a redirect to the one that replaces it. folder is empty, WRITER or WRITER.HOPS.
func (o *origin) segment(ctx context.Context, folder string, number int64) (object, error) {
	writer, hops := splitHops(folder)
	var a answer
	if hops < hopsMax {
		a = o.fetch(ctx, nodeOf(writer), number)
	} else if slices.ContainsFunc(o.candidates(""), func(m rotunda.Member) bool { return m.ID == nodeOf(writer) }) {
		a = o.mirrorOf(nodeOf(writer)).insist(ctx, number)
	} else {
		a.err = errNoWriter
	}
	if a.err != nil && !errors.Is(a.err, errBeforeWriter) {
		return object{}, a.err
	}
	if folder == "" {
		o.addPlayer(api.AddressOf(ctx), number)
	}
	redirect := func(to string) (object, error) {
		return object{redirect: hlswire.SegmentName(to, number), life: hlswire.ChangingLife}, nil
	}
	s, err := o.stateOf(ctx, o.id) // the request may have waited
	switch found := a.segment; {
	case err != nil:
		return object{}, err
	case found == nil || slices.ContainsFunc(found.Voices, func(v voice) bool { return o.withdrawn(s, v) }):
		return redirect(hlswire.Silence)
	case folder == "":
		return redirect(found.Writer)
	case found.Writer != writer && hops < hopsMax:
		return redirect(found.Writer + "." + strconv.Itoa(hops+1))
	case found.Writer != writer:
		return object{}, errNoWriter
	case !o.segments.Allow():
		return object{}, live.ErrOverloaded
	}
	return object{mediaType: segmentType, body: a.segment.Body, life: hlswire.SegmentLife}, nil
}

// splitHops splits WRITER.HOPS. It returns any other name unchanged, with no hops.
func splitHops(folder string) (writer string, hops int) {
	for hops := 1; hops <= hopsMax; hops++ {
		if writer, ok := strings.CutSuffix(folder, "."+strconv.Itoa(hops)); ok {
			return writer, hops
		}
	}
	return folder, 0
}

func (o *origin) head(ctx context.Context) (object, error) {
	a, _ := o.first(ctx, "", newest)
	if a.err != nil {
		return object{}, a.err
	}
	found, st := a.segment, a.status
	state, err := hlswire.StateOf(found.Body)
	if err != nil || state == nil {
		return object{}, errors.Join(errNoWriter, err)
	}
	state.Captions, state.Speech = nil, nil
	head := hlswire.Head{State: state, Position: stream.Position(st.Newest, time.Until(st.due)).Milliseconds()}
	for _, m := range o.host.Mesh.Cores() {
		if ranking.Usable(m) && len(head.Nodes) < ranking.Max {
			head.Nodes = append(head.Nodes, hlswire.Node{Node: m.ID, Region: m.Region, URL: m.Addresses.HTTP})
		}
	}
	return headObject(head)
}

// closedHead returns the head of a room that is locked or has ended, so that its listeners learn that without asking a node.
func (sv *service) closedHead(s *room.State) (object, error) {
	if s.Locked() {
		return headObject(hlswire.Head{Locked: true})
	}
	view, err := sv.viewOf(s)
	if err != nil {
		return object{}, err
	}
	return headObject(hlswire.Head{State: &hlswire.State{Views: []hlswire.View{view}}})
}

func headObject(head hlswire.Head) (object, error) {
	b, err := json.Marshal(head)
	return object{mediaType: "application/json", body: b, life: hlswire.ChangingLife}, err
}
