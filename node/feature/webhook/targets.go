package webhook

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"rotunda/internal/textfile"
	"rotunda/node/config"
)

// openTargets reads the configured webhook endpoints and their files, and returns the problems of each.
func openTargets(hooks []config.Webhook) (targets []Target, problems config.Problems) {
	for i, w := range hooks {
		fail := func(key string, err error) {
			if err != nil {
				problems = append(problems, config.Problem{Key: fmt.Sprintf("webhooks[%d].%s", i, key), Text: err.Error()})
			}
		}
		t := openTarget(w, fail)
		if j := slices.IndexFunc(targets, func(o Target) bool { return o.ID() == t.ID() }); j >= 0 {
			fail("url", fmt.Errorf("the same endpoint as webhooks[%d]", j))
		}
		targets = append(targets, t)
	}
	return targets, problems
}

// openTarget reads one endpoint. It calls fail with the result of checking each key.
func openTarget(w config.Webhook, fail func(key string, err error)) Target {
	t := Target{URL: w.URL, Events: w.Events, Networks: w.Prefixes(), Direct: strings.EqualFold(w.Proxy, "direct")}
	if w.Format != "" {
		t.Announce = openAnnouncements(w, fail)
		t.URL = cmp.Or(t.Announce.URL, w.URL)
	} else {
		fail("url", CheckURL(w.URL, t.Networks))
		fail("events", CheckEvents(w.Events))
		for j, name := range w.SecretFiles {
			secret, err := readSecret(name)
			fail(fmt.Sprintf("secret_files[%d]", j), err)
			t.Secrets = append(t.Secrets, secret)
		}
	}
	var err error
	if w.HeadersFile != "" {
		t.Headers, err = readHeaders(w.HeadersFile, w.URL)
		fail("headers_file", err)
	}
	if w.CA != "" {
		t.Roots, err = textfile.CertPool(w.CA)
		fail("ca", err)
	}
	if w.Proxy != "" && !t.Direct {
		t.Proxy, err = ParseProxy(w.Proxy)
		fail("proxy", err)
	}
	return t
}

// readHeaders reads the extra headers of the endpoint with the given URL.
func readHeaders(name, address string) (http.Header, error) {
	text, err := textfile.Read(name)
	if err != nil {
		return nil, err
	}
	headers, err := ParseHeaders(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if u, err := url.Parse(address); err == nil && u.User != nil && headers.Get("Authorization") != "" {
		return nil, fmt.Errorf("%s sets Authorization, and the URL has a user name: remove one of them", name)
	}
	return headers, nil
}

func readSecret(name string) (Secret, error) {
	b, err := textfile.Read(name)
	if err != nil {
		return Secret{}, err
	}
	secret, err := ParseSecret(string(b))
	if err != nil {
		return secret, fmt.Errorf("%s: %w (generate one with: rotunda keygen webhook)", name, err)
	}
	return secret, nil
}
