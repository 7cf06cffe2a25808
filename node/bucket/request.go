package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"rotunda/internal/dependency"
	"rotunda/internal/wait"
)

const (
	// requestTimeout limits a request together with its retries.
	requestTimeout = 30 * time.Second
	attemptsMax    = 4
	// retryAfterMax is the longest Retry-After that a request waits for.
	retryAfterMax = 2 * time.Second
	// responseMax bounds an object or one page of a listing, in bytes.
	responseMax = 32 << 20
)

// The configuration keys that faults name.
const (
	keyStore      = "recording.store"
	keyID         = "recording.store_key_id"
	keySecret     = "recording.store_secret_file"
	keyRegion     = "recording.store_region"
	keySourceName = "recording.store_credentials"
)

var keys = dependency.Keys{Address: keyStore, CA: "recording.store_ca_file"}

// statusError is a response other than 2xx.
type statusError struct {
	status                int
	Code, Message, Region string // from the S3 error document, if any
}

func (e *statusError) Error() string {
	return strings.TrimRight(fmt.Sprintf("status %d %.64s: %.200s", e.status, e.Code, e.Message), ": ")
}

// Is reports a missing object as fs.ErrNotExist. A missing bucket is a different error.
func (e *statusError) Is(target error) bool {
	return target == fs.ErrNotExist && e.status == http.StatusNotFound && e.Code != "NoSuchBucket"
}

func (e *statusError) expired() bool {
	return e.Code == "ExpiredToken" || e.Code == "TokenRefreshRequired"
}

// do sends a request and returns the body of the response. It retries temporary failures, with exponential backoff and jitter.
func (b *Bucket) do(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	retry := wait.Backoff{Min: b.cfg.RetryDelay, Max: requestTimeout}
	for attempt := 1; ; attempt++ {
		response, err := b.send(ctx, method, path, query, body)
		fault, failed := errors.AsType[*dependency.Fault](keys.Fault(err))
		if !failed {
			return response, nil
		}
		if attempt == attemptsMax || !temporary(fault) || fault.Wait > retryAfterMax || !wait.Sleep(ctx, fault.Wait+retry.Next()) {
			return nil, fault
		}
	}
}

// temporary reports whether the same request may succeed soon.
func temporary(f *dependency.Fault) bool {
	if status, ok := errors.AsType[*statusError](f); ok && (status.expired() || status.status == http.StatusNotImplemented) {
		return status.expired()
	}
	return f.Cause == dependency.Unreachable || f.Cause == dependency.RateLimited || f.Cause == dependency.Failing
}

func (b *Bucket) send(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
	key, err := b.signer.get(ctx)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, method, b.endpoint+"/"+s3utils.EncodePath(path), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = s3utils.QueryEncode(query)
	req.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	res, err := b.transport.RoundTrip(signer.SignV4(*req, key.AccessKeyID, key.SecretAccessKey, key.SessionToken, b.cfg.Region))
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	response, err := io.ReadAll(io.LimitReader(res.Body, responseMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(response) > responseMax:
		return nil, misconfigured(fmt.Errorf("the response exceeds %d bytes", responseMax))
	case res.StatusCode/100 == 2:
		return response, nil
	}
	refusal := &statusError{status: res.StatusCode}
	_ = xml.Unmarshal(response, refusal) // a proxy's error page has no S3 error document
	refusal.Region = cmp.Or(refusal.Region, res.Header.Get("X-Amz-Bucket-Region"))
	if refusal.expired() {
		b.signer.cache.Expire()
	}
	fault := b.diagnose(refusal)
	if seconds, err := strconv.ParseUint(res.Header.Get("Retry-After"), 10, 12); err == nil {
		fault.Wait = time.Duration(seconds) * time.Second
	}
	return nil, fault
}

// diagnose returns the likely cause of a refusal.
func (b *Bucket) diagnose(e *statusError) *dependency.Fault {
	f := keys.Status(e.status, "")
	set := func(cause dependency.Cause, key, remedy string) { f.Cause, f.Key, f.Remedy = cause, key, remedy }
	id, secret := b.signer.key(keyID), b.signer.key(keySecret)
	switch f.Err = e; {
	case e.Code == "PermanentRedirect", e.status/100 == 3:
		set(dependency.Configuration, keyStore, strings.TrimSpace(fmt.Sprintf("set %s to the endpoint of the bucket's region %.40s", keyStore, e.Region)))
	case e.Region != "" && e.Region != b.cfg.Region && e.status == http.StatusBadRequest:
		set(dependency.Configuration, keyRegion, fmt.Sprintf("set %s to %.40q", keyRegion, e.Region))
	case e.Code == "AuthorizationHeaderMalformed", e.Code == "InvalidRegion", e.Code == "InvalidRegionName", e.Code == "IllegalLocationConstraintException":
		set(dependency.Configuration, keyRegion, "set "+keyRegion+" to the bucket's region, which is not "+b.cfg.Region)
	case e.Code == "SignatureDoesNotMatch":
		set(dependency.Credentials, secret, "check "+secret+" and "+keyRegion+", and that no proxy rewrites the Host header")
	case e.Code == "InvalidAccessKeyId", e.Code == "InvalidToken", e.expired():
		set(dependency.Credentials, id, "check "+id)
	case e.Code == "RequestTimeTooSkewed":
		set(dependency.Configuration, "", "set this machine's clock")
	case e.Code == "NoSuchBucket":
		set(dependency.Configuration, keyStore, "create the bucket, or correct its name in "+keyStore)
	case strings.HasPrefix(e.Code, "SlowDown"), strings.HasPrefix(e.Code, "Throttling"), e.Code == "RequestLimitExceeded":
		set(dependency.RateLimited, keyStore, keys.Status(http.StatusTooManyRequests, "").Remedy)
	case e.status == http.StatusInsufficientStorage, strings.Contains(e.Code, "QuotaExceeded"):
		set(dependency.Full, keyStore, "raise the quota of the bucket in "+keyStore+", or shorten recording.keep")
	case e.Code == "RequestTimeout":
		f.Cause = dependency.Failing
	case e.status == http.StatusUnauthorized, e.status == http.StatusForbidden:
		set(dependency.Credentials, id, "allow "+id+" to put, get, list and delete objects and their versions, and turn Object Lock off")
	}
	return f
}

// misconfigured describes a response that a bucket would not send.
func misconfigured(err error) error {
	return &dependency.Fault{Cause: dependency.Configuration, Key: keyStore, Remedy: "check that " + keyStore + " is the S3 URL of a bucket", Err: err}
}
