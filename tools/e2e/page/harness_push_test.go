package page

import (
	"crypto/rand"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/websocket"

	"rotunda/tools/e2e"
)

// pushService is a mock push service for one Firefox. It accepts messages from nodes (RFC 8030), and speaks Mozilla's
// WebSocket protocol to the browser. It holds each message until the test delivers it, because Firefox shows a
// notification for only 20 seconds. It never sees the plaintext.
type pushService struct {
	t   *testing.T
	url string

	mu       sync.Mutex // guards the rest
	browser  *websocket.Conn
	agent    string            // the browser's ID; a new one ends all its subscriptions
	channels map[string]string // the VAPID key of each subscription, by channel ID
	held     []pushMessage
}

// pushMessage is an encrypted message for a subscription.
type pushMessage struct {
	channel string
	body    []byte
}

// startPushService starts the mock, and configures the nodes and the Firefox that the test starts afterwards to use only it.
func startPushService(t *testing.T) *pushService {
	t.Helper()
	s := &pushService{t: t, agent: rand.Text(), channels: map[string]string{}}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /push/{channel}", s.accept)
	mux.Handle("GET /{$}", websocket.Server{Handler: s.serveBrowser})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.url = server.URL
	t.Setenv("ROTUNDA_PUSH_SERVICES", s.url)
	t.Setenv("ROTUNDA_PUSH_NETWORKS", "127.0.0.0/8")
	t.Setenv("FIREFOX_PUSH", strings.Replace(s.url, "http:", "ws:", 1)+"/")
	return s
}

// accept holds a node's message. Like a real service, it requires the VAPID key of the subscription.
func (s *pushService) accept(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 4096))
	s.mu.Lock()
	defer s.mu.Unlock()
	key, ok := s.channels[r.PathValue("channel")]
	switch {
	case !ok:
		w.WriteHeader(http.StatusGone)
	case !strings.Contains(r.Header.Get("Authorization"), "k="+key):
		w.WriteHeader(http.StatusUnauthorized)
	case err != nil || r.Header.Get("TTL") == "" || r.Header.Get("Content-Encoding") != "aes128gcm":
		w.WriteHeader(http.StatusBadRequest)
	default:
		s.held = append(s.held, pushMessage{r.PathValue("channel"), body})
		w.WriteHeader(http.StatusCreated)
	}
}

// serveBrowser responds to the browser's requests until it disconnects.
func (s *pushService) serveBrowser(conn *websocket.Conn) {
	for {
		var request struct{ MessageType, ChannelID, Key string }
		if websocket.JSON.Receive(conn, &request) != nil {
			return
		}
		reply := map[string]any{"messageType": request.MessageType, "status": http.StatusOK, "channelID": request.ChannelID}
		s.mu.Lock()
		switch request.MessageType {
		case "hello":
			s.browser, reply["uaid"], reply["use_webpush"] = conn, s.agent, true
		case "register":
			s.channels[request.ChannelID] = strings.TrimRight(request.Key, "=")
			reply["pushEndpoint"] = s.url + "/push/" + request.ChannelID
		case "unregister":
			delete(s.channels, request.ChannelID)
		default:
			reply = nil
		}
		s.mu.Unlock()
		if reply != nil && websocket.JSON.Send(conn, reply) != nil {
			return
		}
	}
}

// next waits for a message from a node.
func (s *pushService) next() (m pushMessage) {
	s.t.Helper()
	e2e.Until(s.t, "the push service receives a message", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.held) == 0 {
			return false
		}
		m, s.held = s.held[0], s.held[1:]
		return true
	})
	return m
}

// waiting returns the number of messages that next has not returned yet.
func (s *pushService) waiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.held)
}

// deliver sends a message to the browser. Each call uses a new message ID, as if a node had sent the message again.
func (s *pushService) deliver(m pushMessage) {
	s.t.Helper()
	message := map[string]any{
		"messageType": "notification", "channelID": m.channel, "version": rand.Text(),
		"data": base64.RawURLEncoding.EncodeToString(m.body), "headers": map[string]string{"encoding": "aes128gcm"},
	}
	e2e.Until(s.t, "the browser is connected to the push service", func() bool {
		s.mu.Lock()
		browser := s.browser
		s.mu.Unlock()
		return browser != nil && websocket.JSON.Send(browser, message) == nil
	})
}

// expire ends all subscriptions. The browser learns of it when it reconnects.
func (s *pushService) expire() {
	s.mu.Lock()
	browser := s.browser
	s.browser, s.agent, s.channels = nil, rand.Text(), map[string]string{}
	s.mu.Unlock()
	_ = browser.Close() // the browser may have closed it already
}

// keys returns the VAPID key of each subscription.
func (s *pushService) keys() (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, key := range s.channels {
		keys = append(keys, key)
	}
	return keys
}
