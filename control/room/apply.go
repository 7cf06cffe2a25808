package room

import (
	"cmp"
	"maps"
	"time"

	"rotunda"
)

// Apply makes e part of the state. It never refuses: what is in the log has happened. Events of an unknown type, from a
// newer version, are counted and change nothing else.
func (s *State) Apply(e Event) {
	s.Seq = e.Seq
	if e.Fact {
		s.adopt(e.ID)
	}
	if s.applyPreparedRecording(e) {
		return
	}
	e.Details = s.detailsAfter(e)
	s.trackOwnerSettings(e)
	s.trackTitles(e)
	s.trackCohosts(e)
	s.trackIssues(e)
	s.trackStandIn(e)
	s.trackOpenings(e)
	s.trackEntrants(e)
	s.trackOutages(e)
	if e.ChangesOnlyQueue() || s.Recording.Since.IsZero() && e.Type != EventRecording { // spare most events two passes over the stage
		s.applyRoom(e)
		return
	}
	before := s.currentRuns()
	s.applyRoom(e)
	s.trackRuns(e, before)
}

// applyRoom applies an event that is about the room as a whole, and passes other events on.
func (s *State) applyRoom(e Event) {
	switch e.Type {
	case EventCreated:
		s.applyCreated(e)
	case EventStarted:
		s.Phase, s.StartedAt = Live, e.At
		s.restartHold(e.At)
	case EventEnded:
		s.applyEnded(e)
	case EventErased:
		s.applyErased(e)
	case EventEdited:
		s.applyEdited(e)
		s.applyName(e)
	case EventSeries:
		s.applySeries(e)
	case EventRefreshed:
		s.Refreshed = Refreshed{At: e.At, By: e.By, Joined: e.Joined}
	case EventLocked:
		s.LockedAt, s.lockKey = e.At, e.Note
	case EventUnlocked:
		s.LockedAt, s.lockKey = time.Time{}, ""
	case EventRaidStarted, EventRaidEnded:
		s.applyRaid(e)
	case EventAdmission:
		replace(&s.Admission, e.Admission)
	case EventLinkOpened:
		s.Link = SpeakerLink{By: e.By, At: e.At, Proof: e.Note}
	case EventLinkClosed:
		s.Link = SpeakerLink{}
	case EventBackstageOpened, EventBackstageClosed:
		s.backstageUntil = e.Until
	case EventHandoffRequested, EventHandoffAccepted, EventHandoffDeclined, EventHandoffsBlocked, EventHandedOff:
		s.applyHandoff(e)
	case EventCaptions:
		replace(&s.Captions, e.Captions)
	case EventAttendanceReady:
		s.Attendance.Ready = true
	case EventReported:
		s.applyReported(e)
	case EventPinProposed, EventPinned:
		s.applyPin(e)
	case EventPinMoved:
		s.applyPinMoved(e)
	case EventUnpinned:
		s.applyUnpinned(e)
	case EventRotationStarted:
		s.applyRotationStarted(e)
	case EventRotationStopped:
		s.endTurn(s.Rotation.User, e.At)
		s.Rotation = Rotation{}
		s.repace(e)
	case EventTurn:
		s.applyTurn(e)
	case EventTurnWarned:
		s.Rotation.Warned = true
	case EventTurnExtended:
		s.Rotation.Until, s.Rotation.Warned = e.Until, false
	case EventTurnEnded:
		s.leave(e)
	case EventRecording, EventRecordingStopped, EventRecordDropped, EventRecordEdited, EventRecordKept, EventRecordReady, EventRecordMeasured, EventRecordAgreed, EventRecordRefused, EventRecordKey:
		s.applyRecording(e)
	default:
		s.applyPeople(e)
	}
}

// applyPeople is Apply for what is about one person or several.
func (s *State) applyPeople(e Event) {
	switch e.Type {
	case EventRequested:
		s.applyAsked(e)
	case EventWithdrawn:
		s.queue.drop(e.User)
	case EventApproved, EventAccepted:
		s.enter(e, rotunda.Speaker)
	case EventDenied:
		s.applyDenied(e)
	case EventDeniedAll:
		s.applyDeniedAll()
	case EventInvited:
		s.applyInvited(e)
	case EventDeclined:
		s.answered(e.User)
	case EventRole, EventClaimed:
		s.applyRole(e)
	case EventSucceeded:
		s.applySucceeded(e)
	case EventMuted, EventUnmuted, EventMutedAll, EventUnsilenced, EventExempted, EventUnexempted:
		s.applyMicrophones(e)
	case EventWarned:
		s.applyWarned(e)
	case EventRemoved:
		s.applyRemoved(e)
	case EventForgotten:
		s.applyForgotten(e)
	case EventUnbanned:
		s.removed.drop(e.User)
	case EventPublished:
		s.noteEdge(e)
		s.applyPublished(e)
	case EventUnpublished:
		s.applyUnpublished(e)
	case EventHomed:
		s.applyHomed(e)
	case EventStandby:
		s.applyStandby(e)
	case EventPresent:
		s.noteEdge(e)
		s.applyPresent(e.User, e.Node)
	case EventAbsent:
		s.applyAbsent(e.User, e)
	case EventGone:
		s.applyGone(e)
	case EventBotConnected, EventBotDisconnected:
		s.applyBot(e)
	case EventLanguageAdded, EventLanguageRemoved, EventInterpreterAssigned, EventInterpreterRemoved:
		s.applyInterpretation(e)
	case EventQuestionShown, EventQuestionHidden, EventQuestionAnswered, EventQuestionRemoved:
		s.applyQuestion(e)
	case EventPollOpened, EventPollCounted, EventPollClosed, EventPollHidden, EventPollRemoved:
		s.applyPoll(e)
	case EventHeld:
		s.HeldSince = e.At
	case EventSpoke:
		s.applySpoke(e)
	}
}

