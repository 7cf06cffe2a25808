package quality

import (
	"cmp"
	"slices"
	"time"

	"rotunda"
)

// ListenerSession is one listener's visit to a room, across all nodes.
type ListenerSession struct {
	Code     string           `json:"code" example:"K7QM-2X9F" doc:"The session's code."`
	Room     rotunda.RoomID   `json:"room" example:"k3v9q7m2x4ab" doc:"The room's ID."`
	Cause    Cause            `json:"cause" enum:"good,speaker,cascade,node,network,unknown" example:"network" doc:"The cause of most of the interruptions."`
	Text     string           `json:"text" example:"The node had the audio and sent it." doc:"The cause in English sentences."`
	Stays    []NodeStay       `json:"stays" nullable:"false" doc:"The nodes that received reports, oldest first."`
	Problems []SessionProblem `json:"problems" nullable:"false" doc:"The most recent problems at each node, oldest first."`
}

// NodeStay sums up a session's reports to one node.
type NodeStay struct {
	Node         rotunda.NodeID `json:"node" example:"fra-1" doc:"The node's ID."`
	Region       rotunda.Region `json:"region" example:"eu-west" doc:"The node's region."`
	From         time.Time      `json:"from" example:"2026-11-23T14:00:00Z" doc:"The start of the first report."`
	Until        time.Time      `json:"until" example:"2026-11-23T14:20:00Z" doc:"The end of the last report."`
	Transport    string         `json:"transport" example:"udp" doc:"The transport in the last report."`
	FirstAudioMs int            `json:"firstAudioMs" example:"420" doc:"The time from joining to the first audio, or 0 if the session began at another node."`
	Seconds      float64        `json:"seconds" example:"1200" doc:"The reported time in which playback was not blocked."`
	BadSeconds   float64        `json:"badSeconds" example:"45" doc:"The length of the reports that were bad."`
	Speech       float64        `json:"speechSeconds" example:"1000" doc:"The speech that the listener should have heard."`
	Missed       float64        `json:"missedSeconds" example:"6.5" doc:"The speech that never played."`
	Behind       float64        `json:"behindSeconds" example:"20" doc:"For how long playback was catching up."`
	Blocked      float64        `json:"blockedSeconds" example:"0" doc:"The reported time in which playback waited for a tap."`
	Stalls       int            `json:"stalls" example:"2" doc:"How often no audio arrived for a second or more."`
	Reconnects   int            `json:"reconnects" example:"1" doc:"The number of new connections."`
}

// SessionProblem is a run of bad reports with the same cause.
type SessionProblem struct {
	Node     rotunda.NodeID `json:"node" example:"fra-1" doc:"The node that received the reports."`
	From     time.Time      `json:"from" example:"2026-11-23T14:05:00Z" doc:"The start of the first bad report."`
	Until    time.Time      `json:"until" example:"2026-11-23T14:05:45Z" doc:"The end of the last bad report."`
	Cause    Cause          `json:"cause" enum:"speaker,cascade,node,network,unknown" example:"network" doc:"The cause."`
	Impaired float64        `json:"impairedSeconds" example:"9" doc:"The speech that was concealed or stalled."`
	Missed   float64        `json:"missedSeconds" example:"6.5" doc:"The speech that never played."`
}

// problemsMax is how many problems a node keeps of one session.
const problemsMax = 12

// Visit is one node's record of a session. It is sent between nodes, so fields may be added but not changed.
type Visit struct {
	Room     rotunda.RoomID   `json:"room"`
	Stay     NodeStay         `json:"stay"`
	Problems []SessionProblem `json:"problems,omitempty"`
}

// Add adds a report and its verdict.
func (v *Visit) Add(now time.Time, r Report, verdict Verdict) {
	s, from := &v.Stay, now.Add(-verdict.Period)
	if s.From.IsZero() {
		s.From, s.FirstAudioMs = from, r.FirstAudioMs
	}
	if from.Before(s.Until) { // the first report was late
		s.From = s.From.Add(from.Sub(s.Until))
	}
	s.Until, s.Transport, s.Reconnects = now, r.Transport, s.Reconnects+r.Reconnects
	if r.Blocked {
		s.Blocked += verdict.Period.Seconds()
		return
	}
	s.Seconds += verdict.Period.Seconds()
	s.Speech += verdict.Speech.Seconds()
	s.Missed += verdict.Missed.Seconds()
	s.Behind += min(milliseconds(r.BehindMs), verdict.Period).Seconds()
	s.Stalls += verdict.Stalls
	if verdict.Cause == Good {
		return
	}
	s.BadSeconds += verdict.Period.Seconds()
	if n := len(v.Problems); n == 0 || v.Problems[n-1].Cause != verdict.Cause || from.Sub(v.Problems[n-1].Until) > margin {
		v.Problems = append(slices.Delete(v.Problems, 0, max(0, n+1-problemsMax)), SessionProblem{Node: s.Node, From: from, Cause: verdict.Cause})
	}
	p := &v.Problems[len(v.Problems)-1]
	p.Until, p.Impaired, p.Missed = now, p.Impaired+verdict.Impaired.Seconds(), p.Missed+verdict.Missed.Seconds()
}

// MainCause returns the cause of most of the problems' interruptions, or Good if there are none.
func MainCause(problems []SessionProblem) Cause {
	main, seconds := Good, map[Cause]float64{}
	for _, p := range problems {
		if seconds[p.Cause] += p.Impaired; main == Good || seconds[p.Cause] > seconds[main] {
			main = p.Cause
		}
	}
	return main
}

// Join combines the visits that have one code. The oldest visit determines the room. visits must not be empty.
func Join(code string, visits []Visit) ListenerSession {
	visits = slices.SortedFunc(slices.Values(visits), func(a, b Visit) int {
		return cmp.Or(a.Stay.From.Compare(b.Stay.From), cmp.Compare(a.Stay.Node, b.Stay.Node))
	})
	s := ListenerSession{Code: code, Room: visits[0].Room, Problems: []SessionProblem{}}
	for _, v := range visits {
		if v.Room == s.Room {
			s.Stays, s.Problems = append(s.Stays, v.Stay), append(s.Problems, v.Problems...)
		}
	}
	slices.SortStableFunc(s.Problems, func(a, b SessionProblem) int { return a.From.Compare(b.From) })
	s.Cause = MainCause(s.Problems)
	s.Text = s.Cause.Explain()
	return s
}
