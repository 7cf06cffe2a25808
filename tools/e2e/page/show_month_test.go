package page

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rotunda/tools/e2e"
)

const showName = "Salt Radio"

var foundersName = regexp.MustCompile(`\bAda\b`)

// weeklyShow is a show with one weekly series.
type weeklyShow struct {
	t        *testing.T
	mesh     *e2e.Mesh
	node, id string
	visitor  *e2e.Caller
	next     string   // the scheduled room
	episodes []string // the ended rooms
}

func (s *weeklyShow) link() string { return s.node + "/u/" + s.id }

// TestAMonthOfAShow runs four weeks of a show with three hosts. Its founder, Ada, leaves and deletes her profile after week 2.
// The nodes' clocks do not move, so each week's host starts the room early.
func TestAMonthOfAShow(t *testing.T) {
	expect(t, "403", "404")
	mesh := e2e.StartNode(t)
	s := &weeklyShow{t: t, mesh: mesh, node: mesh.URLs[0], visitor: e2e.NewCaller(t, mesh.URLs[0], "A visitor")}
	ada, bob := openBrowser(t, "Ada", adasVoice.record(t)), openBrowser(t, "Bob", bobsVoice.record(t))
	cyd, sam := openBrowser(t, "Cyd", headsetVoice.record(t)), openBrowser(t, "Sam", bobsVoice.record(t))

	s.found(ada)
	invitation := s.invite(ada)
	s.join(bob, invitation)
	s.join(cyd, strings.Replace(invitation, "#", "%23", 1)+".") // as a mail filter and a sentence change it
	sam.open(s.link())
	sam.press("Follow " + showName)
	sam.sees("Unfollow")
	sam.doesNotSee("Manage show")
	sam.embedsOnce(s.node, s.link())

	s.week(ada, nil, sam)
	s.week(bob, ada, sam)
	sam.replay(s.node + "/r/" + s.episodes[1])
	sam.hears(adasVoice, false)
	sam.embedsOnce(s.node, s.node+"/r/"+s.episodes[0]+"?live")
	s.founderLeaves(ada)
	s.week(cyd, nil, sam)
	s.week(bob, cyd, sam)

	s.goesOn(bob, sam)
	s.founderIsGone(sam)
	bob.noErrors() // the node refuses his next requests
	s.changesOwner(cyd, bob, sam, invitation)
	for _, p := range []*page{ada, cyd, sam} {
		p.noErrors()
	}
}

// found schedules a weekly room of the founder's own, creates the show, and moves the series into it.
func (s *weeklyShow) found(p *page) {
	p.open(s.node + "/?raw")
	p.press("Start a room")
	p.fill("Room title", "Tides")
	p.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	p.fill("Your name", p.who)
	p.doesNotSee("Show")
	p.beginsAt(time.Now().Add(24 * time.Hour))
	p.choose("Repeat", "weekly")
	p.press("Schedule room")
	p.tick("Record this room")
	p.hasRecordSwitches("true,true")
	s.next = roomOf(p)

	p.open(s.node)
	p.press("edit your profile")
	p.sees("Your host page")
	p.look("profile-create-show")
	p.pressInDialog("Create a show")
	p.fill("Show name", showName)
	p.fill("Description", "A weekly hour about the sea.")
	p.uploads(logo(s.t))
	p.look("show-create")
	p.pressInDialog("Create show")
	p.until("sees the cover", `document.querySelector(".host-head img")?.naturalWidth > 0`, e2e.Patience)
	s.id = strings.TrimPrefix(p.location(), s.node+"/u/")
	p.press("Manage show")
	p.look("show-manage")
	p.pressInDialog("Move rooms here")
	p.tick("Tides")
	p.look("show-move")
	p.click(`//dialog//button[normalize-space(.)="Move"]`, "Move")
	p.sees("1 room was moved.")
	s.reloadsUntil(p, "Upcoming")
	p.look("show-page-team")
}

func (s *weeklyShow) reloadsUntil(p *page, words string) {
	s.t.Helper()
	p.until("sees "+words, fmt.Sprintf(`(%s, document.body.innerText.includes(%q))`, pollNow, words), e2e.Patience)
}

