package hugepage

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestOnlyDenseBlocksAreChosen(t *testing.T) {
	memory, err := unix.Mmap(-1, 0, 5*blockSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANONYMOUS)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Munmap(memory)                      //nolint:errcheck // the test is over
	_ = unix.Madvise(memory, unix.MADV_NOHUGEPAGE) // fails only if the kernel has no huge pages
	base := uintptr(unsafe.Pointer(&memory[0]))
	first := (base + blockSize - 1) &^ (blockSize - 1)
	for block, pages := range []int{blockPages, blockPages*7/8 - 1, blockPages * 7 / 8, blockPages} {
		for page := range pages {
			memory[int(first-base)+block*blockSize+page*pageSize] = 1
		}
	}
	got, err := denseBlocks(map[uintptr]bool{first + 3*blockSize: true})
	if err != nil {
		t.Fatal(err)
	}
	got = slices.DeleteFunc(got, func(block uintptr) bool { return block < first || block >= first+4*blockSize })
	if want := []uintptr{first, first + 2*blockSize}; !slices.Equal(got, want) {
		t.Errorf("dense blocks are %x, want %x", got, want)
	}
}

func TestFilesAndReservationsAreLeftAlone(t *testing.T) {
	for line, want := range map[string]uintptr{
		"c0000000-c0400000 rw-p 00000000 00:00 0 \n":                   0x400000,
		"c0000000-c0400000 rw-p 00000000 00:00 0     [anon: Go: heap]": 0x400000,
		"c0000000-c0400000 ---p 00000000 00:00 0 \n":                   0,
		"c0000000-c0400000 rw-p 00001000 fe:01 1234  /usr/bin/rotunda": 0,
		"c0000000-c0400000 rw-s 00000000 00:00 0 \n":                   0,
		"": 0,
	} {
		if start, end := anonymousRange(line); end-start != want {
			t.Errorf("%q: %#x bytes, want %#x", line, end-start, want)
		}
	}
}

func TestCollapseWaitsWhileTheProcessGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const growsFor = 3 * time.Second
		began := time.Now()
		faults := func() int64 { return int64(min(time.Since(began), growsFor) / (100 * time.Microsecond)) }
		if ok, took := awaitSteady(t.Context(), faults), time.Since(began); !ok || took < growsFor || took > growsFor+time.Second {
			t.Errorf("awaitSteady returned %v after %v, want true within a second after %v", ok, took, growsFor)
		}
		steady := time.Now()
		if awaitSteady(t.Context(), faults); time.Since(steady) != blockPause {
			t.Errorf("a steady process waited for %v, want %v", time.Since(steady), blockPause)
		}
	})
}
