// Package hugepage asks Linux to back the densely used parts of the process's memory with huge pages.
//
// Each packet touches the state of another room or listener, so a busy node spends much of its time on page table walks,
// especially in a virtual machine. The package acts only if transparent huge pages are set to "madvise". With "always" the
// kernel does the same by itself, and with "never" the operator has declined.
//
// It uses MADV_COLLAPSE rather than MADV_HUGEPAGE, so that a page fault on the media path never waits for memory compaction.
// A collapsed block grows by at most an eighth.
package hugepage
