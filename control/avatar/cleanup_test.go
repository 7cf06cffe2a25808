package avatar_test

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/avatar"
	"rotunda/control/eventlog"
	"rotunda/control/people"
)

// An avatar's file is deleted within a minute of its last use. If the log merely lacks the profile, it is kept for a week.
func TestUnusedAvatarsAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g *avatar.Store
		log, ctx, folder := new(eventlog.Memory), t.Context(), t.TempDir()
		s := people.New(people.Config{Log: log, PictureRemoved: func(h avatar.Hash) { g.Recheck(h) }, Responsible: func() bool { return false }})
		var lost atomic.Bool
		g, err := avatar.Open(avatar.Config{Folder: folder, Shown: func(ctx context.Context, h avatar.Hash) (rotunda.NodeID, bool, error) {
			origin, shown, err := s.Shown(ctx, h)
			return origin, shown && !lost.Load(), err
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		go s.Run(ctx)
		go g.Run(ctx)
		<-s.Ready()
		upload := func(shade uint8, users ...rotunda.UserID) (err error) {
			h, err := g.Add(ctx, avatar.SomePicture(t, shade))
			for _, u := range users {
				_, failed := s.EditProfile(ctx, u, time.Time{}, func(p *people.Profile) { p.Avatar = h })
				err = errors.Join(err, failed)
			}
			return err
		}
		step := func(what string, err error, wait time.Duration, want int) {
			t.Helper()
			time.Sleep(wait)
			if files, unread := os.ReadDir(folder); len(files) != want || errors.Join(err, unread) != nil {
				t.Fatalf("%s: %d files, want %d: %v", what, len(files), want, errors.Join(err, unread))
			}
		}
		step("two avatars", errors.Join(upload(1, "ada", "bob"), upload(2, "cyd")), time.Minute, 2)
		step("an upload without a profile", upload(3), time.Minute, 2)
		step("a replaced avatar", upload(4, "cyd"), time.Minute, 2)
		step("one of two users is deleted", s.Forget(ctx, "ada", "ada"), time.Minute, 2)
		step("both are deleted", s.Forget(ctx, "bob", "bob"), time.Minute, 1)

		lost.Store(true)
		step("the log is lost", nil, avatar.UnusedGrace, 1)
		step("it is not restored", nil, 2*avatar.RecheckEvery, 0)
	})
}
