//go:build !linux && !darwin && !freebsd

package config

func onReadOnlyMount(string) bool { return false }
