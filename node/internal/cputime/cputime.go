// Package cputime says how much processor time this process has used, on every system that the command runs on.
//
// The invariant: CPU never goes back. It may be called concurrently.
package cputime
