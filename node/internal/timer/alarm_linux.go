package timer

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// timerFD is a clock of the kernel (timerfd_create(2)), which the runtime waits for as it does for sockets.
type timerFD struct {
	file *os.File
	raw  syscall.RawConn
	done chan struct{} // closed when nothing rings any more

	at   unix.ItimerSpec
	call func(fd uintptr)
}

// newClock is Go's own clock where the kernel gives none: descriptors run out, or a sandbox forbids it.
func newClock(ring func()) clock {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return newRuntimeClock(ring)
	}
	file := os.NewFile(uintptr(fd), "timerfd")
	raw, err := file.SyscallConn()
	if err != nil {
		file.Close()
		return newRuntimeClock(ring)
	}
	t := &timerFD{file: file, raw: raw, done: make(chan struct{})}
	t.call = t.settime
	go t.wait(ring)
	return t
}

// wait rings whenever the clock does, until it is closed.
func (t *timerFD) wait(ring func()) {
	defer close(t.done)
	var times uint64 // since the last look
	look := func(fd uintptr) bool {
		// It never blocks, so the scheduler is not told of it (see node/media's socket).
		_, _, errno := unix.RawSyscall(unix.SYS_READ, fd, uintptr(unsafe.Pointer(&times)), unsafe.Sizeof(times))
		return errno != unix.EAGAIN
	}
	for t.raw.Read(look) == nil {
		ring()
	}
}

func (t *timerFD) set(d time.Duration) {
	t.at.Value = unix.NsecToTimespec(int64(d))
	_ = t.raw.Control(t.call) // it fails when the clock is closed
}

func (t *timerFD) settime(fd uintptr) {
	_, _, _ = unix.RawSyscall6(unix.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&t.at)), 0, 0, 0)
}

func (t *timerFD) close() {
	t.file.Close()
	<-t.done
}
