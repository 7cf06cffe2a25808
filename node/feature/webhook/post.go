package webhook

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"time"

	"rotunda/control/delivery"
	"rotunda/node/feature/webhook/announce"
	"rotunda/node/feature/webhook/queue"
)

// drainMax is the number of response body bytes drained so that the connection can be reused.
const drainMax = 16 << 10

// message is one request. An announcement has extra headers instead of an ID.
type message struct {
	id     string
	header map[string]string
	body   []byte
}

// post makes one attempt to deliver a message. It returns an error only if there was no response. The error
// contains the URL, so show it only through explain. net/http sends the URL's user name and password as basic
// authentication.
func (t *target) post(ctx context.Context, now time.Time, m message) (queue.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, t.URL, bytes.NewReader(m.body))
	if err != nil {
		return queue.Response{}, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "rotunda-webhooks/1")
	maps.Copy(r.Header, t.Headers)
	for name, value := range m.header {
		r.Header.Set(name, value)
	}
	if !t.announces() {
		sign(r.Header, t.secrets, m.id, now, m.body)
	}
	resp, err := t.client.Do(r)
	if err != nil {
		return queue.Response{}, err
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, drainMax)) // only the status and headers matter
	retryAfter := delivery.RetryAfter(resp.Header.Get("Retry-After"), now)
	if t.announces() {
		retryAfter = max(retryAfter, announce.Pause(resp.Header.Get, now))
	}
	return queue.Response{Status: resp.StatusCode, RetryAfter: retryAfter}, nil
}
