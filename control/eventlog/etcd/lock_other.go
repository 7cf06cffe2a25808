//go:build !unix || solaris || illumos || aix

package etcd

// lock does nothing where there is no flock: etcd waits there for whoever else uses the folder.
func lock(string) (unlock func(), err error) { return func() {}, nil }
