// Package bucket is a client for one S3-compatible bucket.
//
// It contacts only the configured endpoint, follows no redirects and never looks for credentials elsewhere. Delete
// removes every version of an object, so deleted data does not survive in a versioned bucket.
//
// A Bucket may be used concurrently.
package bucket

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/rhnvrm/simples3"

	"rotunda/internal/network"
)

const (
	requestTimeout = 30 * time.Second
	// responseMax bounds an object or one page of a listing, in bytes.
	responseMax = 32 << 20
)

// Config identifies a bucket.
type Config struct {
	URL                  string // scheme://endpoint/bucket, optionally followed by a key prefix
	Region               string // the region in signatures; default: taken from a host name s3.REGION.DOMAIN.TLD, else us-east-1
	AccessKey, SecretKey string
	Network              network.Network // nil means the system's
}

// Bucket is the part of a bucket below the configured prefix. Keys are relative to that prefix.
type Bucket struct {
	cfg                    Config
	endpoint, name, prefix string
	transport              *http.Transport
}

// Object is an entry of a listing.
type Object struct {
	Key  string
	Size int64
}

// New checks cfg and returns a client. It sends no request.
func New(cfg Config) (*Bucket, error) {
	u, err := url.Parse(cfg.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, errors.New("want the endpoint and the bucket, such as https://s3.eu-central-1.amazonaws.com/BUCKET")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New("the URL must not contain credentials, a query or a fragment")
	}
	parts := strings.FieldsFunc(u.Path, func(r rune) bool { return r == '/' })
	if len(parts) == 0 {
		return nil, fmt.Errorf("the URL names no bucket: want %s://%s/BUCKET", u.Scheme, u.Host)
	}
	b := &Bucket{cfg: cfg, endpoint: u.Scheme + "://" + strings.ToLower(u.Host), name: parts[0]}
	for _, part := range parts[1:] {
		if part == "." || part == ".." || strings.ContainsFunc(part, func(r rune) bool { return r <= ' ' }) {
			return nil, fmt.Errorf("the prefix must not contain %q", part)
		}
		b.prefix += part + "/"
	}
	b.cfg.Region = cmp.Or(strings.ToLower(cfg.Region), regionOf(strings.ToLower(u.Hostname())))
	b.transport = &http.Transport{
		DialContext: network.DialContext(cfg.Network, network.DialOptions{}), ForceAttemptHTTP2: true,
		Proxy: network.OrSystem(cfg.Network).Proxy, MaxIdleConnsPerHost: 4, IdleConnTimeout: time.Minute,
	}
	return b, nil
}

// regionOf returns the signing region for an endpoint. AWS, Backblaze, Wasabi and Scaleway name it in the host.
func regionOf(host string) string {
	if labels := strings.Split(host, "."); len(labels) == 4 && labels[0] == "s3" && strings.Contains(labels[1], "-") {
		return labels[1]
	}
	return "us-east-1"
}

// String returns the bucket's normalized URL.
func (b *Bucket) String() string { return b.endpoint + "/" + b.name + "/" + b.prefix }

// Close closes idle connections.
func (b *Bucket) Close() { b.transport.CloseIdleConnections() }

// statusError is a response other than 2xx.
type statusError struct {
	status int
	code   string // the S3 error code, if any
}

func (e *statusError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("status %d %s", e.status, e.code))
}

