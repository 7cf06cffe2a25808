// Package redirect follows redirects from one node to another. It sends the token and the body again (RFC 9725 §4.5), but
// never from https to http.
//
// A node that is cut off from the mesh cannot know which other nodes its client can reach. It therefore names alternatives
// in Link headers, and the client tries the next one if a node does not answer.
package redirect

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	// Max is the maximum number of redirects in a row.
	Max = 5
	// alternativesMax is how many alternatives of one redirect are tried.
	alternativesMax = 7
	// answerTimeout is how long a node may take to answer if there is another one to try.
	answerTimeout = 2 * time.Second
)

// Do is like hc.Do, but follows redirects with the status 307 or 308 itself. If req has a body, it must have GetBody.
func Do(hc *http.Client, req *http.Request) (*http.Response, error) {
	single := *hc
	single.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		if preserves(next.Response) || hc.CheckRedirect == nil && len(via) > Max {
			return http.ErrUseLastResponse
		}
		if hc.CheckRedirect == nil {
			return nil
		}
		return hc.CheckRedirect(next, via)
	}
	res, err := single.Do(req)
	for n := 1; err == nil && preserves(res); n++ {
		_ = res.Body.Close()
		if n == Max {
			return nil, fmt.Errorf("more than %d redirects", Max)
		}
		res, err = follow(&single, req, res)
	}
	return res, err
}

// preserves reports whether res is a redirect that keeps the method and the body.
func preserves(res *http.Response) bool {
	return res.StatusCode == http.StatusTemporaryRedirect || res.StatusCode == http.StatusPermanentRedirect
}

// follow repeats req at the targets of a redirect until one answers.
func follow(hc *http.Client, req *http.Request, from *http.Response) (res *http.Response, err error) {
	targets, err := targetsOf(from)
	for i, target := range targets {
		if from.Request.URL.Scheme == "https" && target.Scheme != "https" {
			return nil, fmt.Errorf("refusing to send the token to %s, which is not https", target)
		}
		if strings.HasPrefix(req.URL.Path, "/v1/") && target.Path != req.URL.Path { // an edge must not choose what the user's token does
			return nil, fmt.Errorf("refusing a redirect from %s to another path, %s", req.URL.Path, target.Path)
		}
		if res, err = try(hc, req, target, i < len(targets)-1); err == nil || req.Context().Err() != nil {
			break
		}
	}
	return res, err
}

// try repeats req at another URL. If limited is set, it gives up after answerTimeout.
func try(hc *http.Client, req *http.Request, target *url.URL, limited bool) (res *http.Response, err error) {
	ctx := req.Context()
	if limited {
		var cancel context.CancelFunc // otherwise ctx ends with the request's, because the caller still reads the body
		ctx, cancel = context.WithCancel(ctx)
		defer time.AfterFunc(answerTimeout, cancel).Stop()
	}
	next := req.Clone(ctx)
	next.URL, next.Host = target, ""
	if req.GetBody != nil {
		if next.Body, err = req.GetBody(); err != nil {
			return nil, err
		}
	}
	return hc.Do(next)
}

// targetsOf returns the location of a redirect, followed by its alternatives.
func targetsOf(res *http.Response) ([]*url.URL, error) {
	location, err := res.Location()
	if errors.Is(err, http.ErrNoLocation) {
		return nil, fmt.Errorf("redirect %d has no Location header", res.StatusCode)
	}
	if err != nil {
		return nil, err
	}
	targets := []*url.URL{location}
	for link := range strings.SplitSeq(strings.Join(res.Header.Values("Link"), ","), ",") { // proxies may join the headers
		raw, ok := strings.CutSuffix(strings.TrimSpace(link), `>; rel="alternate"`)
		if base, err := url.Parse(strings.TrimPrefix(raw, "<")); ok && err == nil && len(targets) <= alternativesMax {
			other := *location
			other.Scheme, other.Host = base.Scheme, base.Host
			targets = append(targets, &other)
		}
	}
	return targets, nil
}
