package room

import "rotunda"

// Reader identifies the client for which a view is built.
type Reader struct {
	User rotunda.UserID // empty for an anonymous client
	// Brief omits the requests to speak that the client does not need. Hosts and co-hosts see the first 100, and other users see only the first.
	// Every user also sees their own request and its position.
	Brief bool
}

// WebhookReader is the [Reader.User] of webhooks and of the stream of all rooms. It is not a valid user ID.
const WebhookReader rotunda.UserID = "(webhook)"

// seesListener reports whether a reader may learn that the listener u is invited or banned. Other listeners may not, because either
// can follow a question that u asked anonymously.
func (s *State) seesListener(reader, u rotunda.UserID) bool {
	return reader == u || reader == WebhookReader || s.Moderates(reader)
}

// banIsPublic reports whether everyone may learn of u's ban, because u has been on stage.
func (s *State) banIsPublic(u rotunda.UserID) bool { return s.SSRC(u) != 0 }

// Limits on how many requests a view lists from the front of the queue. The reader's own request is listed in addition.
const (
	ListedMax      = 500 // in a full view
	listedForHosts = 100 // in a brief view, for hosts and co-hosts
	listedOthers   = 1   // in a brief view, for other users
)

// ViewQueue is the part of a view that describes the speaker queue.
type ViewQueue struct {
	Seq      uint64                         `json:"seq"`
	Requests map[rotunda.UserID]ViewRequest `json:"requests"`
	Queue    Wait                           `json:"queue"`
	Place    int                            `json:"place,omitempty"`
}

// ChangesOnlyQueue reports whether e changes at most the speaker queue, that is, the [ViewQueue] part of a view.
func (e Event) ChangesOnlyQueue() bool {
	switch b := e.Body.(type) {
	case EventRequested, EventWithdrawn:
		return true
	case EventSettled:
		return len(b.Entrants) > 0
	}
	return false
}

func (s *State) listed(r Reader) int {
	switch {
	case !r.Brief:
		return ListedMax
	case s.Moderates(r.User):
		return listedForHosts
	}
	return listedOthers
}

// queueFor returns r's view of the queue.
func (s *State) queueFor(r Reader) ViewQueue { return s.viewQueue(r, s.listed(r)) }

// viewQueue returns a view of the queue with its first n requests and r's own.
func (s *State) viewQueue(r Reader, n int) ViewQueue {
	line, listed := ViewQueue{Seq: s.Seq, Queue: s.Wait()}, s.queue.first(n)
	if own, asks := s.queue.get(r.User); asks {
		if listed = append(listed, own); r.Brief {
			line.Place = s.QueuePosition(r.User)
		}
	}
	if line.Requests = make(map[rotunda.UserID]ViewRequest, len(listed)); len(listed) == 0 {
		return line
	}
	similar, bans := s.lookalikes(), banIndex{}
	if s.Moderates(r.User) {
		bans = s.indexBans(listed)
	}
	for _, a := range listed {
		line.Requests[a.User] = ViewRequest{
			Name: a.Name, At: a.At, Order: a.Order, Note: a.Note, Bot: s.IsBot(a.User), NewGuest: a.NewGuest, Avatar: clonePointer(a.Avatar),
			Lookalike:     similar.has(a.User, rotunda.Listener, a.Skeletons),
			BannedName:    a.Skeletons.contains(func(key string) bool { return a.follows(bans.names[key]) }),
			BannedNetwork: a.follows(bans.networks[a.Network]),
		}
	}
	return line
}

// QueueStep returns r's view of the speaker queue before and after the event e. The event must satisfy
// [Event.ChangesOnlyQueue], and the argument after must be the result of applying e to s. The result seen is false if r
// sees no change other than the queue's length.
func (s *State) QueueStep(e Event, after *State, r Reader) (was, is ViewQueue, seen bool) {
	place := s.QueuePosition(e.User())
	if e.Is[EventRequested]() {
		place = after.queue.n
	}
	if e.Is[EventSettled]() || e.User() != r.User && place > s.listed(r) {
		return ViewQueue{Seq: s.Seq, Queue: s.Wait()}, ViewQueue{Seq: after.Seq, Queue: after.Wait()}, false
	}
	return s.queueFor(r), after.queueFor(r), true
}
