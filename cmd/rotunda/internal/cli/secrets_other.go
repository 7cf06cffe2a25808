//go:build !unix

package cli

// HideSecrets does nothing, because Windows does not show the arguments of a process to other users.
func HideSecrets() {}
