package prefetch

import (
	"crypto/aes"
	"crypto/cipher"
	"testing"
	"unsafe"
)

// Prefetching leaves memory unchanged at any size and alignment, and accepts nil.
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

// onHeap does not move, as a stack may.
var onHeap = new([8192]byte)

func TestMemoryCoversWholeLines(t *testing.T) {
	memory := onHeap[:]
	aligned := line - uintptr(unsafe.Pointer(&memory[0]))%line
	for _, c := range []struct{ from, bytes, lines uintptr }{{0, 1, 1}, {0, 64, 1}, {0, 65, 2}, {63, 2, 2}, {10, 300, 5}, {0, 8000, 63}} {
		m := Slice(memory[aligned+c.from:][:c.bytes])
		if want := uintptr(unsafe.Pointer(&memory[aligned])) + c.lines; m.word != want {
			t.Errorf("%d bytes from %d are %#x, want %#x", c.bytes, c.from, m.word, want)
		}
	}
}

func TestSlices(t *testing.T) {
	numbers := unsafe.Slice((*uint32)(unsafe.Pointer(onHeap)), 8)[:3]
	if got, want := Slice(numbers), linesOf(unsafe.Pointer(&numbers[0]), 12); got != want {
		t.Errorf("Slice = %+v, want %+v", got, want)
	}
	if m := Slice([]byte(nil)); m != (Memory{}) {
		t.Errorf("Slice(nil) = %+v, want no memory", m)
	}
}
