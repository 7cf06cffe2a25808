package features_test

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/node/config"
	"rotunda/node/feature/push"
	"rotunda/node/meshtest"
)

const pushOrigin = "http://push.test:8000"

// pushService is a mock push service whose subscriptions differ only in their endpoints.
type pushService struct {
	t         *testing.T
	key       *ecdh.PrivateKey
	holdAfter int // after this many subscriptions have received a message, responses wait for resume
	resume    chan struct{}

	mu       sync.Mutex        // guards the rest
	topics   map[string]string // by endpoint
	accepted map[string]bool   // the endpoints whose message was acknowledged
	payloads []string
}

// startPushMesh starts a mesh and the only push service that it may use.
func startPushMesh(t *testing.T, holdAfter int) (*meshtest.Mesh, *pushService) {
	m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) {
		c.Push.Services, c.Push.Networks = []string{pushOrigin}, []string{"192.0.2.0/24"}
	}}, "us-east", "eu-west", "ap-south")
	key, err1 := ecdh.P256().GenerateKey(rand.Reader)
	listener, err2 := m.AddHost("push.test", "us-east").Listen("0.0.0.0:8000")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	s := &pushService{t: t, key: key, holdAfter: holdAfter, resume: make(chan struct{}), topics: map[string]string{}, accepted: map[string]bool{}}
	server := &http.Server{Handler: s}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return m, s
}

func (s *pushService) subscription(i int) webpush.Subscription {
	return webpush.Subscription{Endpoint: fmt.Sprintf("%s/%06d", pushOrigin, i), Key: s.key.PublicKey().Bytes(), Auth: []byte("sixteen bytes...")}
}

// subscribe gives u the ith subscription.
func (s *pushService) subscribe(u *meshtest.User, i int) {
	to, encode := s.subscription(i), base64.RawURLEncoding.EncodeToString
	body := fmt.Sprintf(`{"subscription":{"endpoint":%q,"expirationTime":null,"keys":{"p256dh":%q,"auth":%q}}}`, to.Endpoint, encode(to.Key), encode(to.Auth))
	u.Expect(http.StatusOK, "PUT", "/v1/push/subscription", body)
}

func (s *pushService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender was killed
	}
	payload, err := webpush.Decrypt(s.subscription(0), s.key, body)
	if err != nil {
		s.t.Errorf("decrypt: %v", err)
	}
	topic := r.Header.Get("Topic")
	s.mu.Lock()
	if previous, repeated := s.topics[r.URL.Path]; topic == "" || repeated && topic != previous {
		s.t.Errorf("a message with the topic %q does not replace the one with %q", topic, previous)
	}
	s.topics[r.URL.Path], s.payloads = topic, append(s.payloads, string(payload))
	hold := len(s.topics) > s.holdAfter && !meshtest.HasEnded(s.resume)
	s.mu.Unlock()
	if hold { // the message is not accepted, so it must be sent again
		select {
		case <-s.resume:
		case <-r.Context().Done():
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted[r.URL.Path] = true
	w.WriteHeader(http.StatusCreated)
}

// await waits until exactly n subscriptions have accepted a message, and returns the payloads of all messages.
func (s *pushService) await(m *meshtest.Mesh, n int) (payloads []string) {
	s.t.Helper()
	m.Await(fmt.Sprint("exactly ", n, " subscriptions are notified"), func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		payloads = slices.Clone(s.payloads)
		return len(s.accepted) == n
	})
	return payloads
}

const pushAcceptedSeries = `rotunda_push_tries_total{result="accepted"}`

// pushRows returns the first rows of the table of followers and subscriptions.
func pushRows(t *testing.T, m *meshtest.Mesh) map[string]string {
	t.Helper()
	list, err := m.Log().Table(push.KeyStream).Scan(t.Context(), "", "", eventlog.ScanMax)
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{}
	for _, r := range list {
		rows[r.Key] = string(r.Value)
	}
	return rows
}

