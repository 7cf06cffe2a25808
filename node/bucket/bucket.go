// Package bucket is a client for one S3-compatible bucket.
//
// It follows no redirects, and looks for credentials outside its configuration only if Config.Credentials says so. Delete
// removes every version of an object, or reports that versions may remain. Errors of requests wrap a *dependency.Fault.
//
// minio-go signs the requests, finds credentials and knows the regions of AWS. Its client is not used, because it rejects
// Google's listing of versions and a status of 200 for DELETE, and never ends a listing that does not advance.
//
// A Bucket may be used concurrently.
package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"rotunda/internal/dependency"
	"rotunda/internal/network"
)

// Config identifies a bucket.
type Config struct {
	// URL is scheme://ENDPOINT/BUCKET or scheme://BUCKET.ENDPOINT, optionally followed by a key prefix.
	URL                  string
	Region               string // the region in signatures; default: taken from the host name, else us-east-1
	Credentials          Source
	AccessKey, SecretKey string          // for SourceKey
	Roots                *x509.CertPool  // nil means the system's
	Network              network.Network // nil means the system's
	RetryDelay           time.Duration   // the longest delay before the first retry; default: 200 ms
}

// Bucket is the part of a bucket below the configured prefix. Keys are relative to that prefix.
type Bucket struct {
	cfg       Config
	endpoint  string
	path      string // empty, or ends in a slash
	transport *http.Transport
	signer    *keySource
	probeKey  string

	// An object has the same URL in both styles, but listings differ. The first successful listing selects the style.
	styles []style // the possible ones, most likely first
	style  atomic.Pointer[style]
}

// style is a way to divide the URL's path into a bucket name and a key prefix.
type style struct {
	name   string // the bucket's name in the path; empty if the host name identifies the bucket
	prefix string
}

// Object is an entry of a listing.
type Object struct {
	Key  string
	Size int64
}

// hostedBucket matches a host name that starts with a bucket name. Its group is the provider's endpoint.
var hostedBucket = regexp.MustCompile(`^.+\.(s3[.-].+|storage\.googleapis\.com|[^.]+\.digitaloceanspaces\.com)$`)

// New checks cfg and returns a client. It sends no request.
func New(cfg Config) (*Bucket, error) {
	u, err := url.Parse(cfg.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return nil, errors.New("want the endpoint and the bucket, such as https://s3.eu-central-1.amazonaws.com/BUCKET")
	case u.User != nil || u.RawQuery != "" || u.Fragment != "":
		return nil, errors.New("the URL must not contain credentials, a query or a fragment")
	}
	b := &Bucket{cfg: cfg, endpoint: u.Scheme + "://" + strings.ToLower(u.Host), probeKey: "_probe/" + rand.Text()}
	for part := range strings.FieldsFuncSeq(u.Path, func(r rune) bool { return r == '/' }) {
		if part == "." || part == ".." || strings.ContainsFunc(part, func(r rune) bool { return r <= ' ' }) {
			return nil, fmt.Errorf("the prefix must not contain %q", part)
		}
		b.path += part + "/"
	}
	host := strings.ToLower(u.Hostname())
	if b.styles = stylesOf(host, b.path); len(b.styles) == 0 {
		return nil, fmt.Errorf("the URL names no bucket: want %s://%s/BUCKET", u.Scheme, u.Host)
	}
	b.cfg.Region = cmp.Or(strings.ToLower(cfg.Region), regionOf(host))
	b.cfg.RetryDelay = cmp.Or(cfg.RetryDelay, 200*time.Millisecond)
	b.transport = network.Transport(cfg.Network)
	b.transport.TLSClientConfig, b.transport.MaxIdleConnsPerHost = &tls.Config{RootCAs: cfg.Roots}, 4
	b.signer = newKeySource(b.cfg)
	return b, nil
}

// stylesOf returns the styles that a URL can have.
func stylesOf(host, path string) (all []style) {
	if name, prefix, ok := strings.Cut(path, "/"); ok {
		all = append(all, style{name, prefix})
	}
	_, notAddress := netip.ParseAddr(host)
	switch {
	case hostedBucket.MatchString(host):
		return slices.Insert(all, 0, style{prefix: path})
	case notAddress == nil, !strings.Contains(host, "."), strings.HasPrefix(host, "s3."), host == "storage.googleapis.com":
		return all
	}
	return append(all, style{prefix: path})
}

// regionOf returns the signing region for a host. AWS, Backblaze, Wasabi and Scaleway name it there.
func regionOf(host string) string {
	if region := s3utils.GetRegionFromURL(url.URL{Host: host}); region != "" && !strings.Contains(region, ".") {
		return region
	}
	if labels := strings.Split(host, "."); len(labels) == 4 && labels[0] == "s3" && strings.Contains(labels[1], "-") {
		return labels[1]
	}
	if m := hostedBucket.FindStringSubmatch(host); m != nil {
		return regionOf(m[1])
	}
	return "us-east-1"
}

// String returns the bucket's normalized URL. Upload receipts contain its hash, so it must not change.
func (b *Bucket) String() string { return b.endpoint + "/" + b.path }

// Close closes idle connections.
func (b *Bucket) Close() {
	b.transport.CloseIdleConnections()
	b.signer.client.CloseIdleConnections()
}

// Put stores an object, which must not be empty.
func (b *Bucket) Put(ctx context.Context, key string, data []byte) error {
	if b.path == "" { // if the host is only an endpoint, it would take the start of the key for a bucket name
		if _, err := b.resolve(ctx); err != nil {
			return err
		}
	}
	_, err := b.do(ctx, http.MethodPut, b.path+key, nil, data)
	return err
}

// Get returns an object. If there is none, the error wraps fs.ErrNotExist.
func (b *Bucket) Get(ctx context.Context, key string) ([]byte, error) {
	return b.do(ctx, http.MethodGet, b.path+key, nil, nil)
}

// Probe returns a probe that puts, gets, lists and deletes an object. Its runs must not overlap.
func (b *Bucket) Probe() dependency.Probe {
	return dependency.Probe{Kind: dependency.Bucket, Name: b.String(), Try: func(ctx context.Context) (string, error) {
		content := []byte(rand.Text())
		if err := b.Put(ctx, b.probeKey, content); err != nil {
			return "", fmt.Errorf("put an object: %w", err)
		}
		err := b.readProbe(ctx, content)
		if _, deleteErr := b.Delete(ctx, b.probeKey, func(string) bool { return true }); err == nil && deleteErr != nil {
			return "", fmt.Errorf("delete an object: %w", deleteErr)
		}
		if err != nil {
			_ = b.remove(ctx, version{key: b.probeKey}) // Delete needs a listing; err already describes the failure
			return "", err
		}
		return "put, read, listed and deleted an object", nil
	}}
}

// readProbe checks that the probe's object can be read and is listed.
func (b *Bucket) readProbe(ctx context.Context, content []byte) error {
	got, err := b.Get(ctx, b.probeKey)
	if err == nil && !bytes.Equal(got, content) {
		err = misconfigured(errors.New("the content differs from what was stored"))
	}
	if err != nil {
		return fmt.Errorf("read an object: %w", err)
	}
	objects, err := b.List(ctx, b.probeKey)
	if err == nil && len(objects) == 0 {
		err = misconfigured(errors.New("the listing lacks an object that was just stored"))
	}
	if err != nil {
		return fmt.Errorf("list objects: %w", err)
	}
	return nil
}
