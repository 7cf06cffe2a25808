package access_test

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"rotunda/cascade/peerauth"
	"rotunda/node/meshtest"
)

// Every route that can change something is in takeBacks, testedElsewhere or takesNothingBack. A route takes something back if it ends
// a right, a credential or a consent, or removes what a user has written or said.

const (
	withLink = `"visibility":"private","admission":{"key":"` + invitationKey + `"}`
	byLink   = "GET ~?key=" + invitationKey
)

var takeBacks = slices.Concat(accessTakeBacks, stageTakeBacks, contentTakeBacks, replayTakeBacks, userTakeBacks, operatorTakeBacks, showTakeBacks)

// linkHolder opens a private room, and returns a user who has entered it with its link. The probes are the ways in that this user has.
func linkHolder(c *trial) *person {
	c.open(withLink)
	eve := c.user("eve")
	c.can(eve, byLink, "")
	c.can(c.nobody, byLink, "")
	c.can(c.user("eve"), byLink, "").once = true
	return eve
}

func speakerLinkHolder(c *trial) {
	c.open(`"visibility":"private"`)
	c.must(c.host, "PUT ~/speaker-link", object("key", speakerKey))
	c.can(c.user("eve"), "GET ~?key="+speakerKey, "")
}

func captioner(c *trial) {
	c.open(`"language":"en"`)
	address, err := url.Parse(c.field(c.must(c.host, "POST ~/captions/url", ""), "url"))
	noError(c.T, err)
	c.can(c.nobody, "GET ~/closedcaption/seq?"+address.RawQuery, "")
}

var accessTakeBacks = []takeBack{
	{"DELETE ~/participants/{user}", "ban", func(c *trial) { c.takenBy(c.host, `{"ban":true}`, linkHolder(c).id) }},
	{"DELETE ~/participants/{user}", "ban from all rooms", func(c *trial) {
		eve := linkHolder(c)
		other := c.field(c.must(c.host, "POST /v1/rooms", `{"title":"Other"}`), "id")
		c.take = func() { c.must(c.host, "DELETE /v1/rooms/"+other+"/participants/"+eve.id, `{"everywhere":true}`) }
	}},
	{"POST ~/participants/{user}/warn", "ban as a sanction", func(c *trial) {
		eve := linkHolder(c)
		c.must(c.host, "PATCH ~", `{"policy":{"warningsMax":1,"sanction":"ban"}}`)
		c.takenBy(c.host, `{"reason":"Spam"}`, eve.id)
	}},
	{"PATCH ~/admission", "revoked link", func(c *trial) { linkHolder(c); c.takenBy(c.host, `{"key":""}`) }},
	{"PATCH ~/admission", "replaced link", func(c *trial) { linkHolder(c); c.takenBy(c.host, object("key", speakerKey)) }},
	{"PATCH ~/admission", "members and accounts", func(c *trial) {
		member := c.guest()
		c.open(`"visibility":"private","admission":{"signedIn":true,"members":["` + member.id + `"]}`)
		c.can(member, "GET ~", "")
		c.can(c.user("eve"), "GET ~", "")
		c.takenBy(c.host, `{"members":[],"signedIn":false}`)
	}},
	{"PATCH ~/admission", "listing", func(c *trial) {
		c.open(`"tags":["` + c.marker + `"]`)
		c.sees(c.nobody, "GET /v1/rooms?tag="+c.marker, "Tides")
		c.takenBy(c.host, `{"visibility":"unlisted"}`)
	}},
	{"DELETE ~/speaker-link", "link", func(c *trial) { speakerLinkHolder(c); c.takenBy(c.host, "") }},
	{"PUT ~/speaker-link", "replaced link", func(c *trial) { speakerLinkHolder(c); c.takenBy(c.host, object("key", invitationKey)) }},
	{"DELETE ~/captions/url", "URL", func(c *trial) { captioner(c); c.takenBy(c.host, "") }},
	{"POST ~/captions/url", "replaced URL", func(c *trial) { captioner(c); c.takenBy(c.host, "") }},
	{"POST ~/invitations/{user}/decline", "invitation", func(c *trial) {
		c.open(`"visibility":"private"`)
		eve := c.user("eve")
		c.must(c.host, "POST ~/invitations", object("user", eve.id))
		c.can(eve, "GET ~", "")
		c.takenBy(c.host, "", eve.id)
	}},
	{"PUT ~/lock", "entry", func(c *trial) {
		c.open()
		c.sees(c.nobody, "GET ~", `"locked":false`)
		c.takenBy(c.host, "")
		c.thisRoomOnly = true
	}},
	{"DELETE ~/backstage", "backstage", func(c *trial) {
		c.schedule()
		c.must(c.host, "PUT ~/backstage", "")
		c.sees(c.host, "GET ~", `"backstage"`)
		c.takenBy(c.host, "")
		c.thisRoomOnly = true
	}},
	{"POST ~/end", "room", func(c *trial) { liveUntilTaken(c); c.takenBy(c.host, "") }},
	{"POST ~/handoff", "room", func(c *trial) {
		liveUntilTaken(c)
		bob := c.user("bob")
		other := c.field(c.must(bob, "POST /v1/rooms", `{"title":"Other"}`), "id")
		c.must(c.host, "POST /v1/rooms/"+other+"/handoff-requests", object("from", c.room))
		c.must(bob, "POST /v1/rooms/"+other+"/handoff-requests/"+c.host.id+"/accept", "")
		c.takenBy(c.host, object("to", other))
	}},
	{"DELETE ~/repeat", "series", func(c *trial) {
		c.open()
		c.sees(c.host, "GET ~", `"repeat"`)
		c.takenBy(c.host, "")
		c.thisRoomOnly = true // there is no other
	}},
}

