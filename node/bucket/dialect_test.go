package bucket

import (
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"rotunda/internal/dependency"
	"rotunda/internal/network"
)

// store is a versioned bucket named "rec". It lists one version on each page.
type store struct {
	google   bool                                              // it uses the dialect of Google Cloud Storage
	plain    bool                                              // it keeps no older versions
	override func(w http.ResponseWriter, q *http.Request) bool // reports whether it has answered; may be nil

	mu       sync.Mutex
	versions []*stored // oldest first
	last     int
}

type stored struct {
	key, data string
	id        int
	current   bool
}

func refuse(w http.ResponseWriter, status int, code string) bool {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
	return true
}

func (s *store) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.override != nil && s.override(w, q) {
		return
	}
	key, query := q.URL.Path[1:], q.URL.Query()
	if !strings.HasPrefix(q.Host, "rec.") {
		_, key, _ = strings.Cut(key, "/")
	}
	id := query.Get(map[bool]string{false: "versionId", true: "generation"}[s.google])
	switch i := slices.IndexFunc(s.versions, func(v *stored) bool { return v.key == key && v.current }); {
	case key == "":
		s.list(w, query)
	case q.Method == http.MethodGet && i < 0:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	case q.Method == http.MethodGet:
		fmt.Fprint(w, s.versions[i].data)
	case id != "":
		s.versions = slices.DeleteFunc(s.versions, func(v *stored) bool { return strconv.Itoa(v.id) == id })
	default:
		if i >= 0 {
			s.versions[i].current = false
		}
		s.versions = slices.DeleteFunc(s.versions, func(v *stored) bool { return s.plain && !v.current })
		if data, _ := io.ReadAll(q.Body); q.Method == http.MethodPut {
			s.last++
			s.versions = append(s.versions, &stored{key, string(data), s.last, true})
		}
	}
}

func (s *store) list(w io.Writer, query url.Values) {
	if query.Has("versioning") {
		fmt.Fprintf(w, "<VersioningConfiguration>%s</VersioningConfiguration>", map[bool]string{false: "<Status>Enabled</Status>"}[s.plain])
		return
	}
	root, id, nextKey, nextID, marker := "ListVersionsResult", "VersionId", "NextKeyMarker", "NextVersionIdMarker", "version-id-marker"
	if s.google || !query.Has("versions") {
		root, id, nextKey, nextID, marker = "ListBucketResult", "Generation", "NextMarker", "NextGenerationMarker", "generation-marker"
	}
	fmt.Fprintf(w, "<%s><Name>rec</Name>", root)
	defer fmt.Fprintf(w, "</%s>", root)
	after, _ := strconv.Atoi(query.Get(marker))
	for _, v := range s.versions {
		switch {
		case !strings.HasPrefix(v.key, query.Get("prefix")):
		case query.Has("versions") && v.id > after:
			fmt.Fprintf(w, "<IsTruncated>true</IsTruncated><%[1]s>%[2]s</%[1]s><%[3]s>%[4]d</%[3]s><Version><Key>%[2]s</Key><%[5]s>%[4]d</%[5]s></Version>", nextKey, v.key, nextID, v.id, id)
			return
		case !query.Has("versions") && v.current:
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", v.key, len(v.data))
		}
	}
}

func TestDeleteInEachDialect(t *testing.T) {
	type override = func(http.ResponseWriter, *http.Request) bool
	on := func(parameter string, status int, code string) override {
		return func(w http.ResponseWriter, q *http.Request) bool {
			return q.URL.Query().Has(parameter) && refuse(w, status, code)
		}
	}
	answer := func(body string) override {
		return func(w http.ResponseWriter, q *http.Request) bool {
			if q.URL.Query().Has("versions") {
				fmt.Fprint(w, body)
			}
			return q.URL.Query().Has("versions")
		}
	}
	const mayRemain = "older versions may remain"
	for name, c := range map[string]struct {
		store *store
		want  string // part of the error; empty if no version may remain
	}{
		"S3":                           {&store{}, ""},
		"Google":                       {&store{google: true}, ""},
		"not implemented":              {&store{plain: true, override: on("versions", 501, "NotImplemented")}, ""},
		"not implemented, versioned":   {&store{override: on("versions", 501, "NotImplemented")}, mayRemain},
		"bad request":                  {&store{plain: true, override: on("versions", 400, "InvalidArgument")}, ""},
		"denied":                       {&store{override: on("versions", 403, "AccessDenied")}, mayRemain},
		"failing":                      {&store{override: on("versions", 500, "InternalError")}, mayRemain},
		"empty":                        {&store{plain: true, override: answer("<ListVersionsResult/>")}, ""},
		"a web page":                   {&store{override: answer("<html></html>")}, mayRemain},
		"no version IDs":               {&store{override: answer("<ListBucketResult><Contents><Key>p/room/a</Key></Contents></ListBucketResult>")}, mayRemain},
		"endless":                      {&store{override: answer("<ListVersionsResult><IsTruncated>true</IsTruncated></ListVersionsResult>")}, mayRemain},
		"version not deletable":        {&store{override: on("versionId", 403, "AccessDenied")}, "0 objects and 2 versions remain"},
		"version not deletable, plain": {&store{plain: true, override: on("versionId", 403, "AccessDenied")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := open(t, c.store, "/rec/p")
			for _, key := range []string{"room/a", "room/b", "room/a"} {
				if err := b.Put(t.Context(), key, []byte("audio")); err != nil {
					t.Fatal(err)
				}
			}
			_, err := b.Delete(t.Context(), "room/", func(key string) bool { return key == "room/a" })
			if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("Delete: %v, want %q", err, c.want)
			}
			if left, err := b.List(t.Context(), ""); err != nil || !slices.Equal(left, []Object{{"room/b", 5}}) {
				t.Errorf("List = %v, %v, want only room/b", left, err)
			}
			if c.want == "" && len(c.store.versions) != 1 {
				t.Errorf("%d versions are left, want 1", len(c.store.versions))
			}
		})
	}
}

