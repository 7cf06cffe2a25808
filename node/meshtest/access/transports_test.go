package access_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/client/api"
	"rotunda/client/rtc"
	"rotunda/control/access"
	"rotunda/internal/network"
	"rotunda/node/meshtest"
)

// place is the part of a scene that a transport connects to.
type place int

const (
	liveRoom place = iota
	replay
	noRoom
)

// A dialer opens a connection that lasts until ctx ends. ended may be called once.
type dialer func(ctx context.Context) (ended func() bool, err error)

// transport is one way to connect.
type transport struct {
	name       string
	kind       access.Transport
	operations []string // the operations of the API that use it
	place      place
	accepts    func(credential) bool
	// forOperators is set if an operator gets a token for the transport that a host's bans and removals do not affect.
	forOperators bool
	// prepare obtains what the holder needs for the transport, such as a download token.
	prepare func(t *testing.T, h *holder) dialer
}

func anyClient(c credential) bool { return c != captionURL && c != backEnd }

func withToken(c credential) bool { return anyClient(c) && c != linkOnly }

// playsReplay reports whether a credential is valid in the room that has ended.
func playsReplay(c credential) bool { return c != captionURL && c != roomToken && c != invited }

var transports = []transport{
	{name: "WHEP", kind: access.WHEP, operations: []string{"startListening"}, accepts: anyClient, prepare: func(_ *testing.T, h *holder) dialer {
		return func(ctx context.Context) (func() bool, error) {
			p, err := rtc.DialPlayer(ctx, meshtest.SessionAt(h.User, h.scene.live, "/whep"), func(rtc.Received) {})
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = p.Close(ctx) })
			return isClosed(p.Done()), nil
		}
	}},
	{name: "WHIP", kind: access.WHIP, operations: []string{"startPublishing"}, accepts: only(onStage), prepare: func(_ *testing.T, h *holder) dialer {
		return func(ctx context.Context) (func() bool, error) {
			p, err := rtc.DialPublisher(ctx, meshtest.SessionAt(h.User, h.scene.live, "/whip"))
			if err != nil {
				return nil, err
			}
			context.AfterFunc(ctx, func() { _ = p.Close(ctx) })
			return isClosed(p.Done()), nil
		}
	}},
	{name: "audio socket", kind: access.Socket, operations: []string{"openAudioSocket"}, accepts: withToken, prepare: func(_ *testing.T, h *holder) dialer {
		return func(ctx context.Context) (func() bool, error) {
			conn, err := dialSocket(ctx, h.User, h.scene.live, "encoding=opus")
			if err != nil {
				return nil, err
			}
			return isClosed(meshtest.WhenDone(func() {
				for err == nil {
					_, _, err = conn.Read(ctx)
				}
				_ = conn.CloseNow()
			})), nil
		}
	}},
	{name: "HTTP stream", kind: access.Stream, operations: []string{"streamRoom"}, accepts: anyClient, prepare: func(_ *testing.T, h *holder) dialer {
		player := h.Anonymous(h.Base)
		player.Key = h.Key
		return endless(player, api.RoomPath(h.scene.live, "/listen.opus?pin&token="+h.Token()))
	}},
	{name: "operator's stream", kind: access.Stream, operations: []string{"streamListenIn"}, accepts: only(operatorRole), forOperators: true, prepare: func(t *testing.T, h *holder) dialer {
		var ticket struct{ URL string }
		if err := h.Call(t.Context(), "POST", "/v1/operator/rooms/"+string(h.scene.live)+"/listen", nil, &ticket); err != nil {
			t.Error(err)
		}
		return endless(h.Anonymous(h.Base), ticket.URL)
	}},
	{name: "feed", kind: access.Feed, operations: []string{"followRoom"}, accepts: anyClient, prepare: endlessInRoom("/events")},
	{name: "brief feed", kind: access.Feed, accepts: anyClient, prepare: endlessInRoom("/events?brief=true")},
	{name: "captions", kind: access.Captions, operations: []string{"followCaptions"}, accepts: anyClient, prepare: endlessInRoom("/captions")},
	{name: "feed of all rooms", kind: access.AllRooms, operations: []string{"followAllRooms"}, place: noRoom, accepts: only(operatorRole), prepare: func(_ *testing.T, h *holder) dialer {
		return endless(h.Client, "/v1/events")
	}},
	{name: "rewind", kind: access.Rewind, operations: []string{"rewind"}, accepts: withToken, prepare: func(_ *testing.T, h *holder) dialer {
		return h.download(h.Client, api.RoomPath(h.scene.live, "/rewind.opus"))
	}},
	{name: "catch-up", kind: access.Rewind, operations: []string{"catchUp"}, accepts: anyClient, prepare: endlessInRoom("/catch-up")},
	{name: "download", kind: access.Download, operations: []string{"getRecording", "getRecordingMP4"}, place: replay, accepts: playsReplay, prepare: func(_ *testing.T, h *holder) dialer {
		return h.download(h.Client, api.RoomPath(h.scene.replay, "/recording.opus"))
	}},
	{
		name: "download link", kind: access.Download, operations: []string{"getRecordingFile"}, place: replay, forOperators: true,
		accepts: func(c credential) bool { return playsReplay(c) && withToken(c) },
		prepare: func(t *testing.T, h *holder) dialer {
			var link struct{ Token string }
			if err := h.Call(t.Context(), "POST", api.RoomPath(h.scene.replay, "/recording/download-token"), nil, &link); err != nil {
				t.Error(err)
			}
			return h.download(h.Anonymous(h.Base), api.RoomPath(h.scene.replay, "/recording/files/board.opus?token="+link.Token))
		},
	},
	{name: "separate track", kind: access.Download, operations: []string{"getSpeakerTrack"}, place: replay, accepts: only(backEnd), prepare: func(_ *testing.T, h *holder) dialer {
		return h.download(h.Client, api.RoomPath(h.scene.replay, "/recording/tracks/"+string(h.scene.host.User)))
	}},
	{
		name: "exported voice", kind: access.Download, operations: []string{"getUserVoice"}, place: replay, accepts: only(operatorRole),
		prepare: func(_ *testing.T, h *holder) dialer {
			return h.download(h.Client, "/v1/operator/rooms/"+string(h.scene.replay)+"/voices/"+string(h.scene.host.User))
		},
	},
	{
		name: "evidence", kind: access.Download, operations: []string{"playEvidence"}, place: noRoom, accepts: only(operatorRole),
		prepare: func(_ *testing.T, h *holder) dialer { return h.download(h.Client, h.scene.clipPath) },
	},
	{name: "caption URL", accepts: only(captionURL), prepare: func(_ *testing.T, h *holder) dialer {
		return func(ctx context.Context) (func() bool, error) { // it has no connection, so a refused post counts as its end
			post := func() error {
				res, err := h.Send(ctx, "POST", h.scene.captionPath, strings.NewReader("Good evening."), "*/*")
				if err != nil {
					return err
				}
				return res.Body.Close()
			}
			return func() bool { return post() != nil }, post()
		}
	}},
}