// applyMicrophones applies an event that changes whether users are audible, or how loud they may be.
func (s *State) applyMicrophones(e Event) {
	switch e.Type {
	case EventMutedAll:
		for _, u := range e.Users {
			s.change(u, func(p *Participant) { p.Muted = true })
		}
	case EventUnsilenced:
		s.applyUnsilenced(e)
	case EventExempted, EventUnexempted:
		s.applyExemption(e.User, e.Type == EventExempted)
	default:
		s.change(e.User, func(p *Participant) { p.Muted = e.Type == EventMuted })
		if e.Hold && e.User != s.Host {
			s.setSilenced(e.User, true)
		}
	}
}

func (s *State) applyCreated(e Event) {
	if e.Details != nil {
		s.Details = *e.Details
	}
	s.Details.Policy = s.Details.Policy.filled()
	s.Phase, s.CreatedAt, s.Home, s.Epoch, s.given = Scheduled, e.At, e.Node, 1, 1
	if s.Details.StartsAt.IsZero() {
		s.Phase, s.StartedAt = Live, e.At
	}
	s.Fence, s.Hitless, s.External, s.Origin = e.Fence, e.Hitless, e.External, e.Origin
	replace(&s.Admission, e.Admission)
	if s.Setup = e.Setup; e.Setup.Attendance {
		s.Attendance.Owner = e.User
	}
	s.RulesVersion = 1
	s.enter(e, rotunda.Host)
}

// OperatorEnd records that an operator has ended a room.
type OperatorEnd struct {
	At     time.Time `json:"at" doc:"The time of the event." example:"2026-11-23T12:30:00Z"`
	Reason string    `json:"reason,omitempty" doc:"The operator's reason, if one was given." example:"Spam."`
}

func (s *State) applyEnded(e Event) {
	if e.Operator {
		s.OperatorEnd = OperatorEnd{e.At, e.Reason}
	}
	s.totals = s.totals.merge(e.Totals)
	if e.Count > 0 {
		s.applyAudienceSample(e)
	}
	s.Phase, s.EndedAt, s.Standby, s.Recording.On, s.Recording.Suspended = Ended, e.At, Standby{}, false, false
	s.queue, s.invited, s.exempted, s.formers, s.HeldSince = speakerQueue{}, nil, nil, nil, time.Time{}
	s.endTurn(s.Rotation.User, e.At)
	s.Rotation, s.pace, s.bots, s.RaidSince = Rotation{}, pace{}, nil, time.Time{}
	s.forgetNetworks()
	for r := range s.removed.users.all {
		if r.Temporary && r.Bar == "" {
			s.removed.drop(r.User)
		}
	}
	for u := range s.stage {
		s.change(u, func(p *Participant) { p.Live = false })
	}
}

// applyDeniedAll empties the queue. That says nothing about anybody, so that whose token grants a place on stage keeps it.
func (s *State) applyDeniedAll() {
	maps.DeleteFunc(s.invited, func(u rotunda.UserID, _ Invitation) bool { return s.queue.has(u) })
	s.queue, s.pace.Since = speakerQueue{}, time.Time{}
}

func (s *State) applyDenied(e Event) {
	s.answer(e)
	delete(s.invited, e.User)
	s.spend(e.User, rotunda.Host)
}

// applyRole also counts what the change uses up: a grant that was claimed, and every grant of somebody whom another person
// took down.
func (s *State) applyRole(e Event) {
	before := s.Role(e.User)
	switch {
	case e.Type == EventClaimed:
		s.spend(e.User, e.Role)
	case e.Role.Rank() < before.Rank() && e.By != e.User:
		s.spend(e.User, rotunda.Host)
	case e.Role.Rank() < before.Rank():
		s.spend(e.User, before)
	}
	if e.Role.Rank() > rotunda.Speaker.Rank() || !e.Role.OnStage() && e.By != e.User {
		s.assign(e.User, "")
	}
	s.disown(e.User)
	if !e.Role.OnStage() {
		s.leave(e)
		return
	}
	if e.Role != rotunda.Speaker {
		s.endTurn(e.User, e.At)
	}
	s.enter(e, e.Role)
	if e.Role == rotunda.Host && s.StandIn.For == "" {
		s.formers = nil // somebody has decided whose the room is
	}
}

