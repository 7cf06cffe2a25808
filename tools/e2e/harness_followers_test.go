package e2e

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rotunda/control/delivery/webpush"
)

// countingService is a mock push service for many subscriptions, which differ in their endpoints. After a third of them
// have received a message, it stops responding until resume is closed.
type countingService struct {
	*httptest.Server
	t      *testing.T
	key    *ecdh.PrivateKey
	auth   []byte
	total  int
	resume chan struct{}

	mu       sync.Mutex // guards the rest
	topics   map[string]string
	accepted map[string]bool // endpoints whose message was acknowledged
	repeats  int
	payloads map[string]bool // of the messages that were decrypted
	body     []byte          // of the last message
	lastAt   time.Time       // when the last endpoint received its first message
}

func startCountingService(t *testing.T, total int) *countingService {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	s := &countingService{
		t: t, key: key, auth: []byte(rand.Text()[:16]), total: total, resume: make(chan struct{}),
		topics: map[string]string{}, accepted: map[string]bool{}, payloads: map[string]bool{},
	}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	t.Setenv("ROTUNDA_PUSH_SERVICES", s.URL)
	t.Setenv("ROTUNDA_PUSH_NETWORKS", "127.0.0.0/8")
	return s
}

// subscription returns the ith subscription. Its endpoint is about as long as Chrome's.
func (s *countingService) subscription(i int) webpush.Subscription {
	return webpush.Subscription{Endpoint: fmt.Sprintf("%s/%0165d", s.URL, i), Key: s.key.PublicKey().Bytes(), Auth: s.auth}
}

func (s *countingService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender died
	}
	s.mu.Lock()
	topic, repeated := s.topics[r.URL.Path]
	if repeated {
		s.repeats++
	} else {
		topic, s.lastAt = r.Header.Get("Topic"), time.Now()
	}
	s.topics[r.URL.Path], s.body = topic, body
	count := len(s.topics)
	s.mu.Unlock()
	if topic == "" || topic != r.Header.Get("Topic") {
		s.t.Errorf("a message with the topic %q does not replace the one with %q", r.Header.Get("Topic"), topic)
	}
	var payload []byte
	if repeated || count%16 == 0 { // decrypting every message would take as much CPU time as the sender needs
		if payload, err = webpush.Decrypt(s.subscription(0), s.key, body); err != nil {
			s.t.Errorf("decrypt: %v", err)
		}
	}
	if count > s.total/3 {
		select {
		case <-s.resume:
		case <-r.Context().Done():
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted[r.URL.Path] = true
	if payload != nil {
		s.payloads[string(payload)] = true
	}
	w.WriteHeader(http.StatusCreated)
}

func (s *countingService) counts() (received, accepted int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.topics), len(s.accepted)
}

const (
	backupMagic = "rotunda log backup 1\n\x00"
	pushRows    = "/rotunda/1/row/_push_key/"
)

// backupOf returns the keys and values in a backup that is taken on the ith node.
func (m *mesh) backupOf(t *testing.T, i int) (rows map[string]string, size int) {
	t.Helper()
	admin, _ := m.row(t, i)
	backup, err := exec.Command(builtBinary(t), "log", "backup", "--out", "-", "--admin", admin).Output()
	rest, ok := bytes.CutPrefix(backup, []byte(backupMagic))
	if err != nil || !ok {
		t.Fatalf("backup: %v", err)
	}
	field := func() string {
		end := 4 + binary.BigEndian.Uint32(rest)
		text := string(rest[4:end])
		rest = rest[end:]
		return text
	}
	rows = map[string]string{}
	for key := field(); key != ""; key = field() {
		rows[key] = field()
	}
	return rows, len(backup)
}

