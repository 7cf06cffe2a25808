// Package sample has one example of each mistake in a log call.
package sample

import (
	"cmp"
	"log/slog"
	"time"
)

type server struct{ log *slog.Logger }

func newServer(log *slog.Logger) *server { return &server{log: cmp.Or(log, slog.Default())} }

func (s *server) forRoom(room string) *slog.Logger { return s.log.With("room", room) }

func run(log *slog.Logger, err error, name string, value any) {
	s := newServer(log.With("node", "a"))
	log.Info("", "node", "a", "error", err, "after", time.Second)
	log.Info("", "error", "text", slog.Duration("after", 0), "rooms", 1)
	log.Info("", "rooms", 2.5)

	log.Info("", "rooms", []string{"a"})   // is a list of string here, but a number
	log.Info("", slog.Int("after", 1))     // is a number here, but a string
	log.Info("", "after", time.Now())      // is a time here, but a string
	log.Info("", "value", value)           // no fixed JSON type
	log.Info("", "user", "a", "user", "b") // appears twice
	s.log.Info("", "node", "b")            // appears twice
	s.forRoom("a").Info("", "room", "b")   // appears twice
	s.forRoom("a").Info("", "node", "b")   // appears twice
	log.Info("", "level", "high")          // reserved
	log.Info("", "room.id", "a")           // invalid
	log.Info("", name, "a")                // constant name
	log.Info("", []any{"user", 1}...)      // direct call
	use(log.Info)                          // direct call
}

func use(func(string, ...any)) {}