func liveUntilTaken(c *trial) {
	c.open()
	c.sees(c.nobody, "GET ~", `"state":"live"`)
	c.endsRoom, c.thisRoomOnly = true, true
}

// unmuted returns a speaker who is the only unmuted user of a room.
func unmuted(c *trial) *person {
	c.open()
	p := c.speaker()
	c.must(p, "DELETE ~/participants/"+p.id+"/mute", "")
	c.sees(c.nobody, "GET ~", `"muted":false`)
	return p
}

func requester(c *trial) *person {
	c.open()
	p := c.user("eve")
	c.must(p, "POST ~/requests", object("note", c.marker))
	c.sees(c.host, "GET ~", c.marker)
	return p
}

func interpreter(c *trial) *person {
	c.open(`"language":"en"`)
	p := c.speaker()
	c.must(c.host, "PUT ~/languages/es", "")
	c.must(c.host, "PUT ~/interpreters/"+p.id, `{"language":"es"}`)
	c.sees(c.nobody, "GET ~", p.id+`":{"name"`)
	return p
}

var stageTakeBacks = []takeBack{
	{"PUT ~/participants/{user}/role", "co-host and their link", func(c *trial) {
		c.open(`"visibility":"private"`)
		cohost := c.speaker()
		c.must(c.host, "PUT ~/participants/"+cohost.id+"/role", `{"role":"cohost"}`)
		c.must(cohost, "PATCH ~/admission", object("key", invitationKey))
		c.can(cohost, "GET ~/bans", "")
		c.can(c.nobody, byLink, "")
		c.takenBy(c.host, `{"role":"listener"}`, cohost.id)
	}},
	{"POST ~/participants/{user}/mute", "microphone", func(c *trial) { c.takenBy(c.host, "", unmuted(c).id) }},
	{"POST ~/mute-all", "microphones", func(c *trial) { unmuted(c); c.takenBy(c.host, "") }},
	{"PUT ~/raid", "microphones", func(c *trial) { unmuted(c); c.takenBy(c.host, "") }},
	{"PUT ~/participants/{user}/silence", "right to unmute", func(c *trial) {
		p := unmuted(c)
		c.can(p, "DELETE ~/participants/"+p.id+"/mute", "")
		c.takenBy(c.host, "", p.id)
	}},
	{"DELETE ~/participants/{user}/exemption", "exemption", func(c *trial) {
		c.open()
		p := c.speaker()
		c.must(c.host, "PUT ~/participants/"+p.id+"/exemption", "")
		c.sees(c.host, "GET ~", `"exempt":true`)
		c.takenBy(c.host, "", p.id)
	}},
	{"DELETE ~/requests", "request", func(c *trial) { c.takenBy(requester(c), "") }},
	{"POST ~/requests/{user}/deny", "request", func(c *trial) { c.takenBy(c.host, "", requester(c).id) }},
	{"POST ~/deny-all", "requests", func(c *trial) { requester(c); c.takenBy(c.host, "") }},
	{"DELETE ~/interpreters/{user}", "interpreter", func(c *trial) { c.takenBy(c.host, "", interpreter(c).id) }},
	{"DELETE ~/languages/{lang}", "channel", func(c *trial) { interpreter(c); c.takenBy(c.host, "", "es") }},
}

