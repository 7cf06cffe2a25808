package meshtest

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
)

// logOutput returns the writer for a mesh's logs. Without -v, it prints them only after a test's errors and seed, so that a truncated
// report still has those.
func logOutput(t *testing.T) io.Writer {
	if testing.Verbose() {
		return t.Output()
	}
	b := &logBuffer{}
	t.Cleanup(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if t.Failed() {
			fmt.Fprint(t.Output(), b.text.String())
		}
	})
	return b
}

// logBuffer keeps a log for searching. It is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) count(text string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Count(b.text.String(), text)
}
