package bucket

import (
	"context"
	"encoding/xml"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rotunda/internal/dependency"
)

var errNoListing = errors.New("the response is not a listing of the bucket")

// page is one page of a listing of objects or of versions, in the dialect of S3 or of Google Cloud Storage.
type page struct {
	XMLName               xml.Name
	Name                  string
	IsTruncated           bool
	Contents              []entry
	Versions              []entry  `xml:"Version"`
	DeleteMarkers         []entry  `xml:"DeleteMarker"`
	Folders               []string `xml:"CommonPrefixes>Prefix"`
	NextContinuationToken string
	NextKeyMarker         string
	NextVersionIDMarker   string `xml:"NextVersionIdMarker"`
	NextMarker            string
	NextGenerationMarker  string
}

type entry struct {
	Key        string
	Size       int64
	VersionID  string `xml:"VersionId"`
	Generation string // Google's name for the version
}

func parsePage(body []byte) (p page, err error) {
	err = xml.Unmarshal(body, &p)
	if err != nil || !slices.Contains([]string{"ListBucketResult", "ListBucketV2Result", "ListVersionsResult", "ListBucketVersionsResult"}, p.XMLName.Local) {
		return page{}, misconfigured(errNoListing)
	}
	return p, nil
}

// next returns the query parameters that select the following page.
func (p page) next() url.Values {
	q := url.Values{}
	for name, value := range map[string]string{
		"continuation-token": p.NextContinuationToken, "key-marker": p.NextKeyMarker, "version-id-marker": p.NextVersionIDMarker,
		"marker": p.NextMarker, "generation-marker": p.NextGenerationMarker,
	} {
		if value != "" && (p.NextContinuationToken == "" || name == "continuation-token") {
			q.Set(name, value)
		}
	}
	if len(q) == 0 && len(p.Contents) > 0 { // version 1 of ListObjects
		q.Set("marker", p.Contents[len(p.Contents)-1].Key)
	}
	return q
}

func (b *Bucket) page(ctx context.Context, s style, query url.Values) (page, error) {
	body, err := b.do(ctx, http.MethodGet, s.name, query, nil)
	if err != nil {
		return page{}, err
	}
	return parsePage(body)
}

// resolve returns the URL's style. If there are several, it finds out which one the store accepts for a listing.
func (b *Bucket) resolve(ctx context.Context) (style, error) {
	if known := b.style.Load(); known != nil {
		return *known, nil
	}
	if len(b.styles) == 1 && b.path != "" {
		return b.styles[0], nil
	}
	var failure error
	for _, s := range b.styles {
		p, err := b.page(ctx, s, url.Values{"list-type": {"2"}, "prefix": {s.prefix}, "max-keys": {"1"}})
		if err == nil && s.name != "" && p.Name != "" && !strings.EqualFold(p.Name, s.name) { // the store has ignored the path
			err = misconfigured(errNoListing)
		}
		if err == nil {
			b.style.Store(&s)
			return s, nil
		}
		if fault, ok := errors.AsType[*dependency.Fault](err); ok && temporary(fault) {
			return style{}, err
		}
		if failure == nil || errors.Is(failure, fs.ErrNotExist) || errors.Is(failure, errNoListing) {
			failure = err
		}
	}
	return style{}, failure
}

// list returns all pages of a listing as one, with keys that are relative to the URL. After an error, it also returns the entries
// that it has received.
func (b *Bucket) list(ctx context.Context, versions bool, prefix, delimiter string) (all page, err error) {
	s, err := b.resolve(ctx)
	if err != nil {
		return all, err
	}
	base := url.Values{"list-type": {"2"}}
	if versions {
		base = url.Values{"versions": {""}}
	}
	if base.Set("prefix", s.prefix+prefix); delimiter != "" {
		base.Set("delimiter", delimiter)
	}
	add := func(to []entry, from ...[]entry) []entry {
		for _, e := range slices.Concat(from...) {
			if strings.HasPrefix(e.Key, s.prefix+prefix) {
				e.Key = e.Key[len(s.prefix):]
				to = append(to, e)
			}
		}
		return to
	}
	for query, seen := base, map[string]bool{}; !seen[query.Encode()]; {
		seen[query.Encode()] = true
		p, err := b.page(ctx, s, query)
		if err != nil {
			return all, err
		}
		all.Contents = add(all.Contents, p.Contents, p.Versions, p.DeleteMarkers)
		for _, folder := range p.Folders {
			all.Folders = append(all.Folders, strings.TrimSuffix(strings.TrimPrefix(folder, s.prefix), "/"))
		}
		if !p.IsTruncated {
			return all, nil
		}
		query = p.next()
		maps.Copy(query, base)
	}
	return all, misconfigured(errors.New("the listing is truncated and does not advance"))
}

// List returns the objects whose keys start with prefix.
func (b *Bucket) List(ctx context.Context, prefix string) (all []Object, err error) {
	p, err := b.list(ctx, false, prefix, "")
	for _, e := range p.Contents {
		all = append(all, Object{e.Key, e.Size})
	}
	return all, err
}

// Folders returns the first path elements of the keys of all current objects.
func (b *Bucket) Folders(ctx context.Context) ([]string, error) {
	p, err := b.list(ctx, false, "", "/")
	return p.Folders, err
}

// VersionFolders is like Folders, but includes keys that have only older versions. It fails if the store does not list versions.
func (b *Bucket) VersionFolders(ctx context.Context) ([]string, error) {
	p, err := b.list(ctx, true, "", "/")
	return p.Folders, err
}
