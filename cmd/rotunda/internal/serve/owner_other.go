//go:build !unix

package serve

// adopt does nothing, because nodes run as a service only on Linux.
func adopt(string, bool, ...string) error { return nil }
