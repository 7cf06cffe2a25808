//go:build !linux

package bench

import (
	"context"
	"time"
)

type rawConfig struct {
	listeners, speakers, size, likePID int
	every, atMost                      time.Duration
}

func rawLimit(context.Context, rawConfig) (float64, error)   { return 0, errSystem }
func relayLimit(context.Context, rawConfig) (float64, error) { return 0, errSystem }
