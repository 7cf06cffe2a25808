//go:build !linux

package etcd

import "math"

// freeSpace is not implemented on this platform. A full disk is detected when a write fails.
func freeSpace(string) (int64, error) { return math.MaxInt64, nil }

func reserve(string, int64) error { return nil }