// question returns a question with the marker, and its author.
func question(c *trial) (author *person, id string) {
	c.open()
	author = c.user("eve")
	return author, c.field(c.must(author, "POST ~/questions", object("text", c.marker)), "id")
}

func titled(c *trial) {
	c.open()
	c.must(c.host, "PATCH ~", object("title", c.marker))
	c.sees(c.nobody, "GET ~", `"live","title":"`+c.marker) // the room's history keeps earlier titles
	c.sees(c.nobody, "GET /r/{room}", c.marker)
	c.sees(c.nobody, "GET /v1/rooms?q="+c.marker, `"title":"`+c.marker)
}

func poll(c *trial) {
	c.open()
	c.must(c.host, "POST ~/polls", `{"text":"`+c.marker+`","options":["Yes","No"]}`)
}

var contentTakeBacks = []takeBack{
	{"PATCH ~", "title", func(c *trial) {
		titled(c)
		c.takenBy(c.host, `{"title":"Tides"}`)
	}},
	{"DELETE ~", "room", func(c *trial) {
		titled(c)
		c.takenBy(c.host, "")
		c.endsRoom, c.thisRoomOnly = true, true
	}},
	{"DELETE ~/pins/{pin}", "pinned link", func(c *trial) {
		c.open()
		c.must(c.host, "POST ~/pins", object("url", "https://example.org/"+c.marker))
		c.sees(c.nobody, "GET ~", c.marker)
		c.takenBy(c.host, "", "p1")
	}},
	{"DELETE ~/questions/{question}", "question", func(c *trial) {
		author, id := question(c)
		c.must(c.host, "POST ~/questions/"+id+"/show", "")
		c.sees(c.nobody, "GET ~", c.marker)
		c.sees(c.host, "GET ~/questions", c.marker)
		c.sees(c.host, "GET ~/questions.csv", c.marker)
		c.takenBy(author, "", id)
	}},
	{"DELETE ~/questions/{question}/vote", "vote", func(c *trial) {
		_, id := question(c)
		voter := c.user("bob")
		c.must(voter, "PUT ~/questions/"+id+"/vote", "")
		c.sees(voter, "GET ~/questions", `"voted":true`)
		c.takenBy(voter, "", id)
	}},
	{"DELETE ~/polls/{poll}", "poll", func(c *trial) {
		poll(c)
		c.sees(c.nobody, "GET ~", c.marker)
		c.sees(c.host, "GET ~/polls", c.marker)
		c.takenBy(c.host, "", "1")
	}},
	{"POST ~/polls/{poll}/close", "right to vote", func(c *trial) {
		poll(c)
		c.can(c.user("bob"), "PUT ~/polls/1/vote", `{"option":1}`).once = true
		c.takenBy(c.host, "", "1")
	}},
	{"DELETE ~/recording", "recording", func(c *trial) {
		c.open()
		c.must(c.host, "POST ~/recording", "")
		c.sees(c.nobody, "GET ~", `"on":true`)
		c.takenBy(c.host, "")
	}},
	{"PATCH ~/repeat", "recording of a series", func(c *trial) {
		c.open()
		c.must(c.host, "PATCH ~/repeat", `{"record":true}`)
		c.sees(c.host, "GET ~", `"seriesRecorded":true`)
		c.takenBy(c.host, `{"record":false}`)
	}},
}

