//go:build !(linux || darwin || freebsd)

package disk

// Space implements Disks. The space is unknown on this system.
func (System) Space(string) (free, total int64) { return 0, 0 }

func otherDevice(_, _ string) bool { return false }
