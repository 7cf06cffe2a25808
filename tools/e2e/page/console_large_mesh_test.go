package page

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/dependency"
	"rotunda/node/feature/operator/overview"
	"rotunda/node/feature/recording"
	"rotunda/node/feature/webhook"
	"rotunda/node/rooms/trace"
	"rotunda/tools/e2e"
)

// worldRegions are 20 regions, from west to east.
var worldRegions = []rotunda.Region{
	"us-west", "ca-west", "mx-central", "us-central", "us-east", "ca-east", "sa-east", "eu-west", "eu-south", "eu-central",
	"eu-north", "af-south", "me-central", "in-west", "in-south", "ap-south", "ap-east", "jp-east", "au-east", "nz-north",
}

func worldNode(region, n int) rotunda.NodeID {
	return rotunda.NodeID(fmt.Sprintf("%s-%d", worldRegions[region], n))
}

func worldRTT(a, b int) float64 { return 1 + 14*math.Abs(float64(a-b)) }

// largeMesh generates 60 nodes in 20 regions. One node is missing, one is draining, one is overloaded and one region is cut off.
func largeMesh(now time.Time) overview.MeshOverview {
	const cutOff, hub = 11, 7
	random := rand.New(rand.NewPCG(1, 2))
	m := overview.MeshOverview{At: now, Node: "eu-west-1", Log: overview.LogOverview{Available: true, Leader: "eu-west-1"}, Reports: 2}
	for r, region := range worldRegions {
		for i := 1; i <= 3; i++ {
			n := overview.NodeOverview{
				ID: worldNode(r, i), Region: region, State: rotunda.Alive, Answer: overview.Answered, Version: "1.4.0",
				URL: fmt.Sprintf("https://%s.example.org", worldNode(r, i)), Listeners: 200 + random.IntN(4000), Speakers: random.IntN(9), Rooms: random.IntN(4),
			}
			n.Load, n.Started = float64(n.Listeners)/6000, now.Add(-50*time.Hour)
			n.Certificates = []overview.NodeCertificate{{Kind: "web", Expires: now.AddDate(0, 0, 9+3*r+20*(i-1))}}
			n.Dependencies = []dependency.Status{{Kind: dependency.Bucket, Name: "https://s3.example.org/rooms", LastSuccess: now.Add(-time.Hour)}}
			if bucket := &n.Dependencies[0]; region == "sa-east" {
				bucket.LastFailure, bucket.FailingSince = now, now
				bucket.Diagnosis = dependency.Diagnose(dependency.Keys{Address: "recording.store"}.Status(http.StatusTooManyRequests, "<b>SlowDown</b>"))
			}
			for _, peer := range []int{r, []int{4, hub, 15}[i-1], min(r+1, len(worldRegions)-1)} {
				link := overview.MeshLink{Peer: worldNode(peer, i%3+1), State: overview.LinkUp, RTT: worldRTT(r, peer)}
				if (r == cutOff) != (peer == cutOff) {
					link.State, link.RTT = overview.LinkDown, 0
				} else if region == "sa-east" && peer == 4 {
					link.Loss = 0.06
				}
				if len(n.Links) == 0 || peer != r && n.Links[len(n.Links)-1].Peer != link.Peer {
					n.Links = append(n.Links, link)
				}
			}
			switch {
			case r == cutOff:
				n.Isolated, n.Silent = true, n.Listeners
			case n.ID == "jp-east-2":
				n.State, n.Answer, n.Links, n.MissingSince = rotunda.Dead, overview.NotAsked, []overview.MeshLink{}, now.Add(-12*time.Minute)
			case n.ID == "us-west-3":
				n.State, n.DrainUntil = rotunda.Draining, now.Add(time.Minute)
			case n.ID == "in-west-1":
				n.Load = 0.93
			}
			m.Nodes = append(m.Nodes, n)
		}
	}
	for _, name := range []string{"ap-south-1", "eu-west-1", "us-east-1"} {
		m.Log.Members = append(m.Log.Members, overview.LogMember{Name: name, Peer: "https://" + name + ".example.org:2380", Answers: true, Leader: name == m.Log.Leader, Bytes: 48 << 20})
	}
	m.Diagnose(overview.Backlog{})
	return m
}

