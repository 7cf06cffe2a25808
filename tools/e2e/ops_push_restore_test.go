package e2e

import (
	"testing"
)

// Followers and the VAPID key survive a backup and a restore, and an independent implementation decrypts their messages.
func TestRestoredFollowersAreNotified(t *testing.T) {
	const title = "Tides · المد والجزر"
	service := startCountingService(t, 300)
	close(service.resume)
	m := startMesh(t)
	ada := newCaller(t, m.urls[0], "Ada")
	m.restoreFollowers(t, service, ada)
	room := ada.room(title)
	until(t, "all followers are notified", func() bool { _, accepted := service.counts(); return accepted == service.total })
	service.mu.Lock()
	defer service.mu.Unlock()
	service.wantStarted(room, title)
}