// followersBackup returns a backup in which all of the service's subscriptions follow a host, and the mesh's VAPID key.
// One guest follows through the API of a separate mesh. The other followers are copies of that guest's rows.
func followersBackup(t *testing.T, s *countingService, host string) (backup []byte, key string) {
	source := startNode(t)
	guest, first := s.subscriber(source.urls[0], 0), s.subscription(0)
	guest.call("PUT", "/v1/following/hosts/"+host, "", http.StatusOK, nil)
	rows, _ := source.backupOf(t, 0)
	maps.DeleteFunc(rows, func(key, _ string) bool { return !strings.Contains(key, "/_push_key") })
	record, usageOf := rows[pushRows+"u/"+guest.User], func(user string) string { return fmt.Sprintf("%sn/%02x", pushRows, sha256.Sum256([]byte(user))[0]) }
	size, err := strconv.Atoi(rows[usageOf(guest.User)])
	if err != nil || !strings.Contains(record, first.Endpoint) {
		t.Fatalf("the backup lacks the follower: %q", rows)
	}
	for i := 1; i < s.total; i++ {
		user := "g_" + strings.ToLower(rand.Text() + rand.Text())[:len(guest.User)-2]
		used, _ := strconv.Atoi(rows[usageOf(user)])
		rows[pushRows+"u/"+user] = strings.Replace(record, first.Endpoint, s.subscription(i).Endpoint, 1)
		rows[pushRows+"s/"+host+"/"+user], rows[usageOf(user)] = "", strconv.Itoa(used+size)
	}
	backup = []byte(backupMagic)
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		for _, field := range []string{key, rows[key]} {
			backup = append(binary.BigEndian.AppendUint32(backup, uint32(len(field))), field...)
		}
	}
	backup = append(backup, 0, 0, 0, 0)
	sum := sha256.Sum256(backup)
	return append(backup, sum[:]...), guest.pushKey()
}

func (c *caller) pushKey() string {
	var answer struct{ Key string }
	c.call("GET", "/v1/push/key", "", http.StatusOK, &answer)
	return answer.Key
}

// subscriber returns a new guest whose browser has the service's ith subscription.
func (s *countingService) subscriber(url string, i int) *caller {
	c, to, encode := newCaller(s.t, url, "Bob"), s.subscription(i), base64.RawURLEncoding.EncodeToString
	body := fmt.Sprintf(`{"subscription":{"endpoint":%q,"expirationTime":null,"keys":{"p256dh":%q,"auth":%q}}}`, to.Endpoint, encode(to.Key), encode(to.Auth))
	c.call("PUT", "/v1/push/subscription", body, http.StatusOK, nil)
	return c
}

// restoreFollowers gives host all of the service's subscriptions as followers, by restoring a backup of another mesh.
func (m *mesh) restoreFollowers(t *testing.T, service *countingService, host *caller) (size int, took time.Duration) {
	var backup []byte
	var key string
	if !t.Run("Backup", func(t *testing.T) { backup, key = followersBackup(t, service, host.User) }) {
		t.FailNow()
	}
	admin, _ := m.row(t, 0)
	restore, restoreBegan := exec.Command(builtBinary(t), "log", "restore", "-", "--admin", admin), time.Now()
	restore.Stdin = bytes.NewReader(backup)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	took = time.Since(restoreBegan)
	for _, url := range m.urls {
		if got := host.at(url).pushKey(); got != key {
			t.Errorf("%s has the key %s, want the restored key %s", url, got, key)
		}
	}
	return len(backup), took
}

// wantStarted checks that the last message announces Ada's room. The caller holds mu.
func (s *countingService) wantStarted(room, title string) {
	var got struct{ Kind, Room, Title, HostName, Tag string }
	payload := s.decryptWithHTTPECE(s.body)
	if err := json.Unmarshal(payload, &got); err != nil || got.Kind != "started" || got.Room != room || got.Title != title || got.HostName != "Ada" || got.Tag == "" {
		s.t.Errorf("http_ece decrypted %s (%v)", payload, err)
	}
}

// decryptWithHTTPECE decrypts a message with an independent implementation of RFC 8291.
func (s *countingService) decryptWithHTTPECE(body []byte) []byte {
	encode := base64.RawURLEncoding.EncodeToString
	node := exec.Command("node", filepath.Join(root(s.t), "tools", "interop", "push.mjs"), encode(s.key.Bytes()), encode(s.auth), encode(body))
	node.Stderr = os.Stderr
	payload, err := node.Output()
	if err != nil {
		s.t.Fatalf("http_ece: %v", err)
	}
	return payload
}
