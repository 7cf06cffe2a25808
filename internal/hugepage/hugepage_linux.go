package hugepage

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"rotunda/internal/wait"
)

const (
	pageSize   = 4 << 10
	blockSize  = 2 << 20
	blockPages = blockSize / pageSize

	scanEvery = 5 * time.Second
	// blockPause separates two calls to the kernel. Copying a block blocks its users.
	blockPause = 10 * time.Millisecond
	// restFactor is the ratio of the pause after a copy to its duration. A copy can take milliseconds in a virtual machine, and
	// a busy node has only a few percent of a core to spare.
	restFactor = 50
	// faultsMax is the number of page faults during one blockPause above which the process counts as growing. A collapse delays
	// all page faults, so it waits for growthPause then.
	faultsMax   = 10
	growthPause = 500 * time.Millisecond
	// retryScans is the number of scans after which a block is collapsed again. The runtime may have split it to return memory.
	retryScans = 60
)

// Run collapses dense blocks into huge pages until ctx ends. It returns at once if the system's settings do not call for that.
func Run(ctx context.Context) {
	mode, err := os.ReadFile("/sys/kernel/mm/transparent_hugepage/enabled")
	if err != nil || !bytes.Contains(mode, []byte("[madvise]")) || os.Getpagesize() != pageSize {
		return
	}
	tried := map[uintptr]bool{}
	var faults int64 // at the last scan
	for scan := 1; wait.Tick(ctx, scanEvery); scan++ {
		if scan%retryScans == 0 {
			clear(tried)
		} else if pageFaults()-faults < blockPages {
			continue // a scan is a large part of an idle node's work, and memory has hardly grown
		}
		faults = pageFaults()
		blocks, err := denseBlocks(tried)
		if err != nil {
			return
		}
		for _, block := range blocks {
			if !awaitSteady(ctx, pageFaults) {
				return
			}
			tried[block] = true
			began := time.Now()
			_, _, _ = unix.Syscall(unix.SYS_MADVISE, block, blockSize, unix.MADV_COLLAPSE) // after a failure, the block keeps its small pages
			wait.Sleep(ctx, min(restFactor*time.Since(began), growthPause))
		}
	}
}

// awaitSteady waits for at least blockPause, and until the process no longer grows. It returns false if ctx ends first.
func awaitSteady(ctx context.Context, faults func() int64) bool {
	for before := faults(); wait.Sleep(ctx, blockPause); before = faults() {
		if faults()-before <= faultsMax {
			return true
		}
		wait.Sleep(ctx, growthPause)
	}
	return false
}

// pageFaults returns the number of minor page faults that the process has had.
func pageFaults() int64 {
	var usage unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return int64(usage.Minflt)
}

// denseBlocks returns the addresses of the aligned blocks of anonymous memory that are at least 7/8 resident, except those in skip.
func denseBlocks(skip map[uintptr]bool) (blocks []uintptr, err error) {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil, err
	}
	pagemap, err := os.Open("/proc/self/pagemap")
	if err != nil {
		return nil, err
	}
	defer pagemap.Close()
	var entries [blockPages * 8]byte
	for line := range strings.Lines(string(maps)) {
		start, end := anonymousRange(line)
		for block := (start + blockSize - 1) &^ (blockSize - 1); block+blockSize <= end; block += blockSize {
			if skip[block] {
				continue
			}
			if _, err := pagemap.ReadAt(entries[:], int64(block/pageSize*8)); err != nil {
				return nil, err
			}
			resident := 0
			for page := range blockPages {
				resident += int(binary.NativeEndian.Uint64(entries[page*8:]) >> 63) // see proc_pid_pagemap(5)
			}
			if resident >= blockPages*7/8 {
				blocks = append(blocks, block)
			}
		}
	}
	return blocks, nil
}

// anonymousRange returns the addresses in a line of /proc/self/maps if it describes private, writable memory without a file.
// Otherwise it returns an empty range.
func anonymousRange(line string) (start, end uintptr) {
	var permissions, device string
	var offset, inode uint64
	if _, err := fmt.Sscanf(line, "%x-%x %s %x %s %d", &start, &end, &permissions, &offset, &device, &inode); err != nil || permissions != "rw-p" || inode != 0 {
		return 0, 0
	}
	return start, end
}
