package transcript

import (
	"testing"

	"rotunda/control/api"
	"rotunda/control/api/apitest"
	"rotunda/control/eventlog"
	"rotunda/control/room"
	"rotunda/node/feature"
	"rotunda/node/feature/featuretest"
)

func TestRoomWithoutCaptionsReadsNoTranscript(t *testing.T) {
	a := &routes{service: New(Config{})} // it has no log, so any read panics
	if cues, _, err := a.transcriptCues(t.Context(), room.New("k3v9q7m2x4ab")); err != nil || len(cues) != 0 {
		t.Errorf("transcriptCues = %v, %v; want no cues", cues, err)
	}
}

func TestTranscriptWithoutRecordings(t *testing.T) {
	n := featuretest.NewNode(t, "n1", new(eventlog.Memory), func(c *api.Config) {
		none := func() (feature.Recordings, bool) { return nil, false }
		c.Extensions = []api.Extension{{Routes: func(r *api.Router) { (&routes{r, New(Config{}), none}).register() }}}
	})
	ada := apitest.Bearer(t, "ada", nil)
	if a := n.Want(404, "GET", n.Room(ada)+"/recording/transcript", ada, ""); a.Problem() != "nothing-kept" {
		t.Errorf("got %s, want nothing-kept", a.Raw)
	}
}
