package bucket

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"slices"

	"rotunda/internal/dependency"
	"rotunda/internal/english"
)

// deletePasses limits how often Delete deletes what a listing still shows.
const deletePasses = 3

var errNoVersions = errors.New("the store lists objects without their versions")

// version is one version of an object, or the current object if query is nil.
type version struct {
	key   string
	query url.Values
}

// Delete removes all versions of the objects below prefix for which match returns true, and returns how many it removed. It
// returns nil only if a listing shows that none is left. If the store refuses to list or delete versions, Delete still removes the
// current objects, and its error says what may remain.
func (b *Bucket) Delete(ctx context.Context, prefix string, match func(key string) bool) (n int, err error) {
	var refused error // of the previous pass
	for pass := 0; ; pass++ {
		objects, err := b.List(ctx, prefix)
		if err != nil {
			return n, err
		}
		doomed, unlisted := b.versions(ctx, prefix)
		doomed = slices.DeleteFunc(doomed, func(v version) bool { return !match(v.key) })
		versioned, versions := map[string]bool{}, len(doomed)
		for _, v := range doomed {
			versioned[v.key] = pass == 0 // an object that survives the deletion of its versions is deleted by its key alone
		}
		for _, o := range objects {
			if !versioned[o.Key] && match(o.Key) {
				doomed = append(doomed, version{key: o.Key})
			}
		}
		switch {
		case len(doomed) == 0:
			return n, b.versionsMayRemain(ctx, unlisted)
		case pass == deletePasses:
			refused = cmp.Or(refused, keys.Fault(errors.New("the store lists them after their deletion")))
			return n, fmt.Errorf("%s and %s remain: %w", english.Count(len(doomed)-versions, "object"), english.Count(versions, "version"), refused)
		}
		refused = nil
		for _, v := range doomed {
			err := b.remove(ctx, v)
			if fault, ok := errors.AsType[*dependency.Fault](err); ok && temporary(fault) && v.query == nil || ctx.Err() != nil {
				return n, cmp.Or(err, ctx.Err())
			}
			if refused = cmp.Or(refused, err); err == nil {
				n++
			}
		}
	}
}

func (b *Bucket) remove(ctx context.Context, v version) error {
	if _, err := b.do(ctx, http.MethodDelete, b.path+v.key, v.query, nil); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// versions lists the versions and delete markers below prefix. After an error, it returns those that it has received.
func (b *Bucket) versions(ctx context.Context, prefix string) (all []version, err error) {
	p, err := b.list(ctx, true, prefix, "")
	for _, e := range p.Contents {
		switch {
		case e.VersionID != "":
			all = append(all, version{e.Key, url.Values{"versionId": {e.VersionID}}})
		case e.Generation != "":
			all = append(all, version{e.Key, url.Values{"generation": {e.Generation}}})
		default:
			err = cmp.Or(err, misconfigured(errNoVersions))
		}
	}
	return all, err
}

// versionsMayRemain returns an error if a listing of versions has failed with the error unlisted, unless the bucket keeps no versions.
func (b *Bucket) versionsMayRemain(ctx context.Context, unlisted error) error {
	if unlisted == nil {
		return nil
	}
	s, err := b.resolve(ctx)
	if err != nil {
		return err
	}
	var versioning struct {
		XMLName xml.Name `xml:"VersioningConfiguration"`
		Status  string
	}
	body, err := b.do(ctx, http.MethodGet, s.name, url.Values{"versioning": {""}}, nil)
	known := err == nil && xml.Unmarshal(body, &versioning) == nil
	status, _ := errors.AsType[*statusError](unlisted)
	unsupported := errors.Is(unlisted, errNoVersions) || status != nil && status.status == http.StatusNotImplemented
	if versioning.Status == "" && (known || unsupported) {
		return nil
	}
	return fmt.Errorf("current objects are deleted, but older versions may remain, because they cannot be listed: %w", unlisted)
}
