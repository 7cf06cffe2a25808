package bench

import (
	"bytes"
	"context"
	"crypto/tls"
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

	"rotunda/client/whip"
)

const (
	// pagesPerAddress is how many pages share one source address, because a node applies limits per address.
	pagesPerAddress = 4000
	// feedBuffer is the size of a feed's read buffer.
	feedBuffer = 2 << 10
)

// endedEvent appears in the feed when the room ends.
var endedEvent = []byte("event: ended\n")

// pages simulates the listeners' web pages. Like the real page, each signs in as a guest and follows the room's brief
// event feed.
type pages struct {
	room string // the room's API URL
	// Over TLS, each page has its own connections, so that it costs the server the handshakes and the memory that a browser does.
	secure bool
	http   []*http.Client // by listener
	open   []page         // indexed by listener; owned by the goroutine that joins that listener

	received     atomic.Int64 // bytes received by all feeds so far
	disconnected atomic.Int64 // feeds that the server ended
	feeds        sync.WaitGroup
}

type page struct {
	token string
	leave context.CancelFunc // nil: the page is closed
}

// newPages returns nil unless cfg.Room is set.
func newPages(cfg Config) *pages {
	if cfg.Room == "" {
		return nil
	}
	p := &pages{room: cfg.Room, secure: strings.HasPrefix(cfg.Room, "https:"), open: make([]page, cfg.Listeners)}
	var client *http.Client
	for i := range cfg.Listeners {
		if p.secure || i%pagesPerAddress == 0 {
			client = clientFrom(i / pagesPerAddress)
		}
		p.http = append(p.http, client)
	}
	return p
}

// clientFrom returns an HTTP client. Connections to a loopback server come from 127.0.1.(n+1), so that the server
// sees different client addresses.
func clientFrom(n int) *http.Client {
	far, near := &net.Dialer{}, &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(n+1))}, Control: choosePortLate}
	return &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if at, err := netip.ParseAddrPort(address); err == nil && at.Addr().Is4() && at.Addr().IsLoopback() {
				return near.DialContext(ctx, network, address)
			}
			return far.DialContext(ctx, network, address)
		},
		MaxIdleConnsPerHost: ConcurrencyMax, ReadBufferSize: feedBuffer, WriteBufferSize: feedBuffer,
		ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(1)},
	}}
}

func (p *pages) client(i int) *http.Client { return p.http[i] }

// enter opens the page of listener i: it signs in as a guest and starts to follow the room's event feed.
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
	if p.secure {
		p.http[i].CloseIdleConnections()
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
			p.received.Add(int64(n))
			if bytes.Contains(buffer[:n], endedEvent) {
				return // the room has ended, so the page closes
			}
			if err != nil {
				if ctx.Err() == nil {
					p.disconnected.Add(1)
				}
				return
			}
		}
	})
	return nil
}

// feedBytes returns how many bytes all feeds have received.
func (c *crowd) feedBytes() int64 {
	if c.pages == nil {
		return 0
	}
	return c.pages.received.Load()
}

// raise sends a request to speak from n pages at once. It returns the response times, the number of failures and one of
// the errors.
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

// call sends a request and reads its small response.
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

// send sends a request and returns a successful response, whose body the caller must close.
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
	text, err := io.ReadAll(io.LimitReader(res.Body, feedBuffer))
	return nil, errors.Join(whip.Refusal(res, text), err)
}