// largeTrace generates the path of a room whose home feeds one node in each region. That node feeds the other two.
func largeTrace() trace.Room {
	const home = 7
	r := trace.Room{Room: "keynote", Title: "Opening keynote", State: "live", Home: worldNode(home, 1), Standby: worldNode(9, 1), Complete: true}
	r.Stage = []trace.Voice{{User: "ada", Name: "Ada Lovelace", Role: rotunda.Host, Live: true, Node: worldNode(4, 1)}, {User: "g_7h2k9m4p", Name: "نور", Role: rotunda.Speaker}}
	from := func(node rotunda.NodeID, lost float64) []trace.Way {
		return []trace.Way{{Path: []rotunda.NodeID{node}, Heard: true, Lost: lost, Frames: 3000, First: 1}}
	}
	for region, name := range worldRegions {
		for i := 1; i <= 3; i++ {
			program := trace.Stream{Track: rotunda.Program, Age: worldRTT(home, region) / 2, Ways: from(r.Home, float64(region%7)*0.009)}
			if i > 1 {
				program.Age, program.Ways = program.Age+1.5, from(worldNode(region, 1), 0)
			}
			part := trace.Part{Node: worldNode(region, i), Region: name, Listeners: 90*region + 300*i, RTT: float64(18 + 2*region), Streams: []trace.Stream{program}}
			if part.Node == r.Home {
				part.Streams = []trace.Stream{{Track: rotunda.Program}, {Track: rotunda.Mic("ada"), Age: 22, Ways: from(worldNode(4, 1), 0)}}
			}
			r.Nodes = append(r.Nodes, part)
		}
	}
	return r
}

// withGeneratedData returns the URL of a proxy for a node that answers some operator routes with the data of a large mesh.
func withGeneratedData(t *testing.T, node string) string {
	t.Helper()
	target, err := url.Parse(node)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(target))
	for path, body := range map[string]any{
		"/mesh": largeMesh(now), "/rooms/keynote/trace": largeTrace(),
		"/rooms/keynote/stats": map[string]any{"state": "live", "peak": 48_000, "inLine": 0, "attended": 0, "spoke": 0, "reacted": 0, "waits": room.Waits{}},
		"/webhooks": map[string][]webhook.Status{"webhooks": {
			{ID: "a", URL: "https://hooks.example.org/rotunda", State: "ok"},
			{ID: "b", URL: "https://crm.example.org/events", State: "failing", Waiting: 14, Since: new(now.Add(-time.Hour)), Reason: "HTTP status 401: check that both sides have the same secret"},
		}},
		"/webhooks/a/test": webhook.Tried{Status: 500, Reason: "HTTP status 500"},
		"/recordings": map[string][]recording.StoredRecording{"recordings": {
			{Room: "k3v9q7m2x4ab", Title: "What the tide leaves behind", EndedAt: new(now.Add(-3 * time.Hour)), State: "ok", Nodes: []rotunda.NodeID{"eu-west-1", "us-east-2"}, Bytes: 21e6},
			{Room: "m2x4abk3v9q7", State: "single", Nodes: []rotunda.NodeID{"ap-east-1"}, Unreachable: []rotunda.NodeID{"jp-east-2"}, Bytes: 4e6},
		}},
	} {
		mux.HandleFunc("/v1/operator"+path, func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(body) // fails only if the browser has disconnected
		})
	}
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// TestPageConsoleWithSixtyNodes checks the screens that grow with the mesh.
func TestPageConsoleWithSixtyNodes(t *testing.T) {
	mesh := sharedNode(t)
	olga := openConsole(t, withGeneratedData(t, mesh.URLs[0]), e2e.ConsoleOperator(t, mesh))
	olga.sees("59 of 60")
	olga.run(`document.querySelectorAll(".diagram .diagram-node").length === 60 && document.querySelector(".diagram .diagram-link.bad") !== null`)
	olga.run(`[...document.querySelectorAll(".diagram-region.bad > title")].map((title) => title.textContent).join() === "af-south,jp-east"`)
	olga.checkConsole("mesh-60")
	olga.clickOn(`//*[contains(@class, "diagram-region")][contains(., "af-south")]/*[local-name() = "text"]`)
	olga.sees("Nodes in af-south")
	olga.run(`document.querySelectorAll(".node-row").length === 3`)
	olga.clickOn(nodeButton("af-south-2"))
	olga.sees("Down")
	olga.checkConsole("node-60")
	olga.closes()

	olga.press("System")
	olga.sees("check that both sides have the same secret")
	olga.sees("Only one copy")
	olga.sees("Expires soon")
	olga.sees("HTTP status 429: <b>SlowDown</b>. Wait, or raise the rate limit")
	olga.checkConsole("system-60")
	olga.press("Test…")
	olga.press("Send a test message")
	olga.sees("The endpoint did not accept the message. HTTP status 500.")
	olga.closes()
	olga.run(`(location.hash = "#/rooms/keynote", true)`)
	olga.sees("Opening keynote")
	olga.run(`document.querySelectorAll("[aria-label=Hops] tbody tr").length === 60`)
	olga.checkConsole("room-60")
}