func (s *weeklyShow) manages(p *page, entry string) {
	s.t.Helper()
	p.open(s.link())
	p.press("Manage show")
	p.pressInDialog(entry)
}

func (s *weeklyShow) invite(p *page) string {
	s.manages(p, "Team")
	p.press("Create invitation link")
	p.sees("#key=")
	p.look("show-invite")
	link, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`document.querySelector("dialog .link-text").textContent`))
	if err != nil {
		s.t.Fatal(err)
	}
	return link
}

func (s *weeklyShow) join(p *page, invitation string) {
	p.open(invitation)
	p.fill("Your name", p.who)
	p.look("show-join")
	p.pressInDialog("Join the team")
	p.sees("Manage show")
	p.until("no longer shows the key", `location.hash === ""`, e2e.Patience)
}

// week runs one episode and publishes it. cohost may be nil. reader has the embedded player open.
func (s *weeklyShow) week(host, cohost, reader *page) {
	room := s.next
	link := s.node + "/r/" + room + "?raw"
	s.t.Logf("week %d: %s hosts %s", len(s.episodes)+1, host.who, room)
	host.open(link)
	host.until("can host", `/Host this room|Prepare your room/.test(document.body.innerText)`, e2e.Patience)
	if strings.Contains(host.textNow(), "Host this room") {
		host.look("show-room-team")
		host.press("Host this room")
	}
	host.press("Start room")
	host.press("Start now")
	host.until("is live", phase("live"), e2e.Patience)
	host.until("is alone on stage", `document.querySelectorAll(".people .person").length === 1`, e2e.Patience)
	if len(s.episodes) > 0 { // the founder consented to week 1 when she turned its recording on
		host.press("Yes, record me")
	}
	host.speaksUp()
	speakers := 1
	if cohost != nil {
		cohost.open(link)
		cohost.sees(showName)
		cohost.look("show-room-live")
		cohost.press("Join as co-host")
		cohost.press("Yes, record me")
		cohost.speaksUp()
		speakers++
	}
	reader.playerShows(room, "Live now")
	e2e.Until(s.t, "a few seconds of every speaker are recorded", func() bool { return s.recorded(room) == speakers })
	host.press("More")
	host.press("End room")
	host.press("End for everyone")
	host.publishes()
	s.episodes, s.next = append(s.episodes, room), nextOccurrence(s.t, s.visitor, room)
	reader.playerShows(room, "Next: ")
	reader.picture("show-embed")
}

// recorded returns the number of speakers who have a few seconds in a room's recording.
func (s *weeklyShow) recorded(room string) int {
	speakers := 0
	keys, _ := filepath.Glob(filepath.Join(s.mesh.Data, "*", "data", "recordings", room, "*", "key"))
	for _, key := range keys {
		segments, _ := filepath.Glob(filepath.Join(filepath.Dir(key), "*.voice"))
		var size int64
		for _, segment := range segments {
			size += e2e.SizeOf(segment)
		}
		if size >= 24_000 {
			speakers++
		}
	}
	return speakers
}

func (s *weeklyShow) founderLeaves(p *page) {
	s.manages(p, "Team")
	p.click(`//li[contains(., "Bob")]//button[contains(., "Make owner")]`, "Make owner")
	p.sees("Change to host")
	p.look("show-team")
	s.manages(p, "Leave the team")
	p.look("show-leave")
	p.click(`//dialog//button[@class="danger"]`, "Leave the team")
	p.until("is a visitor", `!document.querySelector("dialog") && !document.body.innerText.includes("Manage show")`, e2e.Patience)
	p.open(s.node)
	p.press("edit your profile")
	p.pressInDialog("Delete profile")
	p.pressInDialog("Delete permanently")
	p.sees("Your profile was deleted.")
}

