package page

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// walkScreen describes the current screen of a user of the walk.
type walkScreen struct {
	Controls  []walkControl
	Sheet     string // the title of the open sheet, or ""
	Node      string // the origin of the node that serves the live room, or ""
	InRoom    bool
	CanGoBack bool
}

type walkControl struct {
	Name    string
	Kind    string   // "button", "field", "select", or "room" for a way back into the room
	Options []string // of a select, except for the selected one
}

// action is a kind of step.
type action string

const (
	pressOnce     action = "press"
	pressTwice    action = "tap twice"
	typeText      action = "type into"
	typeAndReopen action = "type, close and reopen"
	chooseOption  action = "choose in"
	goBack        action = "go back"
	reloadPage    action = "reload"
	reopenLink    action = "open the room's link"
	changeNode    action = "move to another node"
	disconnect    action = "lose the network"
	reconnect     action = "reconnect"
)

// choice is a step that a user can take.
type choice struct {
	action          action
	control, option string
	weight          float64
}

func (c choice) String() string {
	words := string(c.action)
	for _, name := range []string{c.control, c.option} {
		if name != "" {
			words += fmt.Sprintf(" %q", name)
		}
	}
	return words
}

// controlWeights makes the controls of the main paths likelier, so that the walk spends its time one step beside them. The first match
// counts. Any other control has the weight 1, which falls once the user has chosen it.
var controlWeights = []struct {
	name   *regexp.Regexp
	weight float64
}{
	// These would end the walk for a user, start another room, or need the browser's own dialogs.
	{regexp.MustCompile(`^(End for everyone|End and send|Go live|Schedule room|Delete permanently|Sign out of|Yes, (ban|remove) Ada|Yes, make .* the host)`), 0},
	{regexp.MustCompile(`^(Change$|Choose a file|Share a tab)`), 0},
	// The walk reads English, and the noise filter's model would take a whole core.
	{regexp.MustCompile(`^(Language|Noise suppression)`), 0},
	{regexp.MustCompile(`^(Start listening|Go on stage|Rejoin|Join as speaker|Turn on microphone|Start speaking|Yes, record me)`), 20},
	{regexp.MustCompile(`^(Ask to speak$|Approve |Unmute|Next turn)`), 10},
	{regexp.MustCompile(`^(Mute|Mute myself|More)$`), 6},
	{regexp.MustCompile(`^(Send|Save|Yes, |Close$)`), 2},
}

func (w *walk) weightOf(u *walker, c walkControl, live bool) float64 {
	novelty := math.Pow(0.1, float64(min(w.pressed[u.who+c.Name], 2)))
	switch {
	case c.Kind == "room":
		return 10
	case c.Name == "Ask to speak" && u == w.users[3]:
		return 0.5
	case !live && (c.Name == "Share" || strings.HasPrefix(c.Name, "Download ")):
		return 10 * novelty
	}
	for _, each := range controlWeights {
		if each.name.MatchString(c.Name) {
			return each.weight
		}
	}
	return novelty
}

// choices lists the steps that a user can take.
func (w *walk) choices(u *walker, s walkScreen) (all []choice) {
	var total float64
	add := func(possible bool, c choice) {
		if possible && c.weight > 0 && !slices.Contains(all, c) {
			all = append(all, c)
			total += c.weight
		}
	}
	for _, c := range s.Controls {
		weight := w.weightOf(u, c, w.rounds <= liveRounds)
		add(c.Kind == "button" || c.Kind == "room", choice{pressOnce, c.Name, "", weight * 0.7})
		add(c.Kind == "button", choice{pressTwice, c.Name, "", weight * 0.3})
		add(c.Kind == "field", choice{typeText, c.Name, "", weight * 3})
		add(c.Kind == "field" && len(u.opens[s.Sheet]) > 0, choice{typeAndReopen, c.Name, "", weight * 3})
		for _, option := range c.Options {
			add(true, choice{chooseOption, c.Name, option, weight / float64(len(c.Options))})
		}
	}
	// Interruptions have a fixed share, however many controls there are. They are likelier just after a step towards speaking.
	share := max(total, 1) / 100
	if u.speaks {
		share *= 5
	}
	add(s.CanGoBack, choice{action: goBack, weight: 6 * share})
	add(!u.offline, choice{action: reloadPage, weight: 2 * share})
	add(!u.offline && !s.InRoom, choice{action: reopenLink, weight: 50 * share})
	add(!u.offline && s.Node != "", choice{action: changeNode, weight: 5 * share})
	add(!u.offline, choice{action: disconnect, weight: 2 * share})
	add(u.offline, choice{action: reconnect, weight: 120 * share})
	return all
}

// pick draws a choice by weighted rendezvous hashing. The result depends only on the draw and on the choices themselves, so a control
// that appears in only some runs, such as a notice, changes a run only if it wins.
func pick(all []choice, draw string) choice {
	score := func(c choice) float64 {
		return rand.New(rand.NewChaCha8(sha256.Sum256([]byte(draw+c.String())))).ExpFloat64() / c.weight
	}
	return slices.MinFunc(all, func(a, b choice) int { return cmp.Compare(score(a), score(b)) })
}
