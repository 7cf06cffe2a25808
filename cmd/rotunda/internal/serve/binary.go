package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"
)

// binaryCheckTimeout is shorter than the time for which "rotunda restart" waits for a node's answer.
const binaryCheckTimeout = 4 * time.Second

// installedBinary is the file that a restart executes. It is determined before an upgrade can replace the file.
var installedBinary = installedPath(os.Args[0])

// installedPath returns the path by which the process was started. Unlike os.Executable, it does not resolve symbolic links, which an
// upgrade may move.
func installedPath(arg0 string) string {
	resolved, _ := os.Executable() // checkBinary reports an empty path
	path, err := exec.LookPath(arg0)
	if err == nil {
		path, err = filepath.Abs(path)
	}
	started, errStarted := os.Stat(path)
	running, errRunning := os.Stat(resolved)
	if errors.Join(err, errStarted, errRunning) != nil || !os.SameFile(started, running) { // the parent process chooses arg0 freely
		return resolved
	}
	return path
}

// checkBinary returns an error unless the file is a Rotunda binary that runs on this machine.
func checkBinary(ctx context.Context, path string) error {
	if runtime.GOOS == "windows" {
		return errors.New("a node cannot restart itself on Windows")
	}
	ctx, cancel := context.WithTimeout(ctx, binaryCheckTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, path, "--version")
	command.WaitDelay = time.Second / 2
	output, err := command.Output()
	if err == nil && !bytes.HasPrefix(output, []byte("rotunda version ")) {
		err = errors.New("it is not Rotunda")
	}
	if err != nil {
		return fmt.Errorf("the installed binary %s does not run: %w", path, err)
	}
	return nil
}

// ExecInstalled replaces the process with the installed binary, or with the running one if that fails. It returns only after an error.
func ExecInstalled() {
	for _, path := range []string{installedBinary, "/proc/self/exe"} {
		fmt.Fprintf(os.Stderr, "rotunda: cannot restart with %s: %v\n", path, syscall.Exec(path, os.Args, os.Environ()))
	}
}
