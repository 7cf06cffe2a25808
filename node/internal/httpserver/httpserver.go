// Package httpserver holds what a node's HTTP ports share: the limits of their servers, an orderly shutdown, and the plain
// JSON responses of the admin port.
package httpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// Limits of every server, so that slow clients cannot hold connections. Streaming responses set their own write deadlines.
const (
	headerTimeout = 5 * time.Second
	headerMax     = 64 << 10 // authenticating proxies add large tokens and cookies
	stopTimeout   = 3 * time.Second
	// bodyMax limits the JSON body of a request to the admin port, in bytes.
	bodyMax = 4 << 10
)

// New returns a server that closes idle connections after the given time.
func New(h http.Handler, idle time.Duration, logger *slog.Logger) *http.Server {
	return &http.Server{
		Handler: h, ReadHeaderTimeout: headerTimeout, IdleTimeout: idle, MaxHeaderBytes: headerMax, ErrorLog: log.New(errorLog{logger}, "", 0),
	}
}

// errorLog receives the messages of net/http. Any client can cause a broken connection, so only panics are logged as errors.
type errorLog struct{ logger *slog.Logger }

func (e errorLog) Write(line []byte) (int, error) {
	level := slog.LevelDebug
	if bytes.HasPrefix(line, []byte("http: panic")) {
		level = slog.LevelError
	}
	e.logger.Log(context.Background(), level, string(bytes.TrimSpace(line)))
	return len(line), nil
}

// Run calls serve, and shuts s down when ctx ends. Responses in progress get a few seconds to finish.
func Run(ctx context.Context, s *http.Server, serve func() error) error {
	failed := make(chan error, 1)
	go func() { failed <- serve() }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	grace, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	if err := s.Shutdown(grace); err != nil {
		err = s.Close() // event feeds do not finish by themselves
		if err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
	<-failed
	return nil
}

// JSON responds with a JSON body.
func JSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// Error responds with the whole text of an error, so it is only for operators.
func Error(w http.ResponseWriter, status int, err error) {
	JSON(w, status, map[string]string{"error": err.Error()})
}

// Decode reads a small JSON body into v. If that fails, it responds with 400 and returns false.
func Decode(w http.ResponseWriter, r *http.Request, v any) bool {
	err := json.NewDecoder(io.LimitReader(r.Body, bodyMax)).Decode(v)
	if err != nil {
		Error(w, http.StatusBadRequest, err)
	}
	return err == nil
}

// ErrStarting is the response to a request that arrives before the node can serve it.
var ErrStarting = errors.New("the node is starting")

// When returns a handler that calls next if started returns true, and otherwise responds with ErrStarting.
func When(started func() bool, next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !started() {
			Error(w, http.StatusServiceUnavailable, ErrStarting)
			return
		}
		next(w, r)
	}
}
