package meshtest

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
)

// Rand returns a random source that depends only on the mesh's seed, the purpose and the number of earlier calls for that
// purpose. It is not safe for concurrent use.
func (m *Mesh) Rand(purpose string) *rand.Rand { return rand.New(m.source(purpose)) }

func (m *Mesh) source(purpose string) *rand.ChaCha8 {
	return rand.NewChaCha8(sha256.Sum256(fmt.Appendln(nil, m.seed, purpose, m.nextUse(purpose))))
}

// nextUse counts a use of a name, and returns its number, from 1.
func (m *Mesh) nextUse(name string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.uses[name]++
	return m.uses[name]
}
