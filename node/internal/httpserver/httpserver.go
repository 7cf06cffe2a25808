// Package httpserver holds what a node's HTTP ports share: the limits of their servers, an orderly shutdown, and plain
// JSON responses.
package httpserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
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