// published returns the prepare function of a takeBack that makes a published replay unavailable.
func published(take func(c *trial)) func(*trial) {
	return func(c *trial) {
		c.publish(func(string) {
			c.can(c.nobody, "GET ~/recording.opus", "")
			c.sees(c.nobody, "GET /feeds/"+c.host.id+".xml", string(c.room))
			take(c)
		})
	}
}

func takenDown(c *trial) {
	c.takenBy(c.operator, `{"reason":"Spam"}`)
	c.deletesFiles = true
}

var replayTakeBacks = []takeBack{
	{"PATCH ~/recording", "access", published(func(c *trial) { c.takenBy(c.host, `{"access":"private"}`) })},
	{"DELETE ~/recording.opus", "recording", published(func(c *trial) { c.takenBy(c.host, ""); c.deletesFiles = true })},
	{"POST /v1/operator/rooms/{room}/takedown", "replay", published(takenDown)},
	{adminPort + "POST /v1/moderation/rooms/{room}/takedown", "replay", published(takenDown)},
	{"PATCH ~/recording", "cut", func(c *trial) {
		from, until := time.Now().Add(-time.Hour).Format(time.RFC3339), time.Now().Add(time.Hour).Format(time.RFC3339)
		c.publish(func(string) { c.takenBy(c.host, fmt.Sprintf(`{"addCuts":[{"from":%q,"until":%q}]}`, from, until)) })
	}},
	{"DELETE ~/recording/agreement", "consent", func(c *trial) {
		c.publish(func(string) {
			c.can(c.host, "GET ~/recording/tracks/"+c.host.id, "")
			c.takenBy(c.host, "")
		})
		c.deletesFiles = true
	}},
	{"DELETE ~/recording/transcript/{id}", "line", func(c *trial) { c.publish(func(line string) { c.takenBy(c.host, "", line) }) }},
	{"PATCH ~/recording/transcript/{id}", "line", func(c *trial) { c.publish(func(line string) { c.takenBy(c.host, `{"text":"Hello"}`, line) }) }},
}

// signedInGuest returns a guest. The probes are their token and their cookies.
func signedInGuest(c *trial) *person {
	p := c.guest()
	c.can(p, "GET /v1/profile", "")
	renewal := c.sees(p, "POST /v1/guests/token", `"token"`)
	renewal.body = "{}"
	return p
}

func recoveryKey(c *trial, p *person) {
	c.can(c.nobody, "POST /v1/guests/recovery/redeem", object("key", c.field(c.must(p, "POST /v1/guests/recovery", ""), "key")))
}

// withProfile gives a user a name and a bio with the marker.
func withProfile(c *trial, p *person) *person {
	c.must(p, "PATCH /v1/profile", fmt.Sprintf(`{"name":%q,"bio":%[1]q}`, c.marker))
	c.sees(c.nobody, "GET /v1/people?user="+p.id, c.marker)
	return p
}

// wellKnown returns a guest who has a profile and a recovery key, and has spoken in a room. The probes are their name and credentials.
func wellKnown(c *trial) *person {
	p := withProfile(c, signedInGuest(c))
	c.showPicture(p)
	recoveryKey(c, p)
	c.open()
	c.must(c.host, "POST ~/invitations", object("user", p.id))
	c.must(p, "POST ~/invitations/"+p.id+"/accept", "{}")
	c.must(c.host, "PUT ~/participants/"+p.id+"/role", `{"role":"cohost"}`) // the next occurrence would inherit a co-host
	c.sees(c.nobody, "GET ~", c.marker)
	return p
}

func subscription(c *trial) (body, endpoint string) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	noError(c.T, err)
	endpoint, encode := "https://push.invalid/"+c.marker, base64.RawURLEncoding.EncodeToString
	keys := map[string]string{"p256dh": encode(key.PublicKey().Bytes()), "auth": encode([]byte("sixteen bytes..."))}
	return object("subscription", map[string]any{"endpoint": endpoint, "keys": keys}), endpoint
}

// announcedHost returns a host who has connected a service.
func announcedHost(c *trial) *person {
	path := "/v1/hosts/" + c.host.id + "/announcements"
	c.must(c.host, "PUT "+path+"/slack", `{"url":"https://chat.invalid/hook"}`)
	c.sees(c.host, "GET "+path, "chat.invalid")
	return c.host
}

