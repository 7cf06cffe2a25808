package room

import (
	"encoding/json"
	"errors"
	"testing"
)

func TestPolicyEditFromJSON(t *testing.T) {
	before := Policy{SpeakersMax: 20, CohostsMax: 4, FloorLock: true, Turn: 120, Quality: Studio}
	var e PolicyEdit
	err := json.Unmarshal([]byte(`{"speakersMax":null,"cohostsMax":0,"FloorLock":false,"quality":"default","requests":"list"}`), &e)
	if got, want := before.With(e), (Policy{SpeakersMax: 20, Turn: 120, Requests: Listed}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	var body struct {
		Policy PolicyEdit `json:"policy"`
	}
	err = json.Unmarshal([]byte(`{"policy":{"turnSeconds":1e30}}`), &body)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); !ok || e.Field != "policy.turnSeconds" {
		t.Errorf("got %v, want an error that names policy.turnSeconds", err)
	}
}

// A tag cannot name a constant, so the ranges that other rules share are repeated in it.
func TestSettingRangesMatchConstants(t *testing.T) {
	want := map[string][2]int64{"speakersMax": {1, StageMax}, "cohostsMax": {0, StageMax}, "turnSeconds": {int64(turnMin), int64(turnMax)}}
	for _, s := range Settings() {
		if r, ok := want[s.Name]; ok && r != [2]int64{s.Min, s.Max} {
			t.Errorf("%s: the range is %d to %d, want %v", s.Name, s.Min, s.Max, r)
		}
	}
}
