package meshtest_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/network"
	"rotunda/node/client/api"
	"rotunda/node/client/rtc"
	"rotunda/node/meshtest"
)

// transport is one kind of connection to a room.
type transport struct {
	name string
	// open connects u until ctx ends. The channel is closed when the connection has ended.
	open func(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (ended <-chan struct{}, err error)
}

var transports = []transport{
	{"whep", func(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (<-chan struct{}, error) {
		p, err := rtc.DialPlayer(ctx, sessionAt(u, id, "/whep"), func(rtc.Received) {})
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = p.Close(ctx) })
		return p.Done(), nil
	}},
	{"whip", func(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (<-chan struct{}, error) {
		p, err := rtc.DialPublisher(ctx, sessionAt(u, id, "/whip"))
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = p.Close(ctx) })
		return p.Done(), nil
	}},
	{"socket", func(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (<-chan struct{}, error) {
		conn, res, err := websocket.Dial(ctx, u.URL(api.RoomPath(id, "/audio?encoding=opus&token="+u.Token())), &websocket.DialOptions{
			HTTPClient: &http.Client{Transport: network.Transport(u.Network)},
		})
		if err != nil && res != nil {
			err = &api.Error{Status: res.StatusCode}
		}
		if err != nil {
			return nil, err
		}
		return whenDone(func() {
			for err == nil {
				_, _, err = conn.Read(ctx)
			}
			_ = conn.CloseNow()
		}), nil
	}},
	{"stream", func(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (<-chan struct{}, error) {
		return readEndless(ctx, u.Anonymous(u.Base), api.RoomPath(id, "/listen.opus?pin&token="+u.Token()), "*/*")
	}},
	{"feed", func(ctx context.Context, u *meshtest.User, id rotunda.RoomID) (<-chan struct{}, error) {
		return readEndless(ctx, u.Client, api.RoomPath(id, "/events"), "text/event-stream")
	}},
}

func sessionAt(u *meshtest.User, id rotunda.RoomID, endpoint string) rtc.ClientConfig {
	return rtc.ClientConfig{URL: u.URL(api.RoomPath(id, endpoint+"?pin")), Token: u.Token(), Network: u.Network}
}

// readEndless requests a response that has no end, and discards its body.
func readEndless(ctx context.Context, c *api.Client, path, accept string) (ended <-chan struct{}, err error) {
	res, err := c.Send(ctx, http.MethodGet, path, nil, accept)
	if err != nil {
		return nil, err
	}
	return whenDone(func() {
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
	}), nil
}

// whenDone runs f in the background, and returns a channel that is closed when f has returned.
func whenDone(f func()) <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return done
}

func hasEnded(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Members of a private room connect in every possible way at a node far from the host's. One of each pair then loses
// access. Their connection ends within a second, and the other one continues.
func TestLosingAccessEndsEveryConnection(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	type scene struct {
		ctx            context.Context
		host, operator *meshtest.User
		room           rotunda.RoomID
		members        []rotunda.UserID
	}
	for _, c := range []struct {
		name      string
		revoke    func(s *scene, u rotunda.UserID) error
		keeps     string // the transport that is meant to stay open
		mayReturn bool
	}{
		{name: "removed", mayReturn: true, revoke: func(s *scene, u rotunda.UserID) error { // still a member
			return s.host.Call(s.ctx, http.MethodDelete, api.RoomPath(s.room, "/participants/"+string(u)), object{}, nil)
		}},
		{name: "banned from the room", revoke: func(s *scene, u rotunda.UserID) error {
			return s.host.Call(s.ctx, http.MethodDelete, api.RoomPath(s.room, "/participants/"+string(u)), object{"ban": true}, nil)
		}},
		{name: "banned from the mesh", revoke: func(s *scene, u rotunda.UserID) error {
			return s.operator.Call(s.ctx, http.MethodPut, "/v1/operator/bans/"+string(u), object{"reason": "spam"}, nil)
		}},
		{name: "tokens revoked", revoke: func(s *scene, u rotunda.UserID) error {
			return s.operator.Call(s.ctx, http.MethodPost, "/v1/operator/revocations", object{"user": u}, nil)
		}},
		{name: "no longer a member", keeps: "whip", revoke: func(s *scene, u rotunda.UserID) error { // the stage is always admitted
			s.members = slices.DeleteFunc(s.members, func(m rotunda.UserID) bool { return m == u })
			return s.host.Call(s.ctx, http.MethodPatch, api.RoomPath(s.room, "/admission"), object{"members": s.members}, nil)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := meshtest.Start(t, "us-east", "ap-south")
				near, far := m.Node("us-east"), m.Node("ap-south")
				s := &scene{ctx: t.Context(), host: near.Guest("ada"), operator: near.Operator("olga")}
				users := map[string][2]*meshtest.User{}
				for _, tr := range transports {
					pair := [2]*meshtest.User{far.Guest(tr.name + "-loses"), far.Guest(tr.name + "-stays")}
					users[tr.name], s.members = pair, append(s.members, pair[0].User, pair[1].User)
				}
				m.AwaitCapabilities()
				var v room.View
				body := object{"title": "Board", "visibility": "private", "admission": object{"members": s.members}}
				if err := s.host.Call(s.ctx, http.MethodPost, "/v1/rooms", body, &v); err != nil {
					t.Fatal(err)
				}
				s.room = v.ID
				s.host.Speak(s.room, 440)
				for _, u := range users["whip"] {
					u.JoinStage(s.room, s.host)
				}
				time.Sleep(time.Second) // the far node's log lags

				for _, tr := range transports {
					var ended [2]<-chan struct{}
					for i, u := range users[tr.name] {
						var err error
						if ended[i], err = tr.open(s.ctx, u, s.room); err != nil {
							t.Fatalf("%s: %v", tr.name, err)
						}
					}
					time.Sleep(time.Second)
					if hasEnded(ended[0]) {
						t.Fatalf("%s: the connection ended too early", tr.name)
					}
					loser := users[tr.name][0]
					if err := c.revoke(s, loser.User); err != nil {
						t.Fatalf("%s: %v", tr.name, err)
					}
					time.Sleep(time.Second)
					if got, want := hasEnded(ended[0]), tr.name != c.keeps; got != want {
						t.Errorf("%s: ended after a second = %t, want %t", tr.name, got, want)
					}
					if hasEnded(ended[1]) {
						t.Errorf("%s: the connection of another member ended", tr.name)
					}
					if c.mayReturn || tr.name == c.keeps {
						continue
					}
					_, err := tr.open(s.ctx, loser, s.room)
					if status := statusOf(err); status != http.StatusUnauthorized && status != http.StatusForbidden && status != http.StatusNotFound {
						t.Errorf("%s: a new connection gets %v, want 401, 403 or 404", tr.name, err)
					}
				}
			})
		})
	}
}

// statusOf returns the HTTP status of a refusal, or 0 if err is not one.
func statusOf(err error) int {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Status
	}
	if e, ok := errors.AsType[*rtc.HTTPError](err); ok {
		return e.Status
	}
	return 0
}