var userTakeBacks = []takeBack{
	{"POST /v1/profile/sign-out", "tokens", func(c *trial) { c.takenBy(signedInGuest(c), "") }},
	{"POST /v1/guests/sign-out", "tokens and recovery key", func(c *trial) {
		p := signedInGuest(c)
		recoveryKey(c, p)
		c.takenBy(p, "")
	}},
	{"POST /v1/guests/recovery", "replaced key", func(c *trial) {
		p := c.guest()
		recoveryKey(c, p)
		c.takenBy(p, "")
	}},
	{"POST /v1/guests/transfers", "replaced transfer", func(c *trial) {
		p := c.guest()
		transfer := object("transfer", c.field(c.must(p, "POST /v1/guests/transfers", ""), "transfer"))
		c.can(c.nobody, "POST /v1/guests/transfers/redeem", transfer).once = true
		c.takenBy(p, "")
	}},
	{"POST /v1/guests/transfers/redeem", "used transfer", func(c *trial) {
		transfer := object("transfer", c.field(c.must(c.guest(), "POST /v1/guests/transfers", ""), "transfer"))
		c.can(c.nobody, c.route, transfer).once = true
		c.takenBy(c.nobody, transfer)
	}},
	{"PATCH /v1/profile", "name and bio", func(c *trial) { c.takenBy(withProfile(c, c.user("eve")), `{"name":"Eve","bio":""}`) }},
	{"DELETE /v1/profile", "user", func(c *trial) { c.takenBy(wellKnown(c), "") }},
	{"DELETE /v1/profile/avatar", "avatar", func(c *trial) { c.showPicture(c.host); c.takenBy(c.host, "") }},
	{"PUT /v1/profile/avatar", "replaced avatar", func(c *trial) {
		c.showPicture(c.host)
		c.take = func() { c.must(c.host, c.route, picture(), "Content-Type", "image/png") }
	}},
	{"DELETE /v1/following/hosts/{user}", "follow", func(c *trial) {
		c.open()
		p := c.user("bob")
		c.must(p, "PUT /v1/following/hosts/"+c.host.id, "")
		c.sees(p, "GET /v1/following", c.host.id)
		c.takenBy(p, "", c.host.id)
	}},
	{"DELETE /v1/following/reminders/{id}", "reminder", func(c *trial) {
		c.schedule()
		p := c.user("bob")
		c.must(p, "PUT ~/reminder", "")
		c.sees(p, "GET /v1/following", string(c.room))
		c.takenBy(p, "", string(c.room))
	}},
	{"DELETE /v1/hosts/{user}/announcements/{service}", "endpoint", func(c *trial) { c.takenBy(announcedHost(c), "", c.host.id, "slack") }},
	{"PUT /v1/hosts/{user}/announcements/{service}", "replaced endpoint", func(c *trial) {
		c.takenBy(announcedHost(c), `{"url":"https://other.invalid/hook"}`, c.host.id, "slack")
	}},
	{"POST /v1/push/unsubscribe", "subscription", func(c *trial) {
		body, endpoint := subscription(c)
		c.must(c.host, "PUT /v1/push/subscription", body)
		c.sees(c.host, "GET /v1/following", `"subscriptions":1`)
		c.takenBy(c.host, object("endpoint", endpoint))
	}},
}

func bannedFromMesh(c *trial) {
	eve := linkHolder(c)
	c.can(eve, "GET /v1/profile", "")
	c.takenBy(c.operator, `{"reason":"Spam"}`, eve.id)
}

// hostLink invites a host with the marker as their name, and returns the link's ID.
func hostLink(c *trial, renew bool) string {
	link := c.must(c.nobody, adminPort+"POST /v1/host-links", fmt.Sprintf(`{"host":%q,"life":"1h","renew":%t}`, c.marker, renew))
	_, bearer, _ := strings.Cut(c.field(link, "url"), "#token=")
	c.can(&person{devices: [2]*device{{token: bearer}, {token: bearer}}}, "GET /v1/profile", "")
	return c.field(link, "id")
}

