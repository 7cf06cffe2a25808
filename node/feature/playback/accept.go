package playback

import (
	"cmp"
	"context"
	"fmt"
	"hash/maphash"
	"time"

	"rotunda"
	"rotunda/node/feature"
	"rotunda/node/feature/playback/quality"
	"rotunda/node/rooms"
)

const (
	// reportersMax is how many listeners of a room count in its current state at one node. It is above the sample's size.
	reportersMax = 500
	// totalsMax is of how many rooms a node keeps the totals.
	totalsMax = 50_000
)

// reporter is the last verdict of one listener.
type reporter struct {
	at      time.Time
	cause   quality.Cause
	blocked bool
	weight  float64 // how many listeners the reporter stands for
}

// roomTotal is a room's listening time at this node.
type roomTotal struct {
	minutes quality.ListeningMinutes
	updated time.Time
}

// sender identifies the origin of a report.
type sender struct {
	room    rotunda.RoomID
	user    rotunda.UserID
	session string // the WHEP session that authorizes an anonymous report
	address string
}

// authorize checks an anonymous sender's session. A session that has ended may send one more report with the code that it
// has used, because the last report of a visit can arrive late. authorize then clears from.session, so that accept does not renew it.
func (s *service) authorize(from *sender, code string) error {
	if s.audience.IsAnonymousSession(from.room, from.session) {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.sessions.Get(code)
	if e == nil || e.Room != from.room || e.Session != from.session {
		return errNoSession
	}
	e.Session, from.session = "", ""
	return nil
}

// accept judges and records a report whose code is canonical. It returns the verdict, and the share of the listeners who should report.
// A report from a sender who does not listen is kept for the operator, but gets no cause and counts nowhere.
func (s *service) accept(ctx context.Context, now time.Time, from sender, r quality.Report) (quality.Cause, float64) {
	h := s.host
	listeners, _ := s.audience.Listeners(from.room)
	open := s.audience.Sessions()
	share := quality.Share(listeners, open.Listeners+open.Players)
	listener := s.findListener(now, from, r)
	var evidence quality.Evidence
	var moved bool
	if listener != nil {
		evidence, moved = s.previousNode(ctx, from.room, rotunda.NodeID(r.Left))
	}
	address := maphash.String(s.seed, from.address)

	s.mu.Lock()
	e, live := s.sessions.Get(r.Code), s.live[from.room]
	first := e == nil
	if first {
		e = &quality.Entry{User: from.user, Address: address}
		e.Room, e.Stay.Node, e.Stay.Region = from.room, h.Config.ID, h.Config.Region
		s.sessions.Put(r.Code, e)
	} else if e.Room != from.room || e.User != from.user && e.Address != address { // a guest's identity may be renewed
		s.mu.Unlock()
		return quality.Good, share
	}
	e.User, e.Session = cmp.Or(from.user, e.User), from.session
	end, since := e.Clock.Place(now, r)
	listens := listener != nil && live != nil
	if listens {
		if moved {
			evidence.Moved = listener.Latest
		} else if since.Before(listener.First) && (from.user != "" || !e.Listens) { // only the code links an anonymous listener's sessions
			since = listener.First
		}
		evidence.Here, e.Listens = &live.timeline, true
	}
	v := quality.Judge(end, since, r, evidence)
	if v.Period == 0 && !first { // a later report has overtaken this one
		s.mu.Unlock()
		return v.Cause, share
	}
	e.Add(end.UTC(), r, v)
	summary := summarize(r.Code, e.Visit)
	var counts time.Duration
	if listens && !r.Unsampled {
		uncounted := v
		uncounted.Period = listener.Count(end, v.Period)
		counts = s.tally(now, from, address, r, uncounted, 1/share)
	}
	s.mu.Unlock()

	s.audience.Annotate(from.room, r.Session, summary)
	if counts > 0 {
		s.measure(r, v, counts, 1/share, first)
	}
	return v.Cause, share
}

// tally adds a verdict to the room's counts and to the objective. It returns how much of the period counts for the objective. The caller holds s.mu.
func (s *service) tally(now time.Time, from sender, address uint64, r quality.Report, v quality.Verdict, weight float64) time.Duration {
	live, who := s.live[from.room], cmp.Or(string(from.user), " "+from.address)
	if _, known := live.reporters[who]; known || len(live.reporters) < reportersMax {
		live.reporters[who] = reporter{now, v.Cause, r.Blocked, weight}
	}
	if r.Blocked {
		return 0
	}
	if s.totals[from.room] == nil && len(s.totals) < totalsMax {
		s.totals[from.room] = new(roomTotal)
	}
	if total := s.totals[from.room]; total != nil {
		total.minutes.Add(v.Cause, weight*v.Period.Minutes())
		total.updated = now
	}
	counts := s.quota.Take(now, address, v)
	s.hour.Add(now, r.Transport, v.Cause, weight*counts.Minutes())
	return counts
}

// measure adds a report to the metrics.
func (s *service) measure(r quality.Report, v quality.Verdict, counts time.Duration, weight float64, first bool) {
	m, part := &s.host.Metrics.Playback, weight*float64(counts)/float64(v.Period)
	m.Seconds(r.Transport, string(v.Cause)).Add(weight * counts.Seconds())
	m.Speech.With("heard").Add(part * (v.Speech - v.Missed).Seconds())
	m.Speech.With("missed").Add(part * v.Missed.Seconds())
	m.Behind.Add(part * min(float64(r.BehindMs)/1000, v.Period.Seconds()))
	m.Stalls.Add(part * float64(v.Stalls))
	m.Reconnects.Add(part * float64(r.Reconnects))
	if first && r.FirstAudioMs > 0 {
		m.FirstAudio.Observe(float64(r.FirstAudioMs) / 1000)
	}
}

// summarize returns the quality for a session's last log line.
func summarize(code string, v quality.Visit) rooms.ReportedQuality {
	percent := func(part, whole float64) string { return fmt.Sprintf("%.1f%%", 100*part/max(whole, 1e-3)) }
	return rooms.ReportedQuality{
		Cause: string(quality.MainCause(v.Problems)), Code: code, Bad: percent(v.Stay.BadSeconds, v.Stay.Seconds), Missed: percent(v.Stay.Missed, v.Stay.Speech),
	}
}

// LastHour implements feature.Listening.
func (s *service) LastHour() (all []feature.TransportMinutes) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := s.hour.Sum(time.Now())
	for _, transport := range quality.Transports() {
		if m, ok := sum[transport]; ok {
			all = append(all, feature.TransportMinutes{
				Transport: transport, Good: m.Good, Speaker: m.Speaker, Cascade: m.Cascade, Node: m.Node, Network: m.Network, Unknown: m.Unknown,
			})
		}
	}
	return all
}