// Is reports a missing object as fs.ErrNotExist. A missing bucket is a different error.
func (e *statusError) Is(target error) bool {
	return target == fs.ErrNotExist && e.status == http.StatusNotFound && e.code != "NoSuchBucket"
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// client returns an S3 client whose requests are canceled when ctx ends. The S3 library supports neither contexts,
// response size limits nor typed errors, so the client's HTTP transport adds them.
func (b *Bucket) client(ctx context.Context) *simples3.S3 {
	send := func(r *http.Request) (*http.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		res, err := b.transport.RoundTrip(r.WithContext(ctx))
		if err != nil {
			return nil, err
		}
		defer res.Body.Close()
		body, err := io.ReadAll(io.LimitReader(res.Body, responseMax+1))
		switch {
		case err != nil:
			return nil, err
		case len(body) > responseMax:
			return nil, fmt.Errorf("the response exceeds %d bytes", responseMax)
		case res.StatusCode/100 != 2:
			_, code, _ := bytes.Cut(body, []byte("<Code>"))
			code, _, _ = bytes.Cut(code, []byte("<"))
			return nil, &statusError{res.StatusCode, string(code[:min(len(code), 64)])}
		}
		if r.URL.Query().Has("versions") { // some stores use another name for the root element
			body = bytes.ReplaceAll(body, []byte("ListBucketVersionsResult"), []byte("ListVersionsResult"))
		}
		buffered := *res
		buffered.Body = io.NopCloser(bytes.NewReader(body))
		if r.Method == http.MethodDelete {
			buffered.StatusCode = http.StatusNoContent // some stores answer 200, which the library rejects
		}
		return &buffered, nil
	}
	s3 := simples3.New(b.cfg.Region, b.cfg.AccessKey, b.cfg.SecretKey)
	return s3.SetEndpoint(b.endpoint).SetClient(&http.Client{Transport: roundTripper(send)})
}

// Put stores an object, which must not be empty.
func (b *Bucket) Put(ctx context.Context, key string, data []byte) error {
	_, err := b.client(ctx).FilePut(simples3.UploadInput{Bucket: b.name, ObjectKey: b.prefix + key, Body: bytes.NewReader(data)})
	return err
}

// Get returns an object. If there is none, the error wraps fs.ErrNotExist.
func (b *Bucket) Get(ctx context.Context, key string) ([]byte, error) {
	body, err := b.client(ctx).FileDownload(simples3.DownloadInput{Bucket: b.name, ObjectKey: b.prefix + key})
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

// List returns the objects whose keys start with prefix.
func (b *Bucket) List(ctx context.Context, prefix string) (all []Object, err error) {
	err = b.pages(ctx, prefix, "", func(page simples3.ListResponse) {
		for _, o := range page.Objects {
			all = append(all, Object{strings.TrimPrefix(o.Key, b.prefix), o.Size})
		}
	})
	return all, err
}

// Folders returns the first path elements of all keys.
func (b *Bucket) Folders(ctx context.Context) (all []string, err error) {
	err = b.pages(ctx, "", "/", func(page simples3.ListResponse) {
		for _, p := range page.CommonPrefixes {
			all = append(all, strings.TrimSuffix(strings.TrimPrefix(p, b.prefix), "/"))
		}
	})
	return all, err
}

func (b *Bucket) pages(ctx context.Context, prefix, delimiter string, each func(simples3.ListResponse)) error {
	in := simples3.ListInput{Bucket: b.name, Prefix: b.prefix + prefix, Delimiter: delimiter}
	for {
		page, err := b.client(ctx).List(in)
		if err != nil {
			return err
		}
		each(page)
		if !page.IsTruncated {
			return nil
		}
		if page.NextContinuationToken == "" || page.NextContinuationToken == in.ContinuationToken {
			return errors.New("the listing is truncated and has no continuation token")
		}
		in.ContinuationToken = page.NextContinuationToken
	}
}

// Delete removes all versions of the objects below prefix for which match returns true. It returns how many versions it
// removed.
func (b *Bucket) Delete(ctx context.Context, prefix string, match func(key string) bool) (n int, err error) {
	versions, err := b.versions(ctx, prefix)
	if err != nil {
		return 0, err
	}
	for _, v := range versions {
		if !match(strings.TrimPrefix(v.ObjectKey, b.prefix)) {
			continue
		}
		if err := b.client(ctx).FileDelete(v); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return n, err
		}
		n++
	}
	return n, nil
}

// versions lists all versions and delete markers below prefix. If the store does not implement versioning, it lists the
// objects.
func (b *Bucket) versions(ctx context.Context, prefix string) (all []simples3.DeleteInput, err error) {
	add := func(key, version string) {
		all = append(all, simples3.DeleteInput{Bucket: b.name, ObjectKey: key, VersionId: version})
	}
	in := simples3.ListVersionsInput{Bucket: b.name, Prefix: b.prefix + prefix}
	for {
		page, err := b.client(ctx).ListVersions(in)
		if status, ok := errors.AsType[*statusError](err); ok && status.status == http.StatusNotImplemented {
			objects, err := b.List(ctx, prefix)
			for _, o := range objects {
				add(b.prefix+o.Key, "")
			}
			return all, err
		}
		if err != nil {
			return nil, err
		}
		for _, v := range page.Versions {
			add(v.Key, v.VersionId)
		}
		for _, m := range page.DeleteMarkers {
			add(m.Key, m.VersionId)
		}
		if !page.IsTruncated {
			return all, nil
		}
		if page.NextKeyMarker == in.KeyMarker && page.NextVersionIdMarker == in.VersionIdMarker {
			return nil, errors.New("the listing of versions is truncated and does not advance")
		}
		in.KeyMarker, in.VersionIdMarker = page.NextKeyMarker, page.NextVersionIdMarker
	}
}
