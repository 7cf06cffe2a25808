package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// errorMax limits the body of an error response that the client reads, in bytes.
const errorMax = 64 << 10

// Client is a node's admin address. Pass it to the methods of a Route.
type Client struct {
	Base string // the URL, without a trailing slash
	HTTP *http.Client
	// Timeout limits Route.Call and Route.Raw unless it is zero. Only its context limits Route.Open.
	Timeout time.Duration
}

// At returns the route with values for the wildcards of its path, in order.
func (route Route[In, Out]) At(values ...string) Route[In, Out] {
	route.values = values
	return route
}

// Call sends a request and decodes the response. An error response is returned as an *Error.
func (route Route[In, Out]) Call(ctx context.Context, c Client, in In) (out Out, err error) {
	body, err := route.Raw(ctx, c, in)
	if err != nil {
		return out, err
	}
	return route.Decode(c, body)
}

// Decode decodes a body that Raw has returned.
func (route Route[In, Out]) Decode(c Client, body []byte) (out Out, err error) {
	if _, ignored := any(out).(None); !ignored && json.Unmarshal(body, &out) != nil {
		err = fmt.Errorf("%s%s did not return JSON, so it may not be a Rotunda node", c.Base, route.Path())
	}
	return out, err
}

// Raw is like Call, but returns the body as it is, with the fields that only a newer node knows.
func (route Route[In, Out]) Raw(ctx context.Context, c Client, in In) ([]byte, error) {
	if c.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.Timeout)
		defer cancel()
	}
	res, err := route.Open(ctx, c, in)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Base, err)
	}
	return body, nil
}

// Open is like Call, but returns the response. The caller must close its body.
func (route Route[In, Out]) Open(ctx context.Context, c Client, in In) (*http.Response, error) {
	req, err := route.request(ctx, c.Base, in)
	if err != nil {
		return nil, err
	}
	res, err := c.HTTP.Do(req)
	if failed, ok := errors.AsType[*url.Error](err); ok && errors.Is(err, ErrKeyFile) {
		err = failed.Err
	} else if ok {
		err = fmt.Errorf("no node answers at %s: %w", c.Base, failed.Err) // the url.Error would repeat the address
	}
	if err != nil {
		return nil, err
	}
	if res.StatusCode < http.StatusMultipleChoices {
		return res, nil
	}
	defer res.Body.Close()
	refusal := &Error{Status: res.StatusCode}
	refusal.Body, _ = io.ReadAll(io.LimitReader(res.Body, errorMax)) // the status is useful without it
	_ = json.Unmarshal(refusal.Body, refusal)                        // if it is not JSON, there is no text
	return nil, refusal
}

func (route Route[In, Out]) request(ctx context.Context, base string, in In) (*http.Request, error) {
	p := parts{values: route.values, body: in}
	if hasParameters[In]() {
		p = splitParameters(in)
	}
	path, err := route.path(p.values)
	if err != nil {
		return nil, err
	}
	if len(p.query) > 0 {
		path += "?" + p.query.Encode()
	}
	var body io.Reader
	switch value := p.body.(type) {
	case nil, None:
	case io.Reader:
		body = value
	default:
		data, err := json.Marshal(value)
		if err != nil {
			return nil, err
		}
		body = bytes.NewReader(data)
	}
	req, err := http.NewRequestWithContext(ctx, route.Method(), base+path, body)
	if err == nil && body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	return req, err
}

// path returns the route's path with values for its wildcards.
func (route Route[In, Out]) path(values []string) (string, error) {
	segments := strings.Split(route.Path(), "/")
	if want := strings.Count(route.Path(), "{"); len(values) != want {
		return "", fmt.Errorf("%s needs %d path values, but has %d", route.Pattern, want, len(values))
	}
	for i, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segments[i], values = url.PathEscape(values[0]), values[1:]
		}
	}
	return strings.Join(segments, "/"), nil
}
