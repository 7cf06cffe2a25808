package hls

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda/internal/dependency"
	"rotunda/internal/hlswire"
	"rotunda/internal/network"
	"rotunda/internal/wait"
	"rotunda/node/config"
	"rotunda/node/env"
)

const (
	// checkClients is the number of concurrent requests that a CDN must collapse.
	checkClients = 8
	// expiredAfter is when no cache may serve a changing object any more. Caches count whole seconds, and may be stale for one.
	expiredAfter = hlswire.ChangingLife + 2*time.Second
	// monitorEvery is how often a node checks that the CDN reaches an origin.
	monitorEvery = 30 * time.Second
)

var cdnKeys = dependency.Keys{Address: "http.cdn_url"}

// setting is a wrong setting of a CDN. Its problem may have a verb for the kinds of objects that it affects.
type setting struct{ problem, remedy string }

var (
	uncached    = setting{"does not cache %s", "make it cache everything below /cdn/, as Cache-Control says"}
	uncollapsed = setting{"sends concurrent requests for %s to the origin", "turn on request collapsing, which nginx calls proxy_cache_lock"}
	queryInKey  = setting{"bypasses its cache for a query string", "remove the query string from the cache key"}
	cookieInKey = setting{"bypasses its cache for a cookie", "make it ignore cookies"}
	minimumTTL  = setting{"serves %s after they have expired", "remove its minimum TTL, also for errors and redirects"}
	browserTTL  = setting{"changes the browser TTL of %s", "make it pass Cache-Control on unchanged"}
	staleServed = setting{"serves expired files that the origin has removed", "do not let it serve stale content after an error"}
	replaced    = setting{"replaces the origin's %s", "turn off custom error pages, and do not let it follow redirects"}
	impatient   = setting{"does not wait for the next segment", "set its response timeout to 4 s"}
)

// finding is a wrong setting, and the kind of object that has shown it.
type finding struct {
	setting
	objects string
}

func probes(cfg config.Config, e env.Env) []dependency.Probe {
	if cfg.HTTP.CDNURL == "" {
		return nil
	}
	return []dependency.Probe{{Kind: dependency.CDN, Name: cfg.HTTP.CDNURL, Try: func(ctx context.Context) (string, error) {
		transport := network.Transport(e.Network)
		defer transport.CloseIdleConnections()
		client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
		return "caches segments and playlists, collapses concurrent requests, and lets them expire", checker{client, cfg.HTTP.CDNURL}.checkAll(ctx)
	}}}
}

// checker requests the objects of serveCheck through a CDN.
type checker struct {
	client *http.Client
	cdn    string
}

// checkAll runs all checks concurrently, and returns one fault that names every wrong setting.
func (c checker) checkAll(ctx context.Context) error {
	var group errgroup.Group
	var results []*[]finding
	start := func(check func() ([]finding, error)) {
		found := new([]finding)
		results = append(results, found)
		group.Go(func() (err error) { *found, err = check(); return err })
	}
	for _, extension := range []string{".mp4", ".m3u8", ".json"} { // some CDNs decide by the extension
		start(func() ([]finding, error) { return c.checkCaching(ctx, extension) })
		start(func() ([]finding, error) { return c.checkExpiry(ctx, briefCheck, extension, extension+" files") })
	}
	start(func() ([]finding, error) { return c.checkExpiry(ctx, missingCheck, ".mp4", "404 responses") })
	start(func() ([]finding, error) { return c.checkExpiry(ctx, redirectCheck, ".mp4", "redirects") })
	start(func() ([]finding, error) { return c.checkRemoval(ctx) })
	start(func() ([]finding, error) { return c.checkTimeout(ctx) })
	if err := group.Wait(); err != nil {
		return err
	}
	var all []finding
	for _, found := range results {
		all = append(all, *found...)
	}
	return faultOf(all)
}