func revokedNode(c *trial) {
	id := peerauth.AutoscaledID([]byte(c.marker))
	c.can(c.nobody, "the node's certificate", "").custom = func(n *meshtest.Node) bool {
		return !n.Parts().Mesh.Revoked(id)
	}
	c.takenBy(c.operator, "", string(id))
}

var operatorTakeBacks = []takeBack{
	{"PUT /v1/operator/bans/{user}", "ban", bannedFromMesh},
	{adminPort + "PUT /v1/moderation/bans/{user}", "ban", bannedFromMesh},
	{"POST /v1/operator/revocations", "all tokens", func(c *trial) { c.takenBy(c.operator, object("user", signedInGuest(c).id)) }},
	{"POST /v1/operator/revocations", "one token", func(c *trial) {
		stolen := c.host.devices[0]
		c.can(&person{devices: [2]*device{stolen, stolen}}, "GET /v1/profile", "")
		c.takenBy(c.operator, object("token", c.host.id+"-0"))
	}},
	{"DELETE /v1/operator/profiles/{user}", "profile", func(c *trial) {
		c.showPicture(withProfile(c, c.host))
		c.takenBy(c.operator, "", c.host.id)
	}},
	{"DELETE /v1/operator/users/{user}", "user", func(c *trial) { c.takenBy(c.operator, "", wellKnown(c).id) }},
	{adminPort + "DELETE /v1/moderation/users/{user}", "user", func(c *trial) { c.takenBy(c.nobody, "", wellKnown(c).id) }},
	{"POST /v1/operator/rooms/{room}/end", "room", func(c *trial) { liveUntilTaken(c); c.takenBy(c.operator, "{}") }},
	{adminPort + "POST /v1/moderation/rooms/{room}/end", "room", func(c *trial) { liveUntilTaken(c); c.takenBy(c.nobody, "{}") }},
	{"DELETE /v1/operator/webhooks/{id}", "endpoint", func(c *trial) {
		id := c.field(c.must(c.operator, "POST /v1/operator/webhooks", `{"url":"https://hooks.invalid/","events":["unbanned"]}`), "id")
		c.sees(c.operator, "GET /v1/operator/webhooks", id)
		c.takenBy(c.operator, "", id)
	}},
	{"POST /v1/operator/nodes/{node}/revoke", "node", revokedNode},
	{adminPort + "POST /v1/members/{node}/revoke", "node", revokedNode},
	{adminPort + "DELETE /v1/join-tokens/{id}", "invitation of a node", func(c *trial) {
		id := c.field(c.must(c.nobody, adminPort+"POST /v1/join-tokens", `{"region":"us-east","life":"1h"}`), "id")
		c.can(c.nobody, adminPort+"GET /v1/join-tokens", "").shows = func(body string) bool {
			return strings.Contains(body, id) && !strings.Contains(body, `"revoked"`)
		}
		c.takenBy(c.nobody, "", id)
	}},
	{adminPort + "DELETE /v1/host-links/{id}", "link for hosting", func(c *trial) { c.takenBy(c.nobody, "", hostLink(c, false)) }},
	{adminPort + "POST /v1/invited-hosts/revoke", "all links of a host", func(c *trial) {
		hostLink(c, false)
		hostLink(c, true)
		c.takenBy(c.nobody, object("host", c.marker))
	}},
}

// testedElsewhere names the tests of the routes whose effect a mesh with a log in memory cannot show.
var testedElsewhere = map[string]string{
	adminPort + "POST /v1/settings":          "keys and settings are files; see node/ops/backup",
	adminPort + "POST /v1/log/erase":         "it needs etcd, and gives the same command as DELETE ~",
	"POST /v1/operator/webhooks/{id}/secret": "the old secret stays valid for a day; see node/feature/webhook",
	"DELETE /v1/guests/token":                "it changes only the browser's cookies; see control/api/routes",
}

