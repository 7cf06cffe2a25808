package push

import (
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/delivery/webpush"
	"rotunda/node/feature"
)

// Feature lets users follow hosts and set reminders, and sends them Web Push notifications.
func Feature() feature.Definition {
	return feature.Definition{Name: "push", Open: open, Routes: remoteRoutes, Probes: probes}
}

func remoteRoutes(r *api.Router) { new(Notifier).extension().Routes(r) }

func open(h *feature.Host) (feature.Feature, error) {
	cfg := h.Config.Push
	n := New(Config{
		Log: h.Log, Table: h.Log.Table(KeyStream), Rooms: h.Control, People: h.People, Node: h.Config.ID, RegionSecrets: h.RegionSecrets,
		Contact: h.Config.PushContact(), Services: cfg.AllowedServices(), Networks: cfg.Prefixes(), StorageMax: int64(cfg.StorageMiB) << 20,
		Network: h.Env.Network, Members: h.Mesh.Cores, Jobs: h.Jobs,
		Horizon: func() time.Time { return h.Expiry.Horizon().Time },
		Now:     h.Mesh.Now, Dependencies: h.Dependencies, Metrics: h.Metrics, Logger: h.Logger,
		Followed: func(host, follower rotunda.UserID) {
			if counter, ok := feature.Find[feature.FollowerCounter](h.Features); ok {
				counter.CountFollower(host, follower)
			}
		},
	})
	return feature.Feature{API: n.extension(), AutoStreams: []rotunda.RoomID{KeyStream, JobStream}, UserData: n.userData, Run: n.Run}, nil
}

func (n *Notifier) extension() api.Extension {
	return api.Extension{
		Routes: func(r *api.Router) { (&routes{r, r.Config(), n}).register() },
		Problems: []api.ProblemType{
			{Err: ErrDisabled, Status: http.StatusForbidden, Type: "push-off", Title: "Push notifications are disabled", Before: "pictures-off"},
			{Err: ErrLimit, Status: http.StatusConflict, Type: "following-limit", Title: "The limit has been reached", Detail: true, Before: "ended"},
			api.Invalid(webpush.ErrInvalid),
			{
				Err: webpush.ErrService, Status: http.StatusUnprocessableEntity, Type: "push-service", Title: "This browser's push service is not supported",
				Detail: true, Before: "idempotency-mismatch",
			},
		},
	}
}