// connection is a holder's use of a transport.
type connection struct {
	*holder
	transport
	open  dialer
	ended func() bool
	lost  bool // the decision under test concerns it
}

func (c *connection) String() string {
	return fmt.Sprintf("%s of %s at %s", c.transport.name, c.credential, c.Base)
}

// openAll opens every transport for every holder that it accepts.
func openAll(t *testing.T, s *scene) (all []*connection) {
	for _, h := range s.holders {
		for _, tr := range transports {
			if tr.accepts(h.credential) {
				all = append(all, &connection{holder: h, transport: tr})
			}
		}
	}
	eachConnection(all, func(c *connection) {
		c.open = c.prepare(t, c.holder)
		var err error
		if c.ended, err = c.open(t.Context()); err != nil {
			t.Errorf("%s: %v", c, err)
		}
	})
	if t.Failed() {
		t.FailNow()
	}
	return all
}

// eachConnection calls f for all connections at once.
func eachConnection(all []*connection, f func(*connection)) {
	var running sync.WaitGroup
	for _, c := range all {
		running.Go(func() { f(c) })
	}
	running.Wait()
}

// dialSocket opens an audio socket. A refusal is an *api.Error.
func dialSocket(ctx context.Context, u *meshtest.User, id rotunda.RoomID, query string) (*websocket.Conn, error) {
	conn, res, err := websocket.Dial(ctx, u.URL(api.RoomPath(id, "/audio?"+query+"&token="+u.Token())), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: network.Transport(u.Network)},
	})
	if err != nil && res != nil {
		err = &api.Error{Status: res.StatusCode}
	}
	return conn, err
}

func endlessInRoom(path string) func(*testing.T, *holder) dialer {
	return func(_ *testing.T, h *holder) dialer { return endless(h.Client, api.RoomPath(h.scene.live, path)) }
}

func endless(c *api.Client, path string) dialer {
	return func(ctx context.Context) (func() bool, error) {
		ended, err := meshtest.ReadEndless(ctx, c, path, "*/*")
		return isClosed(ended), err
	}
}

// download requests a file and does not read it, like a paused player. It has ended if the rest cannot be read.
func (h *holder) download(c *api.Client, path string) dialer {
	return func(ctx context.Context) (func() bool, error) {
		q, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL(path), nil)
		if err != nil {
			return nil, err
		}
		if q.Close = true; c.Token() != "" {
			q.Header.Set("Authorization", "Bearer "+c.Token())
		}
		follow := func(next *http.Request, _ []*http.Request) error { // an edge redirects, and clients repeat their token
			next.Header = q.Header.Clone()
			return nil
		}
		res, err := (&http.Client{Transport: network.Transport(h.slow), CheckRedirect: follow}).Do(q)
		if err != nil {
			return nil, err
		}
		if res.StatusCode != http.StatusOK {
			return nil, errors.Join(&api.Error{Status: res.StatusCode}, res.Body.Close())
		}
		return func() bool {
			defer res.Body.Close()
			_, err := io.Copy(io.Discard, res.Body)
			return err != nil
		}, nil
	}
}

func isClosed(c <-chan struct{}) func() bool { return func() bool { return meshtest.HasEnded(c) } }