// addFollowers gives host n followers. One follows through the API, and the others are copies of that user's rows.
func (s *pushService) addFollowers(m *meshtest.Mesh, host rotunda.UserID, n int) {
	first := m.Nodes()[0].Guest("follower")
	s.subscribe(first, 0)
	first.Expect(http.StatusOK, "PUT", "/v1/following/hosts/"+string(host), "")
	record, table := pushRows(s.t, m)["u/"+string(first.User)], m.Log().Table(push.KeyStream)
	for i := 1; i < n; i++ {
		user := fmt.Sprintf("g_%0*d", len(first.User)-2, i)
		err := table.Update(s.t.Context(), eventlog.Update{Put: []eventlog.Row{
			{Key: "u/" + user, Value: []byte(strings.Replace(record, s.subscription(0).Endpoint, s.subscription(i).Endpoint, 1))},
			{Key: "s/" + string(host) + "/" + user},
		}})
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// A host starts a room, and the sending node is killed after a third of the notifications. All followers are notified
// within a minute. Some messages are repeated, and replace the earlier ones.
func TestFollowersAreNotifiedWhileTheSenderDies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const followers, title = 3000, "Tides · المد والجزر"
		m, service := startPushMesh(t, followers/3)
		ada := m.Node("us-east").Guest("Ada")
		service.addFollowers(m, ada.User, followers)

		began := time.Now()
		room := ada.CreateRoomWith(`{"title":"` + title + `"}`)
		m.Await("the service holds a message", func() bool { return len(service.await(m, followers/3)) > followers/3 })
		sender := slices.IndexFunc(m.Nodes(), func(n *meshtest.Node) bool { return n.Metric(pushAcceptedSeries) > 0 })
		if sender < 0 {
			t.Fatal("no node reports accepted messages")
		}
		m.Kill(m.Nodes()[sender])
		close(service.resume)
		payloads := service.await(m, followers)
		meshtest.WantAtMost(t, "time to notify all followers", time.Since(began), time.Minute)

		if repeats, distinct := len(payloads)-followers, slices.Compact(payloads); repeats == 0 || len(distinct) != 1 {
			t.Errorf("got %d repeats and the payloads %v; want repeats, and identical payloads", repeats, distinct)
		}
		var got struct{ Kind, Room, Title, HostName, Tag string }
		err := json.Unmarshal([]byte(payloads[0]), &got)
		if err != nil || got.Kind != "started" || got.Room != string(room) || got.Title != title || got.HostName != "Ada" || got.Tag == "" {
			t.Errorf("got the payload %s (%v)", payloads[0], err)
		}
	})
}

func TestPushRespectsRegionsAndAdmission(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, service := startPushMesh(t, 100)
		eu := m.Node("eu-west")
		ada, bob, cyd := eu.Guest("ada"), m.Node("us-east").Guest("bob"), eu.Guest("cyd")
		service.subscribe(bob, 0)
		service.subscribe(cyd, 1)
		bob.Expect(http.StatusOK, "PUT", "/v1/following/hosts/"+string(ada.User), "")

		meshtest.AwaitRegionKeys(m, ada, "eu-west")
		room := ada.CreateRoomWith(`{"title":"Secret","regions":["eu-west"]}`)
		if got, want := service.await(m, 1), fmt.Sprintf(`{"kind":"started","room":%q,"tag":"started-%s"}`, room, room); len(got) != 1 || got[0] != want {
			t.Errorf("restricted room: got %s, want %s", got, want)
		}
		m.Await("the node in the room's region is the sender", func() bool { return eu.Metric(pushAcceptedSeries) == 1 })

		const key = "the-key-of-the-invitation-link"
		startsAt := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		room = ada.CreateRoomWith(fmt.Sprintf(`{"title":"Private","visibility":"private","admission":{"key":%q},"startsAt":%q}`, key, startsAt))
		cyd.Expect(http.StatusNotFound, "PUT", api.RoomPath(room, "/reminder"), "")
		cyd.Expect(http.StatusOK, "PUT", api.RoomPath(room, "/reminder?key="+key), "")
		ada.Expect(http.StatusOK, "POST", api.RoomPath(room, "/start"), "")
		if got := service.await(m, 2); len(got) != 2 || !strings.Contains(got[1], `"title":"Private"`) {
			t.Errorf("private room: got %s, want one more message with the title", got)
		}
		cyd.Expect(http.StatusConflict, "PUT", api.RoomPath(room, "/reminder?key="+key), "")

		ada.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		cyd.Expect(http.StatusNoContent, "DELETE", "/v1/profile", "")
		m.Await("only Bob's subscription is left", func() bool {
			rows := pushRows(t, m)
			for key, value := range rows {
				if strings.Contains(key+value, string(ada.User)) || strings.Contains(key, string(cyd.User)) {
					return false
				}
			}
			return rows["u/"+string(bob.User)] != ""
		})
	})
}
