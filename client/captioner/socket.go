package captioner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/room"
	"rotunda/internal/wait"
	"rotunda/node/audio/pcm"
	"rotunda/node/recognize"
)

const (
	dialTimeout  = 10 * time.Second
	pingInterval = 2 * time.Second
	pingTimeout  = 8 * time.Second
	outageMax    = 5 * time.Minute // how long to look for a node before giving up
	messageMax   = 1 << 20         // bytes
	redirectsMax = 5
	namesMax     = 1000 // names that are kept, including those of former speakers
)

// event is a message of the audio socket (docs/reference/audio-socket.md).
type event struct {
	Event string
	Start struct {
		Speakers []speaker
		URLs     []string
	}
	Media struct {
		User      rotunda.UserID
		Timestamp int64 // milliseconds since the start
		Payload   []byte
	}
	Speakers  []speaker
	Reconnect struct{ URL string }
	Stop      struct {
		Reason, Message string
		Retry           bool
	}
}

type speaker struct {
	User rotunda.UserID
	Name string
}

// socket is an open audio socket.
type socket struct {
	conn   *websocket.Conn
	client *api.Client // for the socket's node
	start  event
	origin time.Time // local time of timestamp 0
}

// permanentError is a failure that reconnecting cannot repair.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// receive feeds the pipeline, from one socket after another, until a permanent error occurs or ctx ends.
func (c *captioner) receive(ctx context.Context) error {
	s, err := c.connect(ctx, []string{c.At.Base})
	for err == nil {
		c.Log.Info("captioning", "room", c.At.Room, "node", s.client.Base)
		next, lost := c.serve(ctx, s)
		if next != nil {
			s = next
			continue
		}
		if ctx.Err() != nil || errors.As(lost, new(permanentError)) {
			return lost
		}
		c.Log.Warn("the connection was lost: reconnecting", "node", s.client.Base, "err", lost)
		var nodes []string
		for _, u := range s.start.Start.URLs {
			nodes = append(nodes, baseOf(u))
		}
		if time.Since(s.origin) < retryWait {
			wait.Sleep(ctx, retryWait)
		}
		s, err = c.connect(ctx, slices.Compact(append(nodes, s.client.Base, c.At.Base)))
	}
	return err
}

// connect tries the nodes in turn until one opens a socket.
func (c *captioner) connect(ctx context.Context, nodes []string) (*socket, error) {
	for start, warned := time.Now(), false; ; warned = true {
		var err error
		for _, base := range nodes {
			var s *socket
			if s, err = c.dial(ctx, base); err == nil {
				return s, nil
			}
			if api.HasStatus(err, http.StatusConflict) {
				if v, err := c.at(base).Room(ctx, c.At.Room); err == nil && v.State == room.Ended {
					return nil, errRoomEnded
				}
			} else if !temporary(err) {
				return nil, fmt.Errorf("cannot receive the room's audio: %w", err)
			}
		}
		if !warned && ctx.Err() == nil {
			c.Log.Warn("no node accepts the connection: retrying", "err", err)
		}
		if time.Since(start) > outageMax || !wait.Sleep(ctx, 2*retryWait) {
			return nil, fmt.Errorf("no node accepted the connection for %v: %w", outageMax, err)
		}
	}
}

func (c *captioner) at(base string) *api.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client.At(base)
}

// baseOf returns the base URL of the node that serves a socket's URL.
func baseOf(socketURL string) string {
	base, _, _ := strings.Cut(socketURL, "/v1/rooms/")
	if rest, ok := strings.CutPrefix(base, "ws"); ok {
		return "http" + rest
	}
	return base
}

