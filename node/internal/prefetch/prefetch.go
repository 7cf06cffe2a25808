// Package prefetch provides the processor's prefetch instruction, which Go does not expose. A loop over thousands of
// objects misses the cache on each one. Prefetching a few objects ahead hides that latency.
package prefetch

import (
	"reflect"
	"unsafe"
)

// Memory is a range of at most 63 cache lines that can be prefetched. The zero value is an empty range.
//
// It is one word: the address of the first line, with the number of lines in its low bits. The garbage collector does
// not see it, so it keeps nothing alive. That is safe, because prefetching any address only affects the cache.
type Memory struct{ word uintptr }

// line is the length of a cache line, in bytes.
const line = 64

func linesOf(p unsafe.Pointer, bytes uintptr) Memory {
	if p == nil || bytes == 0 {
		return Memory{}
	}
	before := uintptr(p) % line
	return Memory{uintptr(p) - before + min((before+bytes+line-1)/line, line-1)}
}

func (m Memory) bytes() uintptr { return m.word % line * line }

// Of returns the memory that p points to, without following further pointers. It returns the zero Memory if p is not a
// pointer.
func Of(p any) Memory {
	v := reflect.ValueOf(p)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return Memory{}
	}
	return linesOf(v.UnsafePointer(), v.Type().Elem().Size())
}

// Slice returns the memory that holds the elements of s.
func Slice[T any](s []T) Memory {
	return linesOf(unsafe.Pointer(unsafe.SliceData(s)), uintptr(len(s))*unsafe.Sizeof(s[0]))
}

// Fetch starts to prefetch the memory and does not wait.
func (m Memory) Fetch() {
	if m.word != 0 {
		fetch(m.word&^(line-1), m.bytes())
	}
}

// Fetch starts to prefetch what p points to and does not wait. It does nothing for nil.
func Fetch[T any](p *T) { First(p, unsafe.Sizeof(*p)) }

// First is like Fetch, but prefetches only the first bytes.
func First[T any](p *T, bytes uintptr) {
	if p != nil {
		fetch(uintptr(unsafe.Pointer(p)), bytes)
	}
}
