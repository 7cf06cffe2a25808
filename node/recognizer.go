package node

import (
	"slices"
	"strings"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
	"rotunda/node/config"
	"rotunda/node/rooms"
)

// recognizerScope says which rooms a node's speech recognizer accepts. Nodes announce it to each other. It is empty for
// a node that is too old to support captions.
type recognizerScope string

const (
	recognizeNone         recognizerScope = "none"
	recognizeUnrestricted recognizerScope = "unrestricted" // rooms that are not restricted to regions
	recognizeAll          recognizerScope = "all"
)

// openRecognizer sets up the recognizer that the configuration names, if any.
func (n *Node) openRecognizer() error {
	c := n.cfg.Captions
	if !c.Enabled() {
		return nil
	}
	engine, err := c.Open()
	if err != nil {
		return err
	}
	language, _ := caption.ParseLanguage(c.Language) // Load has checked it; empty if it is unset
	n.recognizer = rooms.NewRecognizer(rooms.RecognizerConfig{Engine: engine, Language: language, Restricted: c.Within(n.cfg.Region), RoomsMax: c.RoomsMax()})
	return nil
}

// checkRecognizer returns the problem that would make openRecognizer fail, if any.
func checkRecognizer(c config.Captions) config.Problems {
	if !c.Enabled() {
		return nil
	}
	_, err := c.Open()
	if err == nil {
		return nil
	}
	key, text, _ := strings.Cut(err.Error(), ": ")
	return config.Problems{{Key: key, Text: text}}
}

func (n *Node) recognizerScope() recognizerScope {
	switch c := n.cfg.Captions; {
	case !c.Enabled():
		return recognizeNone
	case c.Within(n.cfg.Region):
		return recognizeAll
	}
	return recognizeUnrestricted
}

// recognizerAvailable reports whether a host may switch the recognizer on. The room's home must have one that the room
// may use. Every node must also be able to show that it is on, so it is unavailable while an older node is up.
func (n *Node) recognizerAvailable(s *room.State) bool {
	members := n.mesh.Members()
	n.logs.mu.Lock()
	defer n.logs.mu.Unlock()
	if slices.ContainsFunc(members, func(m rotunda.Member) bool {
		return m.ID != n.cfg.ID && m.State.Up() && n.logs.latest[m.ID].Recognizer == ""
	}) {
		return false
	}
	scope := n.recognizerScope()
	if home, known := n.logs.latest[s.Home]; known && s.Home != n.cfg.ID {
		scope = home.Recognizer
	}
	return scope == recognizeAll || scope == recognizeUnrestricted && len(s.Fence) == 0
}
