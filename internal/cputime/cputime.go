// Package cputime reports the CPU time that this process has used, on every supported platform.
//
// The result of CPU never decreases. CPU is safe for concurrent use.
package cputime