// proxied sends all HTTP requests to one server.
type proxied struct {
	network.Network
	server string
}

func (p proxied) Proxy(*http.Request) (*url.URL, error) { return url.Parse(p.server) }

func TestURLStyles(t *testing.T) {
	for address, want := range map[string]string{
		"http://s3.test/rec": "k", "http://s3.test/rec/p": "p/k", "http://files.test/rec/p": "p/k", "http://eu.s3.test/rec/p": "p/k",
		"http://rec.s3.test": "k", "http://rec.s3.test/p/q": "p/q/k", "http://rec.s3.test/rec": "rec/k", "http://rec.files.test/p": "p/k",
	} {
		s := &store{override: func(w http.ResponseWriter, q *http.Request) bool {
			if q.URL.Path == "/" && !strings.HasPrefix(q.Host, "rec.") {
				fmt.Fprint(w, "<ListAllMyBucketsResult/>")
				return true
			}
			return false
		}}
		server := httptest.NewServer(s)
		defer server.Close()
		b, err := New(Config{URL: address, AccessKey: "id", SecretKey: "secret", Network: proxied{network.System(), server.URL}})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		if _, err := b.Probe().Try(t.Context()); err != nil {
			t.Errorf("%s: %v", address, err)
		}
		if err := b.Put(t.Context(), "k", []byte("x")); err != nil || len(s.versions) != 1 || s.versions[0].key != want {
			t.Errorf("%s: Put: %v, with %d versions stored, want only %s", address, err, len(s.versions), want)
		}
	}
}

func wantFault(t *testing.T, b *Bucket, cause dependency.Cause, key, remedy string) {
	t.Helper()
	_, err := b.Probe().Try(t.Context())
	if d := dependency.Diagnose(err); d.Cause != cause || d.Key != key || !strings.Contains(d.Remedy, remedy) {
		t.Errorf("got %+v, want %s, %s and %q", d, cause, key, remedy)
	}
}

func TestRefusalsAreDiagnosed(t *testing.T) {
	for _, c := range []struct {
		status       int
		code, region string
		cause        dependency.Cause
		key, remedy  string
	}{
		{400, "AuthorizationHeaderMalformed", "garage", dependency.Configuration, keyRegion, `"garage"`},
		{301, "PermanentRedirect", "eu-west-1", dependency.Configuration, keyStore, "eu-west-1"},
		{403, "SignatureDoesNotMatch", "", dependency.Credentials, keySecret, "Host header"},
		{403, "InvalidAccessKeyId", "", dependency.Credentials, keyID, ""},
		{403, "AccessDenied", "", dependency.Credentials, keyID, "allow"},
		{403, "RequestTimeTooSkewed", "", dependency.Configuration, "", "clock"},
		{404, "NoSuchBucket", "", dependency.Configuration, keyStore, "create"},
		{503, "SlowDown", "", dependency.RateLimited, keyStore, ""},
		{403, "QuotaExceeded", "", dependency.Full, keyStore, "quota"},
	} {
		wantFault(t, open(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Amz-Bucket-Region", c.region)
			refuse(w, c.status, c.code)
		}), "/rec"), c.cause, c.key, c.remedy)
	}
}

func TestPrivateCA(t *testing.T) {
	server := httptest.NewUnstartedServer(&store{})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	cfg := Config{URL: server.URL + "/rec", AccessKey: "id", SecretKey: "secret", Roots: x509.NewCertPool()}
	b, _ := New(cfg)
	wantFault(t, b, dependency.Certificate, "recording.store_ca_file", "")
	cfg.Roots = x509.NewCertPool()
	cfg.Roots.AddCert(server.Certificate())
	b, _ = New(cfg)
	defer b.Close()
	if _, err := b.Probe().Try(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestTemporaryFailuresAreRetried(t *testing.T) {
	requests := 0
	b := open(t, &store{override: func(w http.ResponseWriter, _ *http.Request) bool {
		requests++
		return requests%attemptsMax != 0 && refuse(w, http.StatusServiceUnavailable, "ServiceUnavailable")
	}}, "/rec")
	if _, err := b.Probe().Try(t.Context()); err != nil {
		t.Error(err)
	}
}

func FuzzParsePage(f *testing.F) {
	f.Add([]byte("<ListBucketResult><NextMarker>a</NextMarker><Version><Key>a</Key><Generation>1</Generation></Version></ListBucketResult>"))
	f.Add([]byte("<ListVersionsResult><CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes><Contents/></ListVersionsResult>"))
	f.Fuzz(func(t *testing.T, body []byte) {
		if p, err := parsePage(body); err == nil && p.next().Has("prefix") {
			t.Error("a page changes the prefix of its listing")
		}
	})
}
