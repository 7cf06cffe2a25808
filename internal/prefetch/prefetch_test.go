package prefetch

import (
	"crypto/aes"
	"crypto/cipher"
	"slices"
	"testing"
	"unsafe"
)

// What is fetched stays as it is, whatever its size and wherever it begins; what is nothing is not fetched.
func TestFetchingChangesNothing(t *testing.T) {
	var memory [512]byte
	for i := range memory {
		memory[i] = byte(i)
	}
	for from := range 128 {
		for _, bytes := range []uintptr{0, 1, 64, 65, 300} {
			First(&memory[from], bytes)
		}
	}
	Fetch(&memory)
	Fetch[int](nil)
	Memory{}.Fetch()
	for i, b := range memory {
		if b != byte(i) {
			t.Fatalf("byte %d is %d", i, b)
		}
	}
}

func TestOf(t *testing.T) {
	block, err := aes.NewCipher(make([]byte, 16))
	if err != nil {
		t.Fatal(err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	if m := Of(aead); m.bytes() < 11*16 {
		t.Errorf("the keys take %d bytes, less than the eleven of AES-128 do", m.bytes())
	}
	for _, v := range []any{nil, 1, "a", (*int)(nil), []byte{1}} {
		if m := Of(v); m != (Memory{}) {
			t.Errorf("%T: %+v", v, m)
		}
	}
	if n := testing.AllocsPerRun(100, func() { Of(aead).Fetch() }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// kept makes closures live on the heap.
var kept []func() int

func escaped(f func() int) func() int {
	kept = append(kept, f)
	return f
}

// onHeap does not move, as a stack may.
var onHeap = new([8192]byte)

func TestMemoryCoversWholeLines(t *testing.T) {
	memory := onHeap[:]
	aligned := line - uintptr(unsafe.Pointer(&memory[0]))%line
	for _, c := range []struct{ from, bytes, lines uintptr }{{0, 1, 1}, {0, 64, 1}, {0, 65, 2}, {63, 2, 2}, {10, 300, 5}, {0, 8000, 63}} {
		m := Part(&memory[aligned+c.from], c.bytes)
		if want := uintptr(unsafe.Pointer(&memory[aligned])) + c.lines; m.word != want {
			t.Errorf("%d bytes from %d are %#x, want %#x", c.bytes, c.from, m.word, want)
		}
	}
}

func TestSlicesAndClosures(t *testing.T) {
	numbers := make([]uint32, 3, 8)
	if got, want := Slice(numbers), Part(&numbers[0], 12); got != want {
		t.Errorf("a slice is %+v, want %+v", got, want)
	}
	var closures []Memory
	for i := range line { // more than fit into one line
		closures = append(closures, Closure(escaped(func() int { return i })))
	}
	if len(slices.Compact(closures)) == 1 {
		t.Errorf("all closures of one function share the memory %+v", closures[0])
	}
	for i, m := range []Memory{Slice([]byte(nil)), Closure((func())(nil)), Closure(7)} {
		if m != (Memory{}) {
			t.Errorf("case %d is %+v, want no memory", i, m)
		}
	}
}
