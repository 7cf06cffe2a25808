package rooms

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rotunda"
	"rotunda/cascade"
	"rotunda/control/room"
	"rotunda/internal/health"
	"rotunda/node/media"
	"rotunda/node/rooms/audience"
	"rotunda/node/rooms/presence"
	"rotunda/node/rooms/trace"
)

const (
	// traceTimeout limits the duration of a trace, and tracePages limits its number of queries. Each query returns a
	// page of about a hundred nodes.
	traceTimeout = 8 * time.Second
	tracePages   = 64
	// joinTreeTimeout is how long a trace waits for this node to join the room's distribution tree.
	joinTreeTimeout = time.Second
)

// JoinAnswers merges several answers to one query.
func JoinAnswers(question []byte, parts [][]byte) (answer []byte, ok bool) {
	if len(question) > 0 && question[0] == trace.Kind {
		return trace.Join(question, parts)
	}
	return audience.JoinAnswers(question, parts)
}

// RelayAnswer answers a trace query for a room whose streams this node relays but which it does not serve. It returns
// nil for any other query.
func RelayAnswer(node rotunda.NodeID, region rotunda.Region, mesh *cascade.Mesh, id rotunda.RoomID, question []byte) []byte {
	if _, err := trace.Asked(question); err != nil {
		return nil
	}
	return trace.Own(trace.Part{Node: node, Region: region, Streams: streamsOf(mesh.Trace(id))}).Encode()
}

// Answer implements audience.Server. It answers a trace query.
func (r *server) Answer(question []byte) (answer []byte, ok bool) {
	if _, err := trace.Asked(question); err != nil {
		return nil, false
	}
	return trace.Own(r.localTrace()).Encode(), true
}

// localTrace returns this node's part of the room's trace.
func (r *server) localTrace() trace.Part {
	p := trace.Part{Node: r.cfg.Node, Region: r.cfg.Region, Streams: streamsOf(r.cfg.Mesh.Trace(r.id))}
	var rtts []time.Duration
	var lost float64
	reports := 0
	players := *r.receivers.players.load()
	p.Listeners, p.Channels = len(players), r.channelListeners(players)
	silent, waited := r.silentListeners()
	p.Silent, p.SilentFor = silent, waited.Round(time.Second).Seconds()
	for _, one := range players {
		s, ok := one.session.(*media.Session)
		if !ok {
			continue // plain HTTP players report nothing
		}
		if reception, ok := s.Reception(); ok {
			lost += reception.Lost
			reports++
			if reception.RoundTrip > 0 {
				rtts = append(rtts, reception.RoundTrip)
			}
		}
	}
	if reports > 0 {
		p.Lost = lost / float64(reports)
	}
	if len(rtts) > 0 {
		slices.Sort(rtts)
		p.RTT = milliseconds(rtts[len(rtts)/2])
	}
	return p
}

// channelListeners counts the listeners of each interpretation channel among the players, as presence counts listeners.
func (r *server) channelListeners(players []*player) map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.state == nil {
		return nil
	}
	counts := map[string]int{}
	for _, language := range r.state.Interpretation.Languages {
		var users []rotunda.UserID
		for _, p := range players {
			_, listedAsBot := r.state.Bot(p.user)
			if p.delivery.language == language && p.connected() && !p.bot && !listedAsBot && !r.state.Role(p.user).OnStage() {
				users = append(users, p.user)
			}
		}
		counts[language] = presence.Distinct(users)
	}
	return counts
}

// streamsOf converts the mesh's streams to their trace form. It omits those that carry no audio.
func streamsOf(all []cascade.Carried) []trace.Stream {
	streams := []trace.Stream{}
	for _, c := range all {
		if c.Stream.Track == rotunda.Presence || c.Stream.Track == rotunda.Captions {
			continue
		}
		s := trace.Stream{
			Track: c.Stream.Track, Origin: c.Origin, Epoch: c.Stream.Epoch, Local: c.Local, Outs: c.Outs,
			Age: milliseconds(c.Age), Oldest: milliseconds(c.Oldest),
		}
		for _, w := range c.Ways {
			s.Ways = append(s.Ways, trace.Way{
				Path: w.Path, RTT: milliseconds(w.RTT), Heard: w.Heard, Lost: roundFraction(w.Lost), Frames: w.Frames, First: roundFraction(w.First),
				Link: w.Link.String(), Shed: w.Shed,
			})
		}
		streams = append(streams, s)
	}
	return streams
}

