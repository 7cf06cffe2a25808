package participant

import (
	"sync"
	"testing"
	"time"

	"rotunda"
	"rotunda/client/api"
	"rotunda/control/room"
)

// A removal from before the listener joined is ignored. A new session and the event feed may report it concurrently.
func TestRemoved(t *testing.T) {
	l := &listener{Client: &api.Client{User: "eve"}}
	at := time.Unix(1_700_000_000, 0)
	view := func(at time.Time) room.View {
		return room.View{Removed: map[rotunda.UserID]room.ViewRemoval{"eve": {At: at}}}
	}
	var both sync.WaitGroup
	for range 2 {
		both.Go(func() {
			if l.removed(view(at)) {
				t.Error("a removal from before joining was not ignored")
			}
		})
	}
	both.Wait()
	if !l.removed(view(at.Add(time.Minute))) {
		t.Error("a later removal was ignored")
	}
}
