package desired

import (
	"testing"

	"rotunda"
)

// Backstage, no node mixes or pulls a program, only users on stage receive streams, and none of those streams is used
// once the room is live.
func TestBackstage(t *testing.T) {
	r := Room{
		ID: "room", Home: "n1", Epoch: 1, Backstage: []rotunda.UserID{"ada", "bob"},
		Speakers: []Speaker{{User: "ada", SSRC: 1, Node: "n1", Epoch: 2}},
	}
	l := Local{Node: "n1", Mics: []Mic{{"ada", 2}}, Players: []rotunda.UserID{"bob", "cyd", ""}}
	for _, r.Unmixed = range []bool{true, false} {
		if r.Hears("bob") != Stage || r.Hears("cyd") != Mixed || r.Hears("") != Mixed {
			t.Errorf("unmixed %t: bob, and only he, must hear the stage", r.Unmixed)
		}
	}
	before := Of(r, l)
	if _, mixes := before.Mixes(); mixes || len(before.Listen)+len(before.Mix) > 0 || len(before.Stage) != 1 || before.Stage[0].Stream != before.Mics["ada"].Stream {
		t.Fatalf("backstage: %+v", before)
	}
	r.Live, r.Backstage = true, nil
	after := Of(r, l)
	if len(after.Mix) != 1 || after.Mix[0].Stream != after.Mics["ada"].Stream || after.Mix[0].Stream.Epoch <= before.Stage[0].Stream.Epoch || len(after.Over) > 0 {
		t.Errorf("live: %+v; want the same session on a newer stream than %v", after, before.Stage[0].Stream)
	}
}