// milliseconds and roundFraction round their results, because extra digits would only enlarge the response.
func milliseconds(d time.Duration) float64 {
	return float64(d.Round(10*time.Microsecond).Microseconds()) / 1000
}

func roundFraction(f float64) float64 { return float64(int(f*1e5+.5)) / 1e5 }

// Trace queries all nodes that serve or relay a room. This node serves the room for the duration of the call.
func (rs *Rooms) Trace(ctx context.Context, id rotunda.RoomID) (trace.Room, error) {
	ctx, cancel := context.WithTimeout(ctx, traceTimeout)
	defer cancel()
	r := rs.hold(id)
	defer rs.release(r)
	state, err := r.current(ctx)
	if err != nil {
		return trace.Room{}, err
	}
	out := newRoomTrace(state)
	if state.Phase != room.Live {
		out.Complete = true
		return out, nil
	}
	joining, stop := context.WithTimeout(ctx, joinTreeTimeout)
	r.audience.AwaitSummary(joining)
	stop()
	var after rotunda.NodeID
	all := map[rotunda.NodeID]trace.Part{r.cfg.Node: r.localTrace()}
	out.Complete = true
	for range tracePages {
		answer, complete := r.audience.Query(ctx, trace.Question(after))
		page, err := trace.Decode(answer)
		out.Complete = out.Complete && complete && err == nil
		for _, p := range page.Parts {
			all[p.Node], after = p, p.Node
		}
		if err != nil || !page.More {
			break
		}
	}
	for _, p := range all {
		out.Nodes = append(out.Nodes, p)
		for i, c := range out.Channels {
			out.Channels[i].Listeners += p.Channels[c.Language]
		}
	}
	if sum, known := r.audience.Summary(); known {
		out.Listeners = &sum.Listeners
	}
	slices.SortFunc(out.Nodes, func(a, b trace.Part) int { return cmp.Compare(a.Node, b.Node) })
	if rs.cfg.Members != nil {
		out.Failed = failedNodes(state.Fence.Within(rs.cfg.Members()), all)
	}
	out.At = time.Now().UTC()
	return out, nil
}

// failedNodes returns the members that may have listeners in a room but cannot answer its trace.
func failedNodes(members []rotunda.Member, answered map[rotunda.NodeID]trace.Part) (failed []trace.Failed) {
	for _, m := range members {
		if _, ok := answered[m.ID]; !ok && (m.State == rotunda.Dead || m.Unreachable || m.Health.Isolated || m.Health.Silent > 0) {
			failed = append(failed, trace.Failed{Node: m.ID, Region: m.Region, Problem: health.Problem(m)})
		}
	}
	return failed
}

func newRoomTrace(s *room.State) trace.Room {
	out := trace.Room{
		Room: s.ID, Title: s.Details.Title, State: string(s.Phase), At: time.Now().UTC(), Home: s.Home, Epoch: s.Epoch, Standby: s.Standby.Node,
		Stage: []trace.Voice{}, Nodes: []trace.Part{},
	}
	for _, p := range s.Stage() {
		out.Stage = append(out.Stage, trace.Voice{User: p.User, Name: p.Name, Role: p.Role, Muted: p.Muted, Live: p.Live, Node: p.Node, Epoch: p.Epoch, Language: s.Interprets(p.User), Bot: s.IsBot(p.User)})
	}
	for _, language := range s.Interpretation.Languages {
		c := trace.Channel{Language: language, Interpreters: []rotunda.UserID{}}
		for u, assigned := range s.Interpretation.Interpreters {
			if assigned == language {
				c.Interpreters = append(c.Interpreters, u)
			}
		}
		slices.Sort(c.Interpreters)
		out.Channels = append(out.Channels, c)
	}
	return out
}
