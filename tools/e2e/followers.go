package e2e

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"rotunda/control/delivery/webpush"
)

// CountingService is a mock push service for many subscriptions, which differ in their endpoints. After a third of them
// have received a message, it stops responding until resume is closed.
type CountingService struct {
	*httptest.Server
	t      *testing.T
	key    *ecdh.PrivateKey
	auth   []byte
	Total  int
	Resume chan struct{}

	Mu       sync.Mutex // guards the rest
	topics   map[string]string
	accepted map[string]bool // endpoints whose message was acknowledged
	Repeats  int
	Payloads map[string]bool // of the messages that were decrypted
	body     []byte          // of the last message
	LastAt   time.Time       // when the last endpoint received its first message
}

func StartCountingService(t *testing.T, total int) *CountingService {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s := &CountingService{
		t: t, key: key, auth: []byte(rand.Text()[:16]), Total: total, Resume: make(chan struct{}),
		topics: map[string]string{}, accepted: map[string]bool{}, Payloads: map[string]bool{},
	}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	t.Setenv("ROTUNDA_PUSH_SERVICES", s.URL)
	t.Setenv("ROTUNDA_PUSH_NETWORKS", "127.0.0.0/8")
	return s
}

// Subscription returns the ith subscription. Its endpoint is about as long as Chrome's.
func (s *CountingService) Subscription(i int) webpush.Subscription {
	return webpush.Subscription{Endpoint: fmt.Sprintf("%s/%0165d", s.URL, i), Key: s.key.PublicKey().Bytes(), Auth: s.auth}
}

func (s *CountingService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender died
	}
	s.Mu.Lock()
	topic, repeated := s.topics[r.URL.Path]
	if repeated {
		s.Repeats++
	} else {
		topic, s.LastAt = r.Header.Get("Topic"), time.Now()
	}
	s.topics[r.URL.Path], s.body = topic, body
	count := len(s.topics)
	s.Mu.Unlock()
	if topic == "" || topic != r.Header.Get("Topic") {
		s.t.Errorf("a message with the topic %q does not replace the one with %q", r.Header.Get("Topic"), topic)
	}
	var payload []byte
	if repeated || count%16 == 0 { // decrypting every message would take as much CPU time as the sender needs
		if payload, err = webpush.Decrypt(s.Subscription(0), s.key, body); err != nil {
			s.t.Errorf("decrypt: %v", err)
		}
	}
	if count > s.Total/3 {
		select {
		case <-s.Resume:
		case <-r.Context().Done():
			return
		}
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	s.accepted[r.URL.Path] = true
	if payload != nil {
		s.Payloads[string(payload)] = true
	}
	w.WriteHeader(http.StatusCreated)
}

func (s *CountingService) Counts() (received, accepted int) {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return len(s.topics), len(s.accepted)
}

// Subscriber returns a new guest whose browser has the service's ith subscription.
func (s *CountingService) Subscriber(url string, i int) *Caller {
	c, to, encode := NewCaller(s.t, url, "Bob"), s.Subscription(i), base64.RawURLEncoding.EncodeToString
	body := fmt.Sprintf(`{"subscription":{"endpoint":%q,"expirationTime":null,"keys":{"p256dh":%q,"auth":%q}}}`, to.Endpoint, encode(to.Key), encode(to.Auth))
	c.Call("PUT", "/v1/push/subscription", body, http.StatusOK, nil)
	return c
}

// WantStarted checks that the last message announces Ada's room. The caller holds mu.
func (s *CountingService) WantStarted(room, title string) {
	var got struct{ Kind, Room, Title, HostName, Tag string }
	payload := s.decryptWithHTTPECE(s.body)
	if err := json.Unmarshal(payload, &got); err != nil || got.Kind != "started" || got.Room != room || got.Title != title || got.HostName != "Ada" || got.Tag == "" {
		s.t.Errorf("http_ece decrypted %s (%v)", payload, err)
	}
}

// decryptWithHTTPECE decrypts a message with an independent implementation of RFC 8291.
func (s *CountingService) decryptWithHTTPECE(body []byte) []byte {
	encode := base64.RawURLEncoding.EncodeToString
	node := exec.Command("node", filepath.Join(Root(s.t), "tools", "interop", "push.mjs"), encode(s.key.Bytes()), encode(s.auth), encode(body))
	node.Stderr = os.Stderr
	payload, err := node.Output()
	if err != nil {
		s.t.Fatalf("http_ece: %v", err)
	}
	return payload
}
