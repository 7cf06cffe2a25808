//go:build unix

package cli

import (
	"os"
	"strings"
	"unsafe"
)

// HideSecrets overwrites the tokens and the keys of links in the arguments that ps shows, and leaves os.Args intact. Call it at the start of main.
// Other users can read the arguments until then, so the manual passes secrets in the environment.
func HideSecrets() {
	for i := 1; i < len(os.Args); i++ {
		shown := os.Args[i] // it points into the memory that the kernel reads
		os.Args[i] = strings.Clone(shown)
		from := secretStart(os.Args[i-1], os.Args[i])
		copy(unsafe.Slice(unsafe.StringData(shown), len(shown))[from:], strings.Repeat("*", len(shown)-from))
	}
}
