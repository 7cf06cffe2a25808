//go:build !linux

package etcd

import "math"

// freeSpace is not known here: a full disk is noticed when a write fails.
func freeSpace(string) (int64, error) { return math.MaxInt64, nil }

func reserve(string, int64) error { return nil }
func hold(string, int64) error    { return nil }
