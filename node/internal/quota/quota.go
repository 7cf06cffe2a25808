// Package quota reads the limits that Linux sets for this process: those of its cgroups, the machine's memory, and the socket buffers.
// Its functions may be called concurrently.
package quota

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
)

// Quota holds the limits of a process. A field is 0 if it is unknown or unlimited.
type Quota struct {
	Cores        float64
	Memory       int64 // bytes
	SocketBuffer int64 // the largest that the kernel grants in both directions, in bytes
}

// System returns the quota of this process. It includes the limits of the Go runtime, GOMAXPROCS and GOMEMLIMIT.
func System() Quota {
	q := Read(os.DirFS("/"))
	q.Cores = lower(q.Cores, float64(min(runtime.NumCPU(), runtime.GOMAXPROCS(0))))
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		q.Memory = lower(q.Memory, limit)
	}
	return q
}

// LimitHeap makes the garbage collector keep the process within its memory, unless GOMEMLIMIT is set. Otherwise the heap could grow to
// twice its live size, and the kernel would kill a node that uses only half of its quota.
func LimitHeap() {
	if memory := Read(os.DirFS("/")).Memory; memory > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memory / 10 * 9)
	}
}

// Read returns the quota that the files under /proc and /sys state. root is the root directory.
func Read(root fs.FS) Quota {
	number := func(file string, field int) int64 {
		b, _ := fs.ReadFile(root, file) // a missing file sets no limit, and neither do "max" and -1
		if fields := strings.Fields(string(b)); field < len(fields) {
			if n, err := strconv.ParseInt(fields[field], 10, 64); err == nil && n > 0 && n < 1<<53 {
				return n
			}
		}
		return 0
	}
	q := Quota{
		Memory:       number("proc/meminfo", 1) << 10, // MemTotal
		SocketBuffer: lower(number("proc/sys/net/core/rmem_max", 0), number("proc/sys/net/core/wmem_max", 0)),
	}
	for _, dir := range cgroups(root) {
		q.Memory = lower(q.Memory, lower(number(dir+"/memory.max", 0), number(dir+"/memory.limit_in_bytes", 0)))
		if period := max(number(dir+"/cpu.max", 1), number(dir+"/cpu.cfs_period_us", 0)); period > 0 {
			q.Cores = lower(q.Cores, float64(max(number(dir+"/cpu.max", 0), number(dir+"/cpu.cfs_quota_us", 0)))/float64(period))
		}
	}
	return q
}

// cgroups returns the directories of the process's cgroups and of their ancestors, for versions 1 and 2. A container often sees its own
// cgroup as the root.
func cgroups(root fs.FS) (dirs []string) {
	b, _ := fs.ReadFile(root, "proc/self/cgroup") // absent on other systems
	for line := range strings.Lines(string(b)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 {
			continue
		}
		for group := path.Clean("/" + fields[2]); ; group = path.Dir(group) {
			if dirs = append(dirs, path.Join("sys/fs/cgroup", fields[1], group)); group == "/" {
				break
			}
		}
	}
	return dirs
}

// lower returns the lower of two limits, where 0 means none.
func lower[T int64 | float64](a, b T) T {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// MemoryUsed returns the bytes that the process would still need after a garbage collection.
func MemoryUsed() int64 {
	var samples []metrics.Sample
	for _, class := range []string{"total", "heap/released", "heap/free", "heap/objects"} {
		samples = append(samples, metrics.Sample{Name: "/memory/classes/" + class + ":bytes"})
	}
	samples = append(samples, metrics.Sample{Name: "/gc/heap/live:bytes"})
	metrics.Read(samples)
	at := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	return at(0) - at(1) - at(2) - at(3) + at(4)
}
