package page

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

// silentTrials is how often each kind of fault is tried. The figures in docs/internals/performance.md are of twenty each.
var silentTrials = flag.Int("silent", 1, "how often a listener's node is killed, and stopped")

// silentMax is the longest silence that a listener may hear in any trial when their node dies or stands still. In nineteen of twenty it is
// much less, as docs/internals/performance.md says.
const silentMax = 3 * time.Second

// faults are what happens to a listener's node.
var faults = []struct {
	name string
	do   func(t *testing.T, m *e2e.Mesh, i int)
}{
	{"killed", func(t *testing.T, m *e2e.Mesh, i int) {
		m.Kill(t, i)
		e2e.Until(t, "rotunda up reports the killed node", func() bool { return strings.Contains(m.Output.String(), "killed") })
	}},
	{"stopped", func(t *testing.T, m *e2e.Mesh, i int) { m.Pause(t, i) }},
}

// TestAListenersNodeFallsSilent: the node of somebody who listens is killed, or stands still and says nothing at all. They hear on
// at another one; how long they heard nothing is measured from what they play. The room is locked, which is not meant for them.
func TestAListenersNodeFallsSilent(t *testing.T) { inEachKindOfRoom(t, aListenersNodeFallsSilent) }

func aListenersNodeFallsSilent(t *testing.T, visibility string) {
	for _, f := range faults {
		var gaps []time.Duration
		for n := range *silentTrials {
			t.Run(fmt.Sprintf("%s/%d", f.name, n), func(t *testing.T) {
				gap := pageFallsSilent(t, visibility, f.do)
				checkSpeed(t, "page_"+f.name+"_silence", gap, silentMax)
				gaps = append(gaps, gap)
			})
		}
		if slices.Sort(gaps); len(gaps) > 1 {
			fmt.Printf("page %s: p50 %v, p95 %v, maximum %v\n", f.name, gaps[len(gaps)/2], gaps[len(gaps)*95/100], slices.Max(gaps))
		}
	}
}

// spoken is a mesh with a room at the first node in which a tone is held.
func spoken(t *testing.T, title string) (m *e2e.Mesh, ada *e2e.Caller, room string) {
	t.Helper()
	m = e2e.StartMesh(t)
	ada, room = roomWithTone(t, m, title)
	e2e.Until(t, "the room has a standby", func() bool { _, standby := ada.Placed(room); return standby != "" })
	return m, ada, room
}

// roomWithTone creates a room at the first node, whose host sends a tone.
func roomWithTone(t *testing.T, m *e2e.Mesh, title string) (ada *e2e.Caller, room string) {
	t.Helper()
	ada = e2e.NewCaller(t, m.URLs[0], "Ada")
	room = ada.Room(title)
	holdTone(t, ada, room)
	return ada, room
}

// holdTone makes a room's host send a tone.
func holdTone(t *testing.T, ada *e2e.Caller, room string) {
	t.Helper()
	e2e.Terminal(t, "speak", ada.URL+"/r/"+room, "--token", ada.Token, "--tone", "440", "--duration", "10m")
	e2e.Until(t, "Ada is unmuted", func() bool { p, _ := ada.Member(room, ada.User); return p.Live && !p.Muted })
}

// lockedIn locks the room while somebody listens at the third node, and waits for a second of what they hear: they know by then.
func lockedIn(t *testing.T, m *e2e.Mesh, host *e2e.Caller, room string) {
	t.Helper()
	host.Call("PUT", "/v1/rooms/"+room+"/lock", "", http.StatusOK, nil)
	sent := func() float64 { return m.Series(t, 2, "rotunda_egress_packets_total") }
	from := sent()
	e2e.Until(t, "a second passes", func() bool { return sent() > from+50 })
}

// flight is what a page did when its node fell silent, in ms since the fault: the first question to another node, the offer, its answer,
// and the first sound from there. Silent is the longest silence; it is shorter, since browsers make something up for a while.
type flight struct {
	Asked, Posted, Answered, Heard, Silent float64
}

// flown is page script: the flight since an instant (Unix time in ms), from the track that was heard then; null while there is none.
const flown = `(from, before) => {
	const { longest, first } = window.testSilences;
	const heard = Object.entries(first).filter(([id]) => id !== before).map(([, at]) => at - from);
	if (heard.length === 0) return null;
	const since = from - performance.timeOrigin;
	const others = performance.getEntriesByType("resource").filter((e) => !e.name.startsWith(location.origin) && e.startTime > since);
	const of = (last) => others.find((e) => last(new URL(e.name).pathname));
	const asked = of((path) => /^\/v1\/rooms\/[^/]+$/.test(path)), posted = of((path) => path.endsWith("/whep"));
	return { asked: (asked?.startTime ?? since) - since, posted: (posted?.startTime ?? since) - since,
		answered: (posted?.responseEnd ?? since) - since, heard: Math.min(...heard), silent: longest };
}`

