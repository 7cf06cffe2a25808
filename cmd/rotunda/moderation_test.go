package main

import (
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// awaitOutput repeats a command until it succeeds with output that matches pattern, and returns the submatches. It
// repeats because other nodes lag behind, and because the control log times out on a busy machine.
func awaitOutput(t *testing.T, node row, pattern string, args ...string) []string {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		status, stdout, stderr := call(t, append(args, "--admin", node.admin)...)
		if match := regexp.MustCompile(pattern).FindStringSubmatch(stdout + stderr); status == exitDone && match != nil {
			return match
		}
		if time.Now().After(end) {
			t.Fatalf("%v: status %d, want output that matches %s:\n%s%s", args, status, pattern, stdout, stderr)
		}
	}
}

func TestConsoleWithoutANode(t *testing.T) {
	if _, _, said := call(t, "console", "--data", t.TempDir()); !strings.Contains(said, "no node is set up here") || strings.Count(said, "\n") > 1 {
		t.Errorf("console printed %q, want one line that names the cause", said)
	}
}

func TestModerationFromATerminal(t *testing.T) {
	up, nodes := startUp(t)
	here, there := nodes[0], nodes[2]
	file := up.stdout.waitFor(t, `(?m)^  rotunda console --config (\S+)$`)[1] // the output is not a terminal
	_, links, _ := call(t, "console", "--config", file)
	link := regexp.MustCompile(`(?m)^  (\S+)/console#token=(\S+)$`).FindStringSubmatch(links)
	if link == nil || strings.Contains(up.stdout.String(), "token=") {
		t.Fatalf("console printed %q, and up printed %q; want a token only in the first", links, up.stdout.String())
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, link[1]+"/v1/operator/mesh", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+link[2])
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("the token in the console's link is not accepted: %v, %v", response, err)
	}

	awaitOutput(t, here, "There are no open reports", "reports")
	ada, id := openRoom(t, here.url)
	if err := ada.Call(t.Context(), http.MethodPost, "/v1/rooms/"+string(id)+"/reports", map[string]string{"reason": "Spam", "note": "Line one\nline two"}, new(any)); err != nil {
		t.Fatal(err)
	}
	report := awaitOutput(t, there, `(?m)^(\w+) .* room of Ada \(g_\w+\) +Test \(`+string(id)+`\) +Spam: Line one line two$`, "reports", "list")[1]
	awaitOutput(t, there, "^answered the report from Ada", "reports", "answer", strings.ToLower(report), "Thank", "you.")
	awaitOutput(t, here, `"answer":"Thank you\.".*"answeredBy":"admin-port"`, "reports", "list", "--answered", "--json")
	awaitOutput(t, here, "^banned mallory\nwarning: no name is known for mallory", "bans", "add", "mallory", "--reason", "Spam")
	awaitOutput(t, there, `(?m)^mallory .* admin-port +Spam$`, "bans")
	if status, _, stderr := call(t, "bans", "lift", "mallory", "--admin", there.admin); status != exitDone {
		t.Fatalf("bans lift: status %d, %s", status, stderr)
	}
	awaitOutput(t, here, `(?s)admin port \([^)]*(uid:\d+|sha256:)[^)]*\) +ap-south-1 +unbanEverywhere +mallory.*us-east-1 +banEverywhere.*answerReport`, "audit")
	awaitOutput(t, here, `(?s)unbanEverywhere.*answerReport`, "audit", "--by", "admin-port")
	awaitOutput(t, here, "There are no such entries", "audit", "--by", "olga")
	for want, args := range map[string][]string{
		"There is no such room": {"rooms", "end", "nosuchroom00"}, "not a name": {"bans", "add", "Eve Smith"},
		"nobody is not banned": {"bans", "lift", "nobody"}, "report none does not exist": {"reports", "answer", "none"},
	} {
		if status, stdout, stderr := call(t, append(args, "--admin", here.admin)...); status == exitDone || stdout != "" || !strings.Contains(stderr, want) {
			t.Errorf("%v: status %d, %q, %q; want an error with %q", args, status, stdout, stderr, want)
		}
	}

	awaitOutput(t, here, "warning: node us-east-1 has no valid issuer for region mars", "join-tokens", "create", "--region", "mars", "--life", "90d")
	awaitOutput(t, here, `createJoinToken .* region mars, valid for 90d`, "audit")
	hostLink := awaitOutput(t, here, `(?s)^http\S+/#token=\S+\n.*invite revoke (host-\w+)`, "invite", "--host", "Grace Hopper")[1]
	awaitOutput(t, there, `(?s)mars +active.*`+hostLink+` +- +active +\S+ +host +Grace Hopper\n`, "invite", "list")
	awaitOutput(t, here, `#token=`, "invite", "--host", "grace hopper", "--renew")
	awaitOutput(t, there, "(?s)^revoked "+hostLink+".*still has the link", "invite", "revoke", hostLink)
	awaitOutput(t, here, hostLink+` +- +revoked`, "invite", "list")
	awaitOutput(t, there, "^revoked all links of (?i:grace hopper)", "hosts", "revoke", "Grace Hopper")
	grace := awaitOutput(t, here, `(h_\w+) +(?i:grace hopper) +revoked +0`, "hosts")[1]
	awaitOutput(t, here, "deleted .*"+grace, "users", "delete", grace, "--yes")
	var show struct{ User string }
	if err := ada.Call(t.Context(), "POST", "/v1/shows", map[string]string{"name": "Tide Tables"}, &show); err != nil {
		t.Fatal(err)
	}
	awaitOutput(t, there, "^the owners of Tide Tables .* are now .*olga", "shows", "appoint", strings.ToUpper(show.User), "olga")
	awaitOutput(t, here, show.User+` +Tide Tables +.*olga`, "shows")
	awaitOutput(t, here, `(?m)voting +yes +yes$`, "log", "members")
	if _, err := ada.Room(t.Context(), id); err != nil { // keeps the room loaded
		t.Fatal(err)
	}
	for _, node := range nodes[1:] {
		if err := syscall.Kill(node.pid, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		gone(t, node.pid)
	}
	awaitOutput(t, here, `^ended `+string(id)+`\nThe control log is unavailable`, "rooms", "end", here.url+"/r/"+string(id))
	awaitOutput(t, here, string(id)+` +ended`, "rooms")
	awaitOutput(t, here, `endRoom +room `+string(id)+` +\[pending\]`, "audit", "--room", string(id))
	members := awaitOutput(t, here, `(?s)^.*needs 2 of its 3 members`, "log", "members")[0]
	if !regexp.MustCompile(`us-east-1 .* voting +yes +no`).MatchString(members) || len(regexp.MustCompile(`voting +no +no`).FindAllString(members, -1)) != 2 {
		t.Errorf("log members without a majority:\n%s", members)
	}
	awaitOutput(t, here, `^`+string(id)+` has already ended`, "rooms", "end", string(id))
	awaitOutput(t, here, `^forgot ap-south-1\nwarning: ap-south-1 is still a member of the control log`, "members", "forget", "ap-south-1")
}
