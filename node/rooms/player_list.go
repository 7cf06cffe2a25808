package rooms

import (
	"slices"
	"sync"
)

// playerList holds all players of a room on this node. It is copied only when it is read after a change. A copy for each
// change would keep the garbage collector busy while a large audience leaves, and delay the audio of those who stay. The zero
// value is empty, and it is safe for concurrent use.
type playerList struct {
	mu       sync.Mutex // guards what follows; innermost
	players  []*player
	snapshot *[]*player // a copy of players; nil after a change
}

func (l *playerList) add(p *player) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.players, l.snapshot = append(l.players, p), nil
}

// remove reports whether p was in the list.
func (l *playerList) remove(p *player) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.players, p)
	if i >= 0 {
		l.players, l.snapshot = slices.Delete(l.players, i, i+1), nil
	}
	return i >= 0
}

// load returns the players in the order of their arrival. The result never changes, and is the same pointer until the list does.
func (l *playerList) load() *[]*player {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.snapshot == nil {
		l.snapshot = new(slices.Clone(l.players))
	}
	return l.snapshot
}