// goesOn checks the series, the follower and the feed after week 4.
func (s *weeklyShow) goesOn(member, follower *page) {
	member.open(s.link())
	member.sees("1 follower")
	member.press("Podcast")
	member.sees("Explicit content")
	follower.open(s.link())
	follower.sees("Unfollow")
	for _, room := range append(s.episodes[1:], s.next) {
		follower.until("finds "+room, fmt.Sprintf(`(%s, document.querySelector('.host-rooms a[href="/r/%s"]') !== null)`, pollNow, room), e2e.Patience)
	}
	follower.look("show-page")
	follower.open(s.node)
	follower.press("Following")
	follower.sees(showName)
	feed := string(fetched(s.t, s.node+"/feeds/"+s.id+".xml"))
	for _, want := range append([]string{"<title>" + showName + "</title>", "A weekly hour about the sea."}, s.episodes[1:]...) {
		if !strings.Contains(feed, want) {
			s.t.Errorf("the feed lacks %q:\n%s", want, feed)
		}
	}
}

// founderIsGone checks that no public page has Ada's name, and that week 2 has only Bob's voice.
func (s *weeklyShow) founderIsGone(p *page) {
	paths := []string{"/u/" + s.id, "/v1/hosts/" + s.id, "/v1/hosts/" + s.id + "/calendar.ics", "/feeds/" + s.id + ".xml", "/v1/rooms?state=ended"}
	for _, room := range append(s.episodes, s.next) {
		paths = append(paths, "/r/"+room, "/embed/"+room, "/v1/rooms/"+room, "/v1/rooms/"+room+"/recording")
	}
	for _, path := range paths {
		if _, body := s.visitor.Ask("GET", path, "", ""); foundersName.Match(body) {
			s.t.Errorf("%s has the founder's name: %s", path, body)
		}
	}
	p.replay(s.node + "/r/" + s.episodes[1])
	p.run(`(document.querySelector(".replay audio").currentTime = 0, true)`)
	p.hears(bobsVoice, true)
	p.doesNotSee("Ada")
	p.look("show-replay")
	p.waitFor("plays to the end without Ada", adasVoice[:], func(all []heard) bool {
		for _, h := range all {
			if h.Level > loud && h.Above[0] > clear && h.Above[1] > clear {
				s.t.Fatalf("week 2 still has the founder's voice: %+v", h)
			}
		}
		ended, _ := chromedp.Run(p.ctx, chromedp.Evaluate[bool](`(a => (a.loop = false, a.ended))(document.querySelector(".replay audio"))`))
		return ended
	})
}

// changesOwner has the operator appoint Cyd, who removes Bob. He then loses the show's private room, and the invitation no longer works.
func (s *weeklyShow) changesOwner(cyd, bob, olga *page, invitation string) {
	cyd.open(s.link())
	cyd.press("Start a room")
	cyd.fill("Room title", "Planning")
	cyd.tick("Private")
	cyd.click(`//label[normalize-space(.)="Later"]//input`, "Later")
	cyd.look("show-create-room")
	cyd.press("Schedule room")
	cyd.sees("Prepare your room")
	private := s.node + "/r/" + roomOf(cyd)
	bob.open(s.node)
	bob.press("Your rooms")
	bob.press("Planning")
	bob.sees("Host this room")

	olga.open(s.node + "/console#token=" + e2e.ConsoleOperator(s.t, s.mesh).Token)
	olga.press("Shows")
	olga.sees(showName)
	olga.checkConsole("shows")
	olga.press("Appoint an owner")
	olga.fill("Name or user ID", "Cyd")
	olga.pressInDialog("Find")
	olga.pressInDialog("Appoint Cyd")
	olga.look("console-appoint")
	olga.click(`//dialog//button[@type="submit"]`, "Appoint")
	olga.sees("is now an owner")

	s.manages(cyd, "Team")
	cyd.click(`//li[contains(., "Bob")]//button[contains(., "Remove from team")]`, "Remove from team")
	cyd.click(`//dialog//button[@class="danger"]`, "Remove from team")
	cyd.until("is alone", `document.querySelectorAll(".team li").length === 1`, e2e.Patience)
	bob.until("loses the private room", `!document.body.innerText.includes("Planning")`, e2e.Patience)
	bob.storedGuest(s.node).Call("GET", "/v1/rooms/"+strings.TrimPrefix(private, s.node+"/r/"), "", http.StatusNotFound, nil)
	bob.open(invitation)
	bob.pressInDialog("Join the team")
	bob.sees("This invitation is no longer valid.")
}
