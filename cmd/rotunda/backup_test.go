//go:build unix

package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rotunda/node/ops/backup"
)

func TestRefusedRestoreLeavesTheServiceRunning(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	admin, err := net.Listen("tcp", "127.0.0.1:0") // a node that systemd does not stop
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	var archive bytes.Buffer
	data, file, calls := filepath.Join(dir, "data"), filepath.Join(dir, "file"), filepath.Join(dir, "systemctl.calls")
	w, err := backup.NewWriter(&archive, backup.About{Format: 1, Node: "a", Data: data, Admin: admin.Addr().String(), External: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	empty := []byte("rotunda log backup 1\n\x00\x00\x00\x00\x00")
	log, sum := w.Stream(backup.LogEntry), sha256.Sum256(empty)
	_, err = log.Write(append(empty, sum[:]...))
	const script = "#!/bin/sh\necho $1 >>\"$0.calls\"\n"
	if err := errors.Join(err, log.Flush(), w.Close(), os.WriteFile(filepath.Join(dir, "systemctl"), []byte(script), 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		size           int
		refusal, calls string
	}{{archive.Len() / 2, "damaged", ""}, {archive.Len(), "a node is running", "is-active\nstop\nstart\n"}} {
		if err := os.WriteFile(file, archive.Bytes()[:c.size], 0o600); err != nil {
			t.Fatal(err)
		}
		status, _, said := call(t, "restore", file, "--service", "--data", data)
		got, _ := os.ReadFile(calls)
		if left, _ := os.ReadDir(data); status != 1 || !strings.Contains(said, c.refusal) || string(got) != c.calls || len(left) > 0 {
			t.Errorf("got status %d, %q, the calls %q and the files %v; want %q and the calls %q", status, said, got, left, c.refusal, c.calls)
		}
	}
}

func TestBackupRefusesATerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	for _, args := range [][]string{
		{"backup", "-", "--admin", "127.0.0.1:1"}, {"log", "backup", "--out", "-", "--admin", "127.0.0.1:1"},
		{"log", "restore", "-", "--admin", "127.0.0.1:1"}, {"restore", "-", "--check"},
	} {
		var said bytes.Buffer
		if status := run(t.Context(), args, terminal, terminal, &said); status != 2 || !strings.Contains(said.String(), "a terminal") {
			t.Errorf("%v: got status %d and %q", args, status, &said)
		}
	}
}
