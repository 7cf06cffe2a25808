package room

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"rotunda"
	"rotunda/control/sanitize"
)

// BotsMax is the maximum number of bots that a room lists as connected.
const BotsMax = 256

// BotAccess describes the audio that a bot receives through one node.
type BotAccess string

// The kinds of access.
const (
	BotDisconnected BotAccess = ""
	BotConnected    BotAccess = "connected" // it receives at most the mix, as any listener does
	BotVoices       BotAccess = "voices"    // it receives each speaker's audio separately
)

// Bot is a connected user who has an audio socket or whose token has the claim "bot".
type Bot struct {
	Name  string                       `json:"name,omitempty"`
	Nodes map[rotunda.NodeID]BotAccess `json:"nodes"` // never empty; shared between clones, so never changed in place
}

// SeparateVoices reports whether the bot receives each speaker's audio separately on any node.
func (b Bot) SeparateVoices() bool {
	for _, access := range b.Nodes {
		if access == BotVoices {
			return true
		}
	}
	return false
}

// SetBot records the access that the bot User has on Node. It fails with ErrFull if the room cannot list the bot.
type SetBot struct {
	User   rotunda.UserID
	Called string // the bot's display name
	Node   rotunda.NodeID
	Access BotAccess
}

func (SetBot) Name() string                           { return "bot" }
func (c SetBot) subject(*State, Actor) rotunda.UserID { return c.User }

func (c SetBot) decide(d *draft) error {
	if err := cmp.Or(c.User.Valid(), c.Node.Valid()); err != nil {
		return fmt.Errorf("%w: %v", ErrInvalid, err)
	}
	bot, listed := d.bots[c.User]
	switch was := bot.Nodes[c.Node]; {
	case was == c.Access:
	case c.Access == BotDisconnected:
		d.emit(EventBotDisconnected{User: c.User, Node: c.Node})
	case c.Access != BotConnected && c.Access != BotVoices:
		return fmt.Errorf("access: %w: %.20q", ErrInvalid, string(c.Access))
	case !listed && len(d.bots) >= BotsMax:
		return fmt.Errorf("the room already has %d bots: %w", BotsMax, ErrFull)
	case was == BotDisconnected && len(bot.Nodes) >= nodesMax:
		return fmt.Errorf("%s is already connected to %d nodes: %w", c.User, nodesMax, ErrFull)
	default:
		d.emit(EventBotConnected{User: c.User, Name: sanitize.Name(c.Called), Node: c.Node, Access: c.Access})
	}
	return nil
}

// disconnectBots records that node has lost all its bots. Applying EventGone does not remove bots, and feeds and
// webhooks report each disconnection.
func (d *draft) disconnectBots(node rotunda.NodeID) {
	for _, u := range d.BotsAt(node) {
		d.emit(EventBotDisconnected{User: u, Node: node})
	}
}

func init() {
	declare[EventBotConnected]("bot_connected", public)
	declare[EventBotDisconnected]("bot_disconnected", public)
}

// EventBotConnected sets a bot's access on a node.
type EventBotConnected struct {
	named
	atNode
	Access BotAccess `json:"note,omitempty"`
}

func (e EventBotConnected) apply(s *State, _ Header) {
	bot := s.bots[e.User]
	bot.Name, bot.Nodes = cmp.Or(e.Name, bot.Name), maps.Clone(bot.Nodes)
	put(&bot.Nodes, e.Node, e.Access)
	put(&s.bots, e.User, bot)
}

// EventBotDisconnected ends a bot's access on a node.
type EventBotDisconnected struct {
	target
	atNode
}

func (e EventBotDisconnected) apply(s *State, _ Header) {
	editValue(s.bots, e.User, func(bot *Bot) {
		bot.Nodes = maps.Clone(bot.Nodes)
		delete(bot.Nodes, e.Node)
	})
	if len(s.bots[e.User].Nodes) == 0 {
		delete(s.bots, e.User)
	}
}

// Bot returns the connections of u. ok is false if u is not a connected bot.
func (s *State) Bot(u rotunda.UserID) (b Bot, ok bool) {
	b, ok = s.bots[u]
	return b, ok
}

// BotsAt returns the bots that are connected to node, sorted by user ID.
func (s *State) BotsAt(node rotunda.NodeID) []rotunda.UserID {
	var users []rotunda.UserID
	for u, bot := range s.bots {
		if bot.Nodes[node] != BotDisconnected {
			users = append(users, u)
		}
	}
	slices.Sort(users)
	return users
}

// BotNodes returns the nodes to which bots are connected, sorted.
func (s *State) BotNodes() []rotunda.NodeID {
	var nodes []rotunda.NodeID
	for _, bot := range s.bots {
		nodes = slices.AppendSeq(nodes, maps.Keys(bot.Nodes))
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// IsBot reports whether u is connected as a bot, is in the queue as one, or was one when last on stage.
func (s *State) IsBot(u rotunda.UserID) bool {
	_, connected := s.bots[u]
	request, _ := s.queue.get(u)
	return connected || request.Bot || s.voices[u].bot
}

// ViewBot is a connected bot.
type ViewBot struct {
	Name           string `json:"name" doc:"The display name. May be empty." example:"Transcriber"`
	SeparateVoices bool   `json:"separateVoices" doc:"Whether the bot receives each speaker's audio separately, with the speaker's user ID." example:"true"`
}

func (s *State) viewBots(v *View) {
	for u, bot := range s.bots {
		put(&v.Bots, u, ViewBot{Name: bot.Name, SeparateVoices: bot.SeparateVoices()})
	}
}