// TestConsoleReportScreens checks the report queue and the list of bans, and answers a report without a ban.
func TestConsoleReportScreens(t *testing.T) {
	expect(t, "422")
	mesh := e2e.StartNode(t)
	node, operator := mesh.URLs[0], e2e.ConsoleOperator(t, mesh)
	ada, cyd := e2e.NewCaller(t, node, "Ada Lovelace"), e2e.NewCaller(t, node, "Zoë Ångström-Fernández")
	reports := "/v1/rooms/" + ada.Room("An evening with old radios") + "/reports"
	cyd.Call("POST", reports, fmt.Sprintf(`{"user":%q, "reason":"Harassment", "note":"She keeps insulting the other speakers.\nThis has gone on for ten minutes."}`, ada.User), http.StatusCreated, nil)
	cyd.Call("POST", reports, `{"reason":"Spam or fraud"}`, http.StatusCreated, nil)
	olga := openConsole(t, node, operator)
	olga.press("Reports")
	olga.sees("Spam or fraud")
	olga.checkConsole("reports")
	olga.press("Answer…")
	olga.fill("Answer (optional)", "We have warned the host.")
	olga.confirm("Send the answer")
	olga.until("has one open report left", `document.querySelectorAll(".report").length === 1`, e2e.Patience)
	olga.press("Answered")
	olga.sees("We have warned the host.")
	olga.press("Ban Ada Lovelace")
	olga.checkConsole("ban")
	olga.confirm("Ban the user")
	olga.sees("User is banned")

	olga.press("Bans")
	olga.press("Ban a user")
	olga.fill("Name or user ID", "Mallory")
	olga.press("Find")
	olga.sees("No user with this name or ID was found.")
	olga.press("Use as an ID")
	olga.sees("Ban the unknown ID Mallory?")
	olga.closes()
	olga.press("Ban a user")
	olga.fill("Name or user ID", operator.User)
	olga.press("Find")
	olga.press("Ban Olga")
	olga.press("Ban the user")
	olga.sees("cannot ban yourself")
	olga.closes()
	olga.press("Ban a user")
	olga.fill("Name or user ID", "zoë ångström")
	olga.press("Find")
	olga.sees(cyd.User)
	olga.checkConsole("find-user")
	olga.press("Ban Zoë")
	olga.confirm("Ban the user")
	cyd.Call("GET", "/v1/reports", "", http.StatusForbidden, nil)
	olga.sees("Ada Lovelace")

	// Eve only listens, so nothing but her session has her name.
	eve := e2e.NewCaller(t, node, "Eve")
	eve.Follow(e2e.NewCaller(t, node, "Dan").Room("Tides"))
	olga.press("Ban a user")
	olga.fill("Name or user ID", "eve")
	olga.press("Find")
	olga.press("Ban Eve")
	olga.confirm("Ban the user")
	olga.holds(`[...document.querySelectorAll("tbody bdi")].some((e) => e.textContent === "Eve")`)
	olga.checkConsole("bans")
}
