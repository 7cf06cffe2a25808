package quota

import (
	"runtime"
	"testing"
	"testing/fstest"
)

func TestRead(t *testing.T) {
	const machine = 8 << 30
	for name, c := range map[string]struct {
		files map[string]string
		want  Quota
	}{
		"no limits": {map[string]string{
			"proc/self/cgroup": "0::/a\n", "sys/fs/cgroup/a/cpu.max": "max 100000\n", "sys/fs/cgroup/a/memory.max": "max\n",
		}, Quota{Memory: machine}},
		"a container": {map[string]string{
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": "50000 100000\n", "sys/fs/cgroup/memory.max": "536870912\n",
		}, Quota{Cores: .5, Memory: 512 << 20}},
		"an ancestor is stricter": {map[string]string{
			"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/cpu.max": "150000 100000\n", "sys/fs/cgroup/a/b/cpu.max": "400000 100000\n",
		}, Quota{Cores: 1.5, Memory: machine}},
		"version 1 in a container": {map[string]string{
			"proc/self/cgroup": "4:memory:/docker/x\n2:cpu,cpuacct:/docker/x\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "1073741824\n",
			"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "200000\n", "sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000\n",
		}, Quota{Cores: 2, Memory: 1 << 30}},
		"version 1 without limits": {map[string]string{
			"proc/self/cgroup": "4:memory:/\n1:cpu:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n", "sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, Quota{Memory: machine}},
		"socket buffers": {map[string]string{
			"proc/sys/net/core/rmem_max": "4194304\n", "proc/sys/net/core/wmem_max": "212992\n",
		}, Quota{Memory: machine, SocketBuffer: 212992}},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:        8388608 kB\nMemFree: 1 kB\n")}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := Read(root); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("0::/a/../..\n", "50000 100000")
	f.Fuzz(func(t *testing.T, groups, limit string) {
		file := &fstest.MapFile{Data: []byte(limit)}
		q := Read(fstest.MapFS{"proc/self/cgroup": {Data: []byte(groups)}, "sys/fs/cgroup/cpu.max": file, "sys/fs/cgroup/memory.max": file})
		if !(q.Cores >= 0) || q.Memory < 0 {
			t.Errorf("got %+v", q)
		}
	})
}

func TestMemoryUsedCountsLiveData(t *testing.T) {
	runtime.GC()
	before, data := MemoryUsed(), make([]byte, 64<<20)
	runtime.GC()
	if grown := MemoryUsed() - before; grown < 60<<20 || grown > 72<<20 {
		t.Errorf("64 MiB count as %d MiB", grown>>20)
	}
	runtime.KeepAlive(data)
}
