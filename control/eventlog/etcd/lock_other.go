//go:build !unix || solaris || illumos || aix

package etcd

// lock does nothing on platforms without flock. There, etcd blocks while another process uses the directory.
func lock(string) (unlock func(), err error) { return func() {}, nil }