// dial opens a socket at a node, or at the one to which that node redirects, and reads its first message.
func (c *captioner) dial(ctx context.Context, base string) (*socket, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	query := url.Values{"receive": {"speakers"}, "rate": {fmt.Sprint(recognize.Rate)}}
	c.mu.Lock()
	if c.pass != "" {
		query.Set("pass", c.pass)
	}
	c.mu.Unlock()
	address := c.at(base).URL(api.RoomPath(c.At.Room, "/audio?"+query.Encode()))
	for range redirectsMax {
		s := &socket{client: c.at(baseOf(address))}
		if strings.HasPrefix(c.At.Base, "https:") && !strings.HasPrefix(s.client.Base, "https:") {
			return nil, fmt.Errorf("%s does not use TLS", s.client.Base)
		}
		conn, res, err := websocket.Dial(ctx, address, &websocket.DialOptions{
			HTTPHeader: http.Header{"Authorization": {"Bearer " + s.client.Token()}},
			HTTPClient: &http.Client{Transport: s.client.Guard(nil), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		})
		if err != nil && res != nil && res.StatusCode == http.StatusTemporaryRedirect {
			address = res.Header.Get("Location")
			continue
		}
		if err != nil {
			return nil, dialError(s.client.Base, res, err)
		}
		conn.SetReadLimit(messageMax)
		s.conn = conn
		if s.start, err = s.read(ctx); err != nil {
			_ = conn.CloseNow() // the read error is the cause
			return nil, err
		}
		s.origin = time.Now()
		_, _ = s.client.Edges(ctx, c.At.Room) // for a failover, the client must know which nodes may see its token
		return s, nil
	}
	return nil, errors.New("too many redirects")
}

// dialError returns an *api.Error if the node refused the request. It omits the URL, which may contain a key.
func dialError(base string, res *http.Response, err error) error {
	if res != nil && res.StatusCode >= 400 && res.Body != nil {
		refusal := &api.Error{}
		body, _ := io.ReadAll(res.Body)   // the library has buffered the start of the body
		_ = json.Unmarshal(body, refusal) // if it is not JSON, only the status is set
		refusal.Status = res.StatusCode
		return refusal
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err
	}
	return fmt.Errorf("connect to %s: %w", base, err)
}

// read returns the next event. It returns the event stop as an error.
func (s *socket) read(ctx context.Context) (e event, err error) {
	_, b, err := s.conn.Read(ctx)
	if err == nil {
		err = json.Unmarshal(b, &e)
	}
	switch {
	case err != nil || e.Event != "stop":
		return e, err
	case e.Stop.Reason == "over":
		return e, permanentError{errRoomEnded}
	case e.Stop.Retry:
		return e, errors.New(e.Stop.Message)
	}
	return e, permanentError{fmt.Errorf("the node closed the audio socket: %s", e.Stop.Message)}
}

// serve reads a socket until it fails. If the node drains, serve opens the next socket before it closes this one.
func (c *captioner) serve(parent context.Context, s *socket) (next *socket, err error) {
	c.mu.Lock()
	c.client = s.client
	c.mu.Unlock()
	c.setNames(s.start.Start.Speakers)
	ctx, cancel := context.WithCancelCause(parent)
	var tasks sync.WaitGroup
	tasks.Go(func() { cancel(s.keepAlive(ctx)) })
	tasks.Go(func() { c.renewToken(ctx, s.client) })
	for moving := false; err == nil; {
		var e event
		e, err = s.read(ctx)
		switch e.Event {
		case "media":
			offset := time.Duration(e.Media.Timestamp) * time.Millisecond
			if time.Since(s.origin) < offset { // the first message was delayed
				s.origin = time.Now().Add(-offset)
			}
			c.pipeline.Write(e.Media.User, s.origin.Add(offset), pcm.NewInt16Decoder(recognize.Rate).Decode(nil, e.Media.Payload))
		case "speakers":
			c.setNames(e.Speakers)
		case "reconnect":
			if e.Reconnect.URL != "" && !moving {
				moving = true
				tasks.Go(func() {
					if other, err := c.dial(ctx, baseOf(e.Reconnect.URL)); err == nil { // otherwise this socket serves until it is closed
						next = other
						cancel(nil)
					}
				})
			}
		}
	}
	cancel(err)
	tasks.Wait()
	_ = s.conn.CloseNow() // it may be closed already
	if errors.As(err, new(permanentError)) {
		if next != nil {
			_ = next.conn.CloseNow() // it is not needed
		}
		return nil, err
	}
	return next, context.Cause(ctx)
}

// keepAlive returns an error when the node stops answering pings, or ctx ends.
func (s *socket) keepAlive(ctx context.Context) error {
	for wait.Sleep(ctx, pingInterval) {
		ping, cancel := context.WithTimeout(ctx, pingTimeout)
		_ = s.conn.Ping(ping) // the reader reports other errors, after the messages that precede them
		late := ping.Err() != nil
		cancel()
		if late {
			return fmt.Errorf("the node did not answer for %v", pingTimeout)
		}
	}
	return ctx.Err()
}

// renewToken follows the room's event feed until ctx ends, because the feed delivers renewed tokens.
func (c *captioner) renewToken(ctx context.Context, client *api.Client) {
	err := client.Watch(ctx, c.At.Room, api.Events{
		Changed: func(v room.View) (more bool, err error) { return v.State != room.Ended, nil },
		Pass: func(pass string) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.pass = pass
		},
	})
	if err != nil && ctx.Err() == nil {
		c.Log.Warn("the token will not be renewed", "err", err)
	}
}

// setNames records the names of the speakers. Former speakers are kept, because their last lines may still follow.
func (c *captioner) setNames(speakers []speaker) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.names) > namesMax {
		clear(c.names)
	}
	for _, s := range speakers {
		c.names[s.User] = s.Name
	}
}