func (s *State) applyRemoved(e Event) {
	if e.User == s.Host {
		return // no log of ours says so; whatever another one says, the room has a host
	}
	network := cmp.Or(e.Network, s.networkOf(e.User))
	s.assign(e.User, "")
	s.leave(e)
	s.queue.drop(e.User)
	delete(s.invited, e.User)
	delete(s.exempted, e.User)
	s.spend(e.User, rotunda.Host)
	before := s.removed.of(e.User)
	s.removed.put(e.User, Removal{
		By: e.By, At: e.At, Ban: e.Ban || before.Ban, Bar: cmp.Or(e.Bar, before.Bar), Reason: e.Reason, Name: e.Name, Network: network,
		Confined:  e.Confined || before.Confined && !e.Ban,
		Temporary: s.Temporary(e.By) && e.Ban && !before.Ban,
		Skeletons: skeletonsOf(e.Name),
	})
	for oldest := range s.removed.kicks.all { // bans stay
		if s.removed.kicks.len() <= removalMax {
			break
		}
		s.removed.drop(oldest.User)
	}
}

func (s *State) applyPublished(e Event) {
	v := s.voices[e.User]
	v.epoch, v.device = e.Epoch, e.Device
	if !e.Fact { // an offline decision does not record whether the user is a bot
		v.bot = e.Bot
	}
	put(&s.voices, e.User, v)
	s.change(e.User, func(p *Participant) {
		p.Live, p.Node, p.Epoch, p.Session, p.Lost, p.Counted = true, e.Node, e.Epoch, e.Session, time.Time{}, e.Counted
	})
	s.applyPresent(e.User, e.Node)
}

func (s *State) applyUnpublished(e Event) {
	s.change(e.User, func(p *Participant) {
		if p.Live = p.Live && p.Epoch != e.Epoch; !p.Live && e.Reason == unpublishedLost {
			p.Lost = e.At
		}
	})
}

// enter puts e.User on stage, muted, or gives them another role there. A new host takes the place of the old one.
func (s *State) enter(e Event, role rotunda.Role) {
	request, _ := s.queue.get(e.User)
	s.answer(e)
	s.answered(e.User)
	v, known := s.voices[e.User]
	if !known {
		v = voice{epoch: s.epochFloor}
	}
	v.ssrc, v.bot = cmp.Or(v.ssrc, e.SSRC), v.bot || e.Bot || request.Bot
	v.network = cmp.Or(e.Network, request.Network, v.network)
	put(&s.voices, e.User, v)
	p, ok := s.stage[e.User]
	if !ok {
		p = Participant{User: e.User, Name: e.Name, Muted: true, SSRC: v.ssrc, Epoch: v.epoch, Since: e.At, Avatar: cmp.Or(e.Avatar, request.Avatar)}
		p.Exempt, p.Skeletons = s.exempted[e.User], skeletonsOf(e.Name)
		delete(s.exempted, e.User)
	}
	if role != rotunda.Host {
		p.Role, p.Appointed = role, 0
		if role == rotunda.Cohost {
			p.Appointed = e.Seq
		}
	}
	put(&s.stage, e.User, p)
	if role == rotunda.Host {
		s.promote(e)
	}
	s.forgetVoices()
}

// leave takes e.User off the stage.
func (s *State) leave(e Event) {
	s.endTurn(e.User, e.At)
	s.disown(e.User)
	p, on := s.stage[e.User]
	if !on {
		return
	}
	delete(s.stage, e.User)
	if v, ok := s.voices[e.User]; ok {
		v.left, v.name = e.Seq, p.Name
		s.voices[e.User] = v
	}
}

// change edits the participant u where there is one.
func (s *State) change(u rotunda.UserID, edit func(*Participant)) {
	if p, ok := s.stage[u]; ok {
		edit(&p)
		s.stage[u] = p
	}
}

// spend makes grants for u up to role count no more.
func (s *State) spend(u rotunda.UserID, role rotunda.Role) {
	before, known := s.spent[u]
	switch {
	case !known && len(s.spent) >= spentMax:
		s.spentAll = true
	case role.Rank() > before.Rank():
		put(&s.spent, u, role)
	}
}

// put is a map assignment that makes the map.
func put[K comparable, V any](m *map[K]V, k K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[k] = v
}

// first is the key that comes first in an order, of those that the order takes in; ok is false where it takes in none. Keys
// at the same place are told apart by themselves, so that all nodes find the same.
func first[V any](m map[rotunda.UserID]V, order func(rotunda.UserID, V) (place int64, in bool)) (u rotunda.UserID, ok bool) {
	var least int64
	for k, v := range m {
		if place, in := order(k, v); in && (!ok || place < least || place == least && k < u) {
			u, least, ok = k, place, true
		}
	}
	return u, ok
}
