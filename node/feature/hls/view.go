package hls

import (
	"encoding/json"
	"reflect"
	"strings"
	"time"

	"rotunda/control/avatar"
	"rotunda/control/room"
	"rotunda/internal/hlswire"
)

// cacheable lists the fields of a room's view that may go to a cache. Any other field is left empty, as is any struct that has no entry.
// The fields that name listeners or that our page does not show are not listed.
var cacheable = map[reflect.Type][]string{
	reflect.TypeFor[room.View](): strings.Fields(`ID Seq State Title OwnTitle Description Rules RulesVersion Mode Tags Language Visibility WasPublic
		StartsAt CreatedAt StartedAt EndedAt HeldUntil Host StandIn Home Epoch Origin Participants Bots Floor Locked Policy Queue Raid Rotation
		Refreshed Invitations Pins Warnings Recording Captions Interpretation Questions Poll Polls Attendance Handoff SpokeSeconds
		Cancelled Repeat Series SeriesRecorded`),
	reflect.TypeFor[room.ViewParticipant](): strings.Fields("Name Role Muted SSRC Live Node Since Lost Away Bot Avatar Silenced Exempt Captioned Lookalike"),
	reflect.TypeFor[room.Policy](): strings.Fields(`SpeakersMax CohostsMax Requests FloorLock MuteOnEntry Reactions WarningsMax Sanction Turn
		HostHold HoldMax ReturnMax ArriveMax Questions Participation NewGuestMinutes Quality Ceiling`),
	reflect.TypeFor[room.StandIn]():            strings.Fields("For Role"),
	reflect.TypeFor[room.ViewBot]():            strings.Fields("Name SeparateVoices"),
	reflect.TypeFor[room.Wait]():               strings.Fields("Waiting EachSeconds Since NextAt"),
	reflect.TypeFor[room.ViewRaid]():           strings.Fields("Since"),
	reflect.TypeFor[room.ViewRotation]():       strings.Fields("TurnSeconds WarnSeconds User Began Until Warned"),
	reflect.TypeFor[room.ViewRefresh]():        strings.Fields("At By Joined"),
	reflect.TypeFor[room.ViewPin]():            strings.Fields("URL Note User Name At Approved Place"),
	reflect.TypeFor[room.ViewWarning]():        strings.Fields("Count At Reason Public Name"),
	reflect.TypeFor[room.ViewRecording]():      strings.Fields("On Suspended Since Access Shared Ready Agreed Owner OwnerName"),
	reflect.TypeFor[room.ViewCaptions]():       strings.Fields("Languages Translations RecognizerProblem FailingTranslations Recognizer URL Devices"),
	reflect.TypeFor[room.ViewInterpretation](): strings.Fields("Languages Interpreters"),
	reflect.TypeFor[room.ViewQuestions]():      strings.Fields("Policy Current LastAnswered"),
	reflect.TypeFor[room.Question]():           strings.Fields("ID Text Name At"),
	reflect.TypeFor[room.Poll]():               strings.Fields("ID Text Options Live Votes Counts OpenedAt ClosedAt"),
	reflect.TypeFor[room.ViewAttendance]():     strings.Fields("Owner Ready"),
	reflect.TypeFor[room.ViewHandoff]():        strings.Fields("Room"),
	reflect.TypeFor[room.Repeat]():             strings.Fields("Rule TimeZone LocalTime Day Host Since"),
}

// onlyCacheable returns a copy of a value that has only the fields in cacheable, at any depth.
func onlyCacheable(v reflect.Value) reflect.Value {
	t := v.Type()
	out := reflect.New(t).Elem()
	switch kind := t.Kind(); {
	case v.IsZero(), kind == reflect.Interface, kind == reflect.Array: // no listed field has these kinds
	case kind == reflect.Struct && t != reflect.TypeFor[time.Time]():
		for _, name := range cacheable[t] {
			out.FieldByName(name).Set(onlyCacheable(v.FieldByName(name)))
		}
	case kind == reflect.Pointer:
		out.Set(onlyCacheable(v.Elem()).Addr())
	case kind == reflect.Slice:
		out.Set(reflect.MakeSlice(t, v.Len(), v.Len()))
		for i := range v.Len() {
			out.Index(i).Set(onlyCacheable(v.Index(i)))
		}
	case kind == reflect.Map:
		out.Set(reflect.MakeMap(t))
		for key, value := range v.Seq2() {
			out.SetMapIndex(key, onlyCacheable(value))
		}
	default:
		out.Set(v)
	}
	return out
}

// viewOf returns the cacheable part of a room as an anonymous listener sees it. It has every speaker's picture, so that a page needs no profiles.
func (sv *service) viewOf(s *room.State) (hlswire.View, error) {
	v := s.ViewAs(room.Reader{Brief: true})
	for u, p := range v.Participants {
		if p.Avatar == nil {
			profile, _ := sv.host.People.Profile(u)
			p.Avatar = new(avatar.Path(profile.Avatar))
			v.Participants[u] = p
		}
	}
	b, err := json.Marshal(onlyCacheable(reflect.ValueOf(v)).Interface())
	return hlswire.View{Room: b}, err
}
