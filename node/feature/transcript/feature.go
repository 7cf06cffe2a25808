package transcript

import (
	"crypto/sha256"
	"encoding/hex"

	"rotunda/control/api"
	"rotunda/node/feature"
)

// Feature stores the final captions of recorded rooms, and serves them with the recordings.
func Feature() feature.Definition {
	return feature.Definition{Name: "transcripts", Open: open, Routes: remoteRoutes}
}

func remoteRoutes(r *api.Router) { (&routes{Router: r}).register() }

func open(h *feature.Host) (feature.Feature, error) {
	s := New(Config{
		Rooms: h.Control, Table: h.Log.Table, Forgotten: h.People.Forgotten, Keep: h.Retention(), Space: h.Log.Space,
		Attachments: func() feature.Attachments { a, _ := feature.Find[feature.Attachments](h.Features); return a },
		Jobs:        h.Jobs, Now: h.Mesh.Now, Wall: h.Expiry.Now, Horizon: h.Expiry.Horizon, Logger: h.Logger,
	})
	recordings := func() (feature.Recordings, bool) { return feature.Find[feature.Recordings](h.Features) }
	return feature.Feature{
		API: api.Extension{
			Routes:   func(r *api.Router) { (&routes{r, s, recordings}).register() },
			Problems: []api.ProblemType{api.Unknown(ErrUnknownLine), api.Unknown(ErrUnknownLanguage)},
		},
		Prune: s.Prune, UserData: s.userData, Run: s.Run, Provides: feature.Transcripts(s),
	}, nil
}

// AddCaption implements feature.Transcripts.
func (s *Service) AddCaption(c feature.Caption) {
	l := c.Line
	id := sha256.Sum256([]byte(l.Language + " " + l.ID)) // a caption's ID is unique only in its language, and may contain slashes
	s.Add(c.State, Line{
		ID: hex.EncodeToString(id[:8]), Language: l.Language, Speaker: l.Speaker, Text: l.Text, Machine: l.Machine,
		Start: l.Start.UnixMilli(), End: l.End.UnixMilli(), Estimated: !c.Timed,
	}, c.Speakers)
}