// takesNothingBack lists the routes that grant or add something, or whose effect lasts no longer than a session, a turn or a display.
var takesNothingBack = []string{
	"DELETE /v1/operator/bans/{user}", "DELETE /v1/operator/budgets/{budget}", "DELETE /v1/operator/nodes/{node}",
	"DELETE /v1/operator/nodes/{node}/drain", "DELETE ~/bans/{user}", "DELETE ~/current-poll", "DELETE ~/current-question", "DELETE ~/lock",
	"DELETE ~/participants/{user}/mute", "DELETE ~/participants/{user}/silence", "DELETE ~/raid", "DELETE ~/rotation", "DELETE ~/whep/{session}",
	"DELETE ~/whip/{session}", "PATCH ~/captions/settings", "PATCH ~/whep/{session}", "PATCH ~/whip/{session}", "POST /v1/guests",
	"POST /v1/guests/recovery/redeem", "POST /v1/guests/token", "POST /v1/hosts/{user}/reports", "POST /v1/operator/nodes/{node}/drain",
	"POST /v1/operator/reports/{report}/ack", "POST /v1/operator/rooms/{room}/listen", "POST /v1/operator/webhooks",
	"POST /v1/operator/webhooks/{id}/replay", "POST /v1/operator/webhooks/{id}/test", "POST /v1/room-tokens", "POST /v1/rooms", "POST ~/captions",
	"POST ~/captions/device", "PUT ~/captions/device",
	"POST ~/closedcaption", "POST ~/handoff-requests", "POST ~/handoff-requests/{user}/accept",
	"POST ~/handoff-requests/{user}/decline", "POST ~/hls-reports", "POST ~/host-token", "POST ~/invitations", "POST ~/invitations/{user}/accept",
	"POST ~/pins", "POST ~/pins/{pin}/approve", "POST ~/playback", "POST ~/polls", "POST ~/questions", "POST ~/questions/{question}/answer",
	"POST ~/questions/{question}/approve", "POST ~/questions/{question}/invite", "POST ~/questions/{question}/reports",
	"POST ~/questions/{question}/show", "POST ~/reactions", "POST ~/recording", "POST ~/recording/agreement", "POST ~/recording/backfill",
	"POST ~/recording/download-token", "POST ~/recording/plays", "POST ~/refresh", "POST ~/replay/reports", "POST ~/reports", "POST ~/requests",
	"POST ~/requests/{user}/approve", "POST ~/rotation", "POST ~/rotation/extend", "POST ~/rotation/next", "POST ~/speaker-link", "POST ~/start",
	"POST ~/whep", "POST ~/whep/{session}/playback", "POST ~/whep/{session}/start", "POST ~/whip", "POST /v1/sign-in/token",
	"PUT /v1/following/hosts/{user}", "PUT /v1/push/subscription", "PUT ~/backstage", "PUT ~/interpreters/{user}", "PUT ~/languages/{lang}",
	"PUT ~/participants/{user}/exemption", "PUT ~/pins/{pin}/place", "PUT ~/polls/{poll}/vote", "PUT ~/questions/{question}/vote",
	"PUT ~/recording/agreement", "PUT ~/recording/keep", "PUT ~/reminder", "PUT ~/repeat",
	"POST /v1/shows", "POST /v1/shows/{show}/team", "PUT /v1/operator/shows/{show}/owners/{user}", adminPort + "PUT /v1/moderation/shows/{show}/owners/{user}",
	"POST /v1/hosts/{user}/announcements/{service}/test",

	adminPort + "DELETE /v1/drain", adminPort + "DELETE /v1/lock", adminPort + "DELETE /v1/log/members/{name}", adminPort + "DELETE /v1/members/{node}",
	adminPort + "DELETE /v1/members/{node}/vote", adminPort + "DELETE /v1/moderation/bans/{user}", adminPort + "DELETE /v1/moderation/budgets/{budget}",
	adminPort + "POST /v1/backup", adminPort + "POST /v1/drain", adminPort + "POST /v1/expiry/preview", adminPort + "POST /v1/host-links",
	adminPort + "POST /v1/join-tokens", adminPort + "POST /v1/lock", adminPort + "POST /v1/log/compact", adminPort + "POST /v1/log/members",
	adminPort + "POST /v1/log/restore", adminPort + "POST /v1/log/verify", adminPort + "POST /v1/members/{node}/order",
	adminPort + "POST /v1/moderation/reports/{report}/answer", adminPort + "POST /v1/webhooks/{id}/replay", adminPort + "POST /v1/webhooks/{id}/test",
}