func pageFallsSilent(t *testing.T, visibility string, fault func(*testing.T, *e2e.Mesh, int)) time.Duration {
	mesh := e2e.StartMesh(t)
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room, key := newRoom(ada, "A page", visibility)
	holdTone(t, ada, room)
	e2e.Until(t, "the room has a standby", func() bool { _, standby := ada.Placed(room); return standby != "" })
	bob := openBrowser(t, "Bob", bobsVoice.record(t))
	free := bob.openAndStay(mesh.URLs[2]+"/r/"+room+"?raw"+key, mesh)
	bob.fill("Your name", "Bob")
	bob.press("Start listening")
	bob.until("hears", phase("live"), e2e.Patience)
	lockedIn(t, mesh, ada, room)
	bob.measureSilences()
	before, err := chromedp.Run(bob.ctx, chromedp.Evaluate[string](`document.querySelector("audio").srcObject.getAudioTracks()[0].id`))
	if err != nil {
		t.Fatal(err)
	}
	at := time.Now()
	fault(t, mesh, 2)
	free()
	call := fmt.Sprintf("(%s)(%d, %q)", flown, at.UnixMilli(), before)
	bob.until("hears another node", call+" !== null", e2e.Patience)
	f, err := chromedp.Run(bob.ctx, chromedp.Evaluate[flight](call))
	if err != nil {
		t.Fatal(err)
	}
	bob.until("is calm", phase("live"), e2e.Patience)
	bob.until("knows another node as the one that is heard", fmt.Sprintf(`![undefined, %q].includes(%s)`, mesh.IDs[2], heardAt), e2e.Patience)
	fmt.Printf("%s %+.0f\n", t.Name(), f)

	// He is a full member of the room there, as soon as the log has a leader again.
	e2e.AwaitLog(t, ada.URL)
	bob.press("Ask to speak")
	user := letIn(ada, room)
	bob.speaksUp()
	e2e.Until(t, "Bob is open", func() bool { p, _ := ada.Member(room, user); return p.Live && !p.Muted })
	return time.Duration(f.Heard * float64(time.Millisecond))
}

// TestASpeakersPageFallsSilent: the node of somebody who speaks from a page is killed, or stands still. They are on stage at another
// node soon: who was open is heard, who was muted is muted.
func TestASpeakersPageFallsSilent(t *testing.T) {
	for i, muted := range []bool{true, false} {
		t.Run(faults[i].name, func(t *testing.T) {
			mesh := e2e.StartMesh(t)
			ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
			room := ada.Room("On stage")
			bob := openBrowser(t, "Bob", bobsVoice.record(t))
			free := bob.openAndStay(mesh.URLs[2]+"/?raw", mesh)
			bob.press("On stage")
			bob.fill("Your name", "Bob")
			bob.press("Start listening")
			bob.press("Ask to speak")
			user := letIn(ada, room)
			bob.press("Turn on microphone")
			e2e.Until(t, "Bob's microphone is taken", func() bool { p, _ := ada.Member(room, user); return p.Live })
			if !muted {
				bob.press("Unmute")
				bob.sees("You are live")
			}
			faults[i].do(t, mesh, 2)
			free()
			mesh.ComesBack(t, ada, room, user, 2, muted, "page_speaker_"+faults[i].name)
			bob.until("is calm", phase("live"), e2e.Patience)
			if muted { // and the page knows it
				bob.press("Unmute")
			}
			bob.sees("You are live")
			e2e.Until(t, "Bob is open", func() bool { p, _ := ada.Member(room, user); return p.Live && !p.Muted })
		})
	}
}

// letIn lets the next person on stage who asks, and answers who it was.
func letIn(c *e2e.Caller, room string) (user string) {
	c.T.Helper()
	e2e.Until(c.T, "somebody asks to speak", func() bool {
		var v struct{ Requests map[string]struct{} }
		c.Call("GET", "/v1/rooms/"+room, "", http.StatusOK, &v)
		for user = range v.Requests {
			return true
		}
		return false
	})
	c.Call("POST", "/v1/rooms/"+room+"/requests/"+user+"/approve", `{}`, http.StatusOK, nil)
	return user
}
