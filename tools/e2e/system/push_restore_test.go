package system

import (
	"testing"

	"rotunda/tools/e2e"
)

// Followers and the VAPID key survive a backup and a restore, and an independent implementation decrypts their messages.
func TestRestoredFollowersAreNotified(t *testing.T) {
	const title = "Tides · المد والجزر"
	service := e2e.StartCountingService(t, 300)
	close(service.Resume)
	m := e2e.StartMesh(t)
	ada := e2e.NewCaller(t, m.URLs[0], "Ada")
	restoreFollowers(t, m, service, ada)
	room := ada.Room(title)
	e2e.Until(t, "all followers are notified", func() bool { _, accepted := service.Counts(); return accepted == service.Total })
	service.Mu.Lock()
	defer service.Mu.Unlock()
	service.WantStarted(room, title)
}