// faultOf names each setting once. It returns nil if there are no findings.
func faultOf(all []finding) error {
	var settings []setting
	objects := map[setting][]string{}
	for _, f := range all {
		if objects[f.setting] == nil {
			settings = append(settings, f.setting)
		}
		objects[f.setting] = append(objects[f.setting], f.objects)
	}
	if settings == nil {
		return nil
	}
	var problems, remedies []string
	for _, s := range settings {
		problems, remedies = append(problems, strings.Replace(s.problem, "%s", strings.Join(objects[s], ", "), 1)), append(remedies, s.remedy)
	}
	return &dependency.Fault{Cause: dependency.Configuration, Remedy: strings.Join(remedies, "; "), Err: errors.New("the CDN " + strings.Join(problems, "; it "))}
}

// checkCaching checks that all requests for a new object cause one request to the origin.
func (c checker) checkCaching(ctx context.Context, extension string) (found []finding, err error) {
	url, objects := c.newURL(plainCheck, extension), extension+" files"
	first := make([]cdnReply, checkClients)
	var clients errgroup.Group
	for i := range first {
		clients.Go(func() (err error) { first[i], err = c.get(ctx, url, ""); return err })
	}
	if err := clients.Wait(); err != nil {
		return nil, err
	}
	cached, err := c.get(ctx, url, "")
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains(first, cached):
		return []finding{{uncached, objects}}, nil
	case slices.ContainsFunc(first, func(r cdnReply) bool { return r != cached }):
		found = append(found, finding{uncollapsed, objects})
	}
	for _, v := range []struct {
		query, cookie string
		setting
	}{{"?check=1", "", queryInKey}, {"", "check=1", cookieInKey}} {
		r, err := c.get(ctx, url+v.query, v.cookie)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(first, r) {
			found = append(found, finding{v.setting, objects})
		}
	}
	return found, nil
}

// checkExpiry checks that neither the CDN nor a browser keeps a changing object for too long.
func (c checker) checkExpiry(ctx context.Context, kind, extension, objects string) (found []finding, err error) {
	url := c.newURL(kind, extension)
	first, err := c.fetch(ctx, url, "")
	switch {
	case err != nil || first.ignores(kind):
		return nil, err
	case !strings.Contains(first.body+first.location, kind):
		return []finding{{replaced, objects}}, nil
	case first.browserTTL > hlswire.ChangingLife:
		found = append(found, finding{browserTTL, objects})
	}
	wait.Sleep(ctx, expiredAfter)
	later, err := c.fetch(ctx, url, "")
	if later == first {
		found = append(found, finding{minimumTTL, objects})
	}
	return found, err
}

// checkRemoval checks that an expired object is no longer served once the origin refuses it, as after a lock.
func (c checker) checkRemoval(ctx context.Context) ([]finding, error) {
	url := c.newURL(fmt.Sprint(untilCheck, time.Now().Add(expiredAfter-time.Second).UnixMilli()), ".mp4")
	first, err := c.fetch(ctx, url, "")
	if err != nil || first.status != http.StatusOK || first.ignores(untilCheck) { // the origin's clock may be ahead
		return nil, err
	}
	wait.Sleep(ctx, expiredAfter)
	later, err := c.fetch(ctx, url, "")
	if later == first {
		return []finding{{setting: staleServed}}, nil
	}
	return nil, err
}

// checkTimeout checks that the CDN waits for as long as an origin may hold the request for a segment.
func (c checker) checkTimeout(ctx context.Context) ([]finding, error) {
	r, err := c.fetch(ctx, c.newURL(slowCheck, ".mp4"), "")
	if err == nil && r.status != http.StatusOK {
		return []finding{{setting: impatient}}, nil
	}
	return nil, err
}

// cdnReply is a response from the CDN. Two are equal only if they come from the same response of an origin, or if neither comes from one.
type cdnReply struct {
	status         int
	body, location string
	anyOrigin      bool // pages of any origin may read it
	browserTTL     time.Duration
}

