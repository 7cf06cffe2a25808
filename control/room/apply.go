package room

import (
	"cmp"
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
