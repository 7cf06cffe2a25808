package logadmin

import (
	"cmp"
	"context"
	"io"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"rotunda/control/avatar"
	"rotunda/control/eventlog/etcd"
)

const (
	// MissingAvatarsHeader has the number of avatars that a backup lacks because no reachable node stores them. It is
	// "all" if they could not be listed.
	MissingAvatarsHeader = "Rotunda-Missing-Avatars"

	avatarPrefix = "avatar/"
	// importParallel is how many avatars a restore handles at a time.
	importParallel = 16
)

// avatarFiles returns the avatars for a backup, and reports what it omits to missing.
func (a *Admin) avatarFiles(ctx context.Context, missing func(count string)) etcd.Files {
	return func(add func(name string, content []byte) error) error {
		if a.Avatars == nil {
			return nil
		}
		avatars, err := a.People.Avatars(ctx)
		if err != nil { // a member without a quorum can still back up its log
			missing("all")
			return ctx.Err()
		}
		n, err := a.Avatars.Export(ctx, avatars, func(h avatar.Hash, file []byte) error { return add(avatarPrefix+string(h), file) })
		if n > 0 {
			missing(strconv.Itoa(n))
		}
		return err
	}
}

// restoreAvatars stores those avatars of a backup that the mesh lacks.
func (a *Admin) restoreAvatars(ctx context.Context, backup io.ReadSeeker) error {
	if _, err := backup.Seek(0, io.SeekStart); err != nil || a.Avatars == nil {
		return err
	}
	imports, ctx := errgroup.WithContext(ctx)
	imports.SetLimit(importParallel)
	err := etcd.ReadFiles(backup, func(name string, content []byte) error {
		if strings.HasPrefix(name, avatarPrefix) {
			imports.Go(func() error { return a.ImportAvatar(ctx, content) })
		}
		return ctx.Err()
	})
	return cmp.Or(imports.Wait(), err)
}

// ImportAvatar stores an avatar from a backup, if a profile shows it and the mesh lacks it.
func (a *Admin) ImportAvatar(ctx context.Context, picture []byte) error {
	return a.Avatars.Import(ctx, picture, a.People.MoveAvatar)
}