// ignores reports whether the response comes from an origin that does not know a kind of check, such as a node of 0.9.0.
func (r cdnReply) ignores(kind string) bool {
	return r.status == http.StatusOK && strings.HasPrefix(r.body, checkBody) && !strings.Contains(r.body, kind) && !strings.Contains(r.body, plainCheck)
}

// get is like fetch for an object that must exist.
func (c checker) get(ctx context.Context, url, cookie string) (cdnReply, error) {
	r, err := c.fetch(ctx, url, cookie)
	fault := &dependency.Fault{Cause: dependency.Configuration, Key: cdnKeys.Address}
	switch {
	case err != nil:
		return r, err
	case r.status != http.StatusOK || !strings.HasPrefix(r.body, checkBody):
		fault.Err = fmt.Errorf("the response with status %d is not a node's", r.status)
		fault.Remedy = "check http.cdn_url, that the CDN forwards /cdn/ to the core nodes, and that they are running"
	case !r.anyOrigin:
		fault.Err, fault.Remedy = errors.New("the CDN changes the header Access-Control-Allow-Origin"), "make it pass that header on unchanged"
	default:
		return r, nil
	}
	return r, fault
}

func (c checker) fetch(ctx context.Context, url, cookie string) (cdnReply, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return cdnReply{}, err
	}
	if cookie != "" {
		request.Header.Set("Cookie", cookie)
	}
	response, err := c.client.Do(request)
	if err != nil {
		return cdnReply{}, cdnKeys.Fault(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, 256))
	if err != nil {
		return cdnReply{}, cdnKeys.Fault(err)
	}
	h := response.Header
	return cdnReply{
		status: response.StatusCode, body: string(body), location: h.Get("Location"),
		anyOrigin: slices.Equal(h.Values("Access-Control-Allow-Origin"), []string{"*"}), browserTTL: browserTTLOf(h),
	}, nil
}

var maxAge = regexp.MustCompile(`\bmax-age="?(\d{1,9})`)

// browserTTLOf returns for how long a browser may use a response. Without a limit in Cache-Control, the browser decides.
func browserTTLOf(h http.Header) (longest time.Duration) {
	directives := strings.ToLower(strings.Join(h.Values("Cache-Control"), ","))
	if strings.Contains(directives, "no-cache") || strings.Contains(directives, "no-store") {
		return 0
	}
	ages := maxAge.FindAllStringSubmatch(directives, -1)
	if ages == nil {
		return hlswire.ImmutableLife
	}
	for _, age := range ages {
		seconds, _ := strconv.Atoi(age[1]) // the pattern allows only digits
		longest = max(longest, time.Duration(seconds)*time.Second)
	}
	return longest
}

// monitorCDN records whether the CDN reaches an origin, until ctx ends.
func (sv *service) monitorCDN(ctx context.Context) error {
	transport := network.Transport(sv.host.Env.Network)
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: monitorEvery / 2}
	period := func() time.Duration {
		if sv.cdnFails() {
			return monitorEvery / 6 // the node serves new players itself meanwhile
		}
		return monitorEvery
	}
	for monitored := ""; wait.Tick(ctx, period()); {
		if cdn := sv.config.Load().HTTP.CDNURL; cdn != monitored {
			sv.host.Dependencies.Forget(dependency.CDN, monitored)
			monitored = cdn
		}
		if monitored != "" && sv.host.Node.Started() {
			c := checker{client, monitored}
			_, err := c.get(ctx, c.newURL(plainCheck, ".mp4"), "")
			sv.host.Dependencies.Record(dependency.CDN, monitored, err)
		}
	}
	return nil
}

// cdnFails reports whether the last check of the CDN has failed.
func (sv *service) cdnFails() bool {
	return sv.host.Dependencies.Status(dependency.CDN, sv.config.Load().HTTP.CDNURL).Failing()
}
