package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rotunda/node/client/whip"
)

const (
	// homeMax is how many pages use one address of this machine: a node limits what one address may have.
	homeMax = 4000
	// feedBuffer is how much of a feed is read at a time.
	feedBuffer = 2 << 10
)

// roomOver is in the feed when the room ends.
var roomOver = []byte("event: ended\n")

// pages are the listeners' web pages. Each is a guest who follows the room's events in brief, as the real page does.
type pages struct {
	room string // its URL in the API
	http []*http.Client
	open []page // by listener; used by whoever has that listener join

	octets atomic.Int64 // received by all feeds so far
	cut    atomic.Int64 // feeds that the server ended
	feeds  sync.WaitGroup
}

type page struct {
	token string
	leave context.CancelFunc // nil: the page is closed
}

// newPages returns nil if the load has no room of ours.
func newPages(cfg Config) *pages {
	if cfg.Room == "" {
		return nil
	}
	p := &pages{room: cfg.Room, open: make([]page, cfg.Listeners)}
	for home := range (cfg.Listeners + homeMax - 1) / homeMax {
		p.http = append(p.http, clientFrom(home))
	}
	return p
}

// clientFrom makes a client with its own address on this machine: 127.0.1.x stands for different homes.
func clientFrom(home int) *http.Client {
	far, near := &net.Dialer{}, &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(home+1))}}
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if at, err := netip.ParseAddrPort(address); err == nil && at.Addr().Is4() && at.Addr().IsLoopback() {
				return near.DialContext(ctx, network, address)
			}
			return far.DialContext(ctx, network, address)
		},
		MaxIdleConnsPerHost: ConcurrencyMax, ReadBufferSize: feedBuffer, WriteBufferSize: feedBuffer,
	}}
}

func (p *pages) client(i int) *http.Client { return p.http[i/homeMax] }

// enter opens the page of listener i.
func (p *pages) enter(ctx context.Context, i int, deferred func()) error {
	base, _, _ := strings.Cut(p.room, "/v1/")
	var guest struct {
		Token string `json:"token"`
	}
	if err := patiently(ctx, deferred, func() error {
		return p.call(ctx, i, http.MethodPost, base+"/v1/guests", map[string]string{"name": fmt.Sprintf("Listener %d", i+1)}, &guest)
	}); err != nil {
		return err
	}
	p.open[i].token = guest.Token
	life, leave := context.WithCancel(context.WithoutCancel(ctx))
	if err := patiently(ctx, deferred, func() error { return p.follow(life, i) }); err != nil {
		leave()
		return err
	}
	p.open[i].leave = leave
	return nil
}

// exit closes the page of listener i.
func (p *pages) exit(i int) {
	if leave := p.open[i].leave; leave != nil {
		leave()
		p.open[i].leave = nil
	}
}

// close closes all pages.
func (p *pages) close() {
	for i := range p.open {
		p.exit(i)
	}
	p.feeds.Wait()
	for _, c := range p.http {
		c.CloseIdleConnections()
	}
}

// follow opens a feed and reads it until ctx ends.
func (p *pages) follow(ctx context.Context, i int) error {
	res, err := p.send(ctx, i, http.MethodGet, p.room+"/events?brief=true", nil)
	if err != nil {
		return err
	}
	p.feeds.Go(func() {
		defer res.Body.Close()
		buffer := make([]byte, feedBuffer)
		for {
			n, err := res.Body.Read(buffer)
			p.octets.Add(int64(n))
			if bytes.Contains(buffer[:n], roomOver) {
				return // the room is over: the page leaves
			}
			if err != nil {
				if ctx.Err() == nil {
					p.cut.Add(1)
				}
				return
			}
		}
	})
	return nil
}

// fed returns how many bytes all feeds have received.
func (c *crowd) fed() int64 {
	if c.pages == nil {
		return 0
	}
	return c.pages.octets.Load()
}

// raise has n pages raise their hands at once. It returns how long the answers took, and the refusals.
func (p *pages) raise(ctx context.Context, n int) (took histogram, refused int, example error) {
	var mu sync.Mutex
	var hands sync.WaitGroup
	for i := range p.open {
		if n == 0 {
			break
		}
		if p.open[i].leave == nil {
			continue
		}
		n--
		hands.Go(func() {
			began := time.Now()
			err := p.call(ctx, i, http.MethodPost, p.room+"/requests?brief=true", nil, nil)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				refused++
				example = err
				return
			}
			took.add(time.Since(began))
		})
	}
	hands.Wait()
	return took, refused, example
}

// call sends a request whose answer is small.
func (p *pages) call(ctx context.Context, i int, method, target string, body, answer any) error {
	res, err := p.send(ctx, i, method, target, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if answer != nil {
		return json.NewDecoder(res.Body).Decode(answer)
	}
	_, err = io.Copy(io.Discard, res.Body)
	return err
}

// send returns an answer that is not a refusal. Its body is open.
func (p *pages) send(ctx context.Context, i int, method, target string, body any) (*http.Response, error) {
	var content io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		content = bytes.NewReader(b)
	}
	q, err := http.NewRequestWithContext(ctx, method, target, content)
	if err != nil {
		return nil, err
	}
	if body != nil {
		q.Header.Set("Content-Type", "application/json")
	}
	if token := p.open[i].token; token != "" {
		q.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := p.client(i).Do(q)
	if err != nil {
		return nil, err
	}
	if res.StatusCode/100 == 2 {
		return res, nil
	}
	defer res.Body.Close()
	said, err := io.ReadAll(io.LimitReader(res.Body, feedBuffer))
	return nil, errors.Join(whip.Refusal(res, said), err)
}
