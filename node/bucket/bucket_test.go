package bucket

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

func TestURLs(t *testing.T) {
	for url, want := range map[string]string{
		"https://s3.example.org/b":                               "https://s3.example.org/b/ us-east-1",
		"HTTPS://S3.Example.org//b/Some/prefix/":                 "https://s3.example.org/b/Some/prefix/ us-east-1",
		"https://s3.eu-central-1.amazonaws.com/b":                "https://s3.eu-central-1.amazonaws.com/b/ eu-central-1",
		"https://b.s3.eu-west-2.amazonaws.com/p":                 "https://b.s3.eu-west-2.amazonaws.com/p/ eu-west-2",
		"https://a.b.s3.us-west-004.backblazeb2.com":             "https://a.b.s3.us-west-004.backblazeb2.com/ us-west-004",
		"https://b.s3.amazonaws.com":                             "https://b.s3.amazonaws.com/ us-east-1",
		"https://s3.dualstack.eu-west-1.amazonaws.com/b":         "/b/ eu-west-1",
		"https://b.s3.dualstack.eu-west-1.amazonaws.com":         "/ eu-west-1",
		"https://s3.cn-north-1.amazonaws.com.cn/b":               "/b/ cn-north-1",
		"https://b.s3.dualstack.cn-northwest-1.amazonaws.com.cn": "/ cn-northwest-1",
		"https://s3-fips.us-gov-west-1.amazonaws.com/b":          "/b/ us-gov-west-1",
		"http://127.0.0.1:9000":                                  "names no bucket",
		"s3://b":                                                 "want the endpoint",
		"":                                                       "want the endpoint",
		"https://s3.example.org/":                                "names no bucket",
		"https://id:secret@s3.example.org/b":                     "credentials",
		"https://s3.example.org/b/../c":                          "prefix",
	} {
		b, err := New(Config{URL: url})
		got := fmt.Sprint(err)
		if err == nil {
			got = b.String() + " " + b.cfg.Region
		}
		if !strings.Contains(got, want) {
			t.Errorf("New(%q) = %s, want %s", url, got, want)
		}
	}
}

func open(t *testing.T, h http.Handler, path string) *Bucket {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	b, err := New(Config{URL: server.URL + path, AccessKey: "id", SecretKey: "secret", RetryDelay: time.Microsecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

// The store has more objects than fit in one page, and does not implement versioning.
func TestListsAndDeletesAllPages(t *testing.T) {
	backend := s3mem.New()
	if err := backend.CreateBucket("bucket"); err != nil {
		t.Fatal(err)
	}
	const n = 1005
	for i := range n {
		if _, err := backend.PutObject("bucket", fmt.Sprintf("p/room/%04d", i), map[string]string{}, strings.NewReader("x"), 1, nil); err != nil {
			t.Fatal(err)
		}
	}
	h := gofakes3.New(backend, gofakes3.WithoutVersioning()).Server()
	b := open(t, h, "/bucket/p")
	if all, err := b.List(t.Context(), "room/"); err != nil || len(all) != n || all[n-1] != (Object{"room/1004", 1}) {
		t.Fatalf("List = %d objects, %v, want %d", len(all), err, n)
	}
	if deleted, err := b.Delete(t.Context(), "room/", func(key string) bool { return key > "room/1002" }); err != nil || deleted != 2 {
		t.Errorf("Delete = %d, %v, want 2", deleted, err)
	}
	if _, err := b.Get(t.Context(), "room/1004"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Get of a deleted object: %v, want fs.ErrNotExist", err)
	}
	if _, err := open(t, h, "/other").Get(t.Context(), "x"); errors.Is(err, fs.ErrNotExist) || !strings.Contains(fmt.Sprint(err), "NoSuchBucket") {
		t.Errorf("Get in a missing bucket: %v, want NoSuchBucket", err)
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	b := open(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/elsewhere" {
			http.Redirect(w, q, "/elsewhere", http.StatusTemporaryRedirect)
		}
	}), "/bucket")
	if _, err := b.Get(t.Context(), "x"); !strings.Contains(fmt.Sprint(err), "307") {
		t.Errorf("Get = %v, want status 307", err)
	}
}
