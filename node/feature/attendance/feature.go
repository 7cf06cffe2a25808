package attendance

import (
	"net/http"

	"rotunda/control/api"
	"rotunda/node/feature"
)

// Feature keeps the attendance of the rooms that ask for it, and serves their reports.
func Feature() feature.Definition {
	return feature.Definition{Name: "attendance", Open: open, Routes: remoteRoutes}
}

func remoteRoutes(r *api.Router) { new(Service).extension().Routes(r) }

func open(h *feature.Host) (feature.Feature, error) {
	s := New(Config{
		Node: h.Config.ID, Rooms: h.Control, Table: h.Log.Table, Connected: h.Rooms.Attendees, Forgotten: h.People.Forgotten,
		Now: h.Mesh.Now, Horizon: h.Expiry.Horizon, Logger: h.Logger,
	})
	return feature.Feature{API: s.extension(), Prune: s.Prune, UserData: s.userData, Run: s.Run}, nil
}

func (s *Service) extension() api.Extension {
	return api.Extension{
		Routes: func(r *api.Router) {
			r.OfferAttendance()
			(&routes{r, s}).register()
		},
		Problems: []api.ProblemType{
			{Err: ErrNotOver, Status: http.StatusConflict, Type: "not-over", Title: "The attendance report is available after the room ends", Before: "full"},
			{Err: ErrNotKept, Status: http.StatusNotFound, Type: "no-attendance", Title: "This room has no attendance report", Detail: true, Before: "not-found"},
		},
	}
}
