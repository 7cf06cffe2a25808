// Package prefetch asks the processor for memory before it is needed, which Go has no word for. Whoever goes round thousands of objects
// finds none of them in a cache; asked for some objects ahead, they are there when their turn comes, and nobody has waited.
package prefetch

import (
	"reflect"
	"unsafe"
)

// Memory is a piece of memory that can be asked for. The zero value is none.
type Memory struct {
	at   unsafe.Pointer
	size uintptr
}

// Of is the memory of what p points to, and of nothing that it refers to. It is none of what is no pointer.
func Of(p any) Memory {
	v := reflect.ValueOf(p)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return Memory{}
	}
	return Memory{v.UnsafePointer(), v.Type().Elem().Size()}
}

// Part is the first bytes of what p points to.
func Part[T any](p *T, bytes uintptr) Memory { return Memory{unsafe.Pointer(p), bytes} }

// Slice is the memory of the elements of s.
func Slice[T any](s []T) Memory {
	return Memory{unsafe.Pointer(unsafe.SliceData(s)), uintptr(len(s)) * unsafe.Sizeof(s[0])}
}

// Closure is the memory that a call of the function f reads first: the address of its code, and the first variables that it has captured.
func Closure[F any](f F) Memory {
	if reflect.TypeFor[F]().Kind() != reflect.Func {
		return Memory{}
	}
	if at := *(*unsafe.Pointer)(unsafe.Pointer(&f)); at != nil {
		return Memory{at, 1}
	}
	return Memory{}
}

// Fetch has the processor fetch it and does not wait.
func (m Memory) Fetch() {
	if m.size > 0 {
		fetch(m.at, m.size)
	}
}

// Fetch has the processor fetch what p points to and does not wait. It does nothing for nil.
func Fetch[T any](p *T) { First(p, unsafe.Sizeof(*p)) }

// First does so with the first bytes of what p points to.
func First[T any](p *T, bytes uintptr) {
	if p != nil {
		fetch(unsafe.Pointer(p), bytes)
	}
}
