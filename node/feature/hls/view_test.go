package hls

import (
	"reflect"
	"testing"

	"rotunda"
	"rotunda/control/room"
)

func TestCacheableFieldsExist(t *testing.T) {
	for kind, names := range cacheable {
		for _, name := range names {
			if f, ok := kind.FieldByName(name); !ok || !f.IsExported() {
				t.Errorf("%v has no exported field %s", kind, name)
			}
		}
	}
}

func TestOnlyListedFieldsReachACache(t *testing.T) {
	stage := map[rotunda.UserID]room.ViewParticipant{"ada": {Name: "Ada", Avatar: new("a.png")}}
	v := room.View{
		Title: "Tides", Participants: stage, Recording: &room.ViewRecording{On: true, Title: "not listed"}, External: "not listed",
		Invitations: map[rotunda.UserID]room.ViewInvitation{}, SpeakerLink: &room.ViewLink{By: "not listed"},
	}
	want := room.View{Title: "Tides", Participants: stage, Recording: &room.ViewRecording{On: true}, Invitations: v.Invitations}
	if got := onlyCacheable(reflect.ValueOf(v)).Interface(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	type unknown struct{ Secret string }
	if got := onlyCacheable(reflect.ValueOf([]unknown{{"x"}})).Interface(); !reflect.DeepEqual(got, []unknown{{}}) {
		t.Errorf("a struct without an entry keeps %+v", got)
	}
}
