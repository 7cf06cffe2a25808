package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

// job is a test with a schedule and, optionally, a seed.
type job struct {
	test
	schedule, seed string
}

func (j job) String() string {
	if j.seed == "" {
		return j.name + ", schedule " + j.schedule
	}
	return j.name + ", schedule " + j.schedule + ", seed " + j.seed
}

// command returns the command that repeats j.
func (j job) command() string {
	command := fmt.Sprintf("make replay RUN=%s SCHEDULE=%s", j.name, j.schedule)
	if j.seed != "" {
		command += " SEED=" + j.seed
	}
	if root, err := os.Getwd(); err == nil {
		command += " IN=." + strings.TrimPrefix(j.dir, root)
	}
	if os.Getenv("ROTUNDA_THOROUGH") != "" {
		command += " ROTUNDA_THOROUGH=1"
	}
	return command
}

// jobs yields every test once. In a sweep it yields rounds of them, until the time is up.
func jobs(o options, tests []test) iter.Seq[job] {
	first, _ := strconv.Atoi(o.schedule) // run has checked it
	deadline := time.Now().Add(o.sweep)
	return func(yield func(job) bool) {
		for round := 0; round == 0 || round < o.rounds || o.rounds == 0 && o.sweep > 0; round++ {
			for _, t := range tests {
				j := job{t, strconv.Itoa(first + round), o.seed}
				if o.sweeping() && j.seed == "" {
					j.seed = j.schedule
				}
				if o.sweep > 0 && time.Now().After(deadline) || !yield(j) {
					return
				}
			}
		}
	}
}

// runAll runs the jobs, reports each result, and lists the failures at the end.
func runAll(ctx context.Context, o options, tests []test) error {
	var (
		running sync.WaitGroup
		mu      sync.Mutex // guards what follows, and the output
		passed  int
		failed  []string
	)
	slots := make(chan struct{}, o.parallel)
	slots <- struct{}{}
	for j := range jobs(o, tests) {
		running.Go(func() {
			defer func() { <-slots }()
			began := time.Now()
			out, err := j.repeat(ctx, o)
			mu.Lock()
			defer mu.Unlock()
			if ctx.Err() != nil {
				return
			}
			if o.verbose || err != nil && !o.sweeping() {
				os.Stdout.Write(out)
			}
			result, summary := "ok  ", digest(out)
			if err == nil {
				if passed++; o.same > 1 {
					summary += fmt.Sprintf(" in all %d runs", o.same)
				}
			} else {
				result, failed = "FAIL", append(failed, j.command())
			}
			fmt.Printf("%s %v: %.1f s, %s (%d passed, %d failed)\n", result, j, time.Since(began).Seconds(), summary, passed, len(failed))
			if err != nil {
				fmt.Printf("     %v%s\n     To repeat it: %s\n", err, j.save(o, out), j.command())
			}
		})
		if slots <- struct{}{}; ctx.Err() != nil { // wait for a slot before jobs checks the deadline
			break
		}
	}
	running.Wait()
	fmt.Printf("%d passed, %d failed\n", passed, len(failed))
	if len(failed) > 0 {
		return errors.New("these commands repeat the failures:\n" + strings.Join(failed, "\n"))
	}
	return ctx.Err()
}

// save writes the output of a sweep's failure to a file, and returns a remark that names the file.
func (j job) save(o options, out []byte) string {
	if !o.sweeping() {
		return ""
	}
	path := filepath.Join(o.logs, j.name+"-"+j.schedule+".log")
	if err := errors.Join(os.MkdirAll(o.logs, 0o755), os.WriteFile(path, out, 0o644)); err != nil {
		return fmt.Sprintf("; its output is lost: %v", err)
	}
	return "; its output is in " + path
}

var digestLine = regexp.MustCompile(`(?m)^replay: (\d+ switches, digest \d+)$`)

// digest returns the summary of all goroutine switches that a test's output ends with.
func digest(out []byte) string {
	if all := digestLine.FindAllSubmatch(out, -1); all != nil {
		return string(all[len(all)-1][1])
	}
	return "no digest"
}

// repeat runs j o.same times, and fails if the runs differ.
func (j job) repeat(ctx context.Context, o options) ([]byte, error) {
	first, err := j.run(ctx, o)
	for range o.same - 1 {
		switch out, again := j.run(ctx, o); {
		case digest(out) != digest(first):
			return out, fmt.Errorf("the first run had %s; compare two runs with ROTUNDA_TRACE=1", digest(first))
		case again != nil:
			return out, again
		}
	}
	return first, err
}

// run runs j in a new process, and returns its output.
func (j job) run(ctx context.Context, o options) ([]byte, error) {
	temp, err := os.MkdirTemp("", "replay")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temp)
	dir, err := os.Open(temp)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	if _, err := os.Stat("/proc/self/fd"); err == nil {
		temp = "/proc/self/fd/3" // paths are map keys, so they must be the same in every run
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, j.binary, "-test.run", "^"+j.name+"$", "-test.parallel", "1", "-test.paniconexit0")
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "TMPDIR="+temp, "ROTUNDA_SCHEDULE="+j.schedule, "ROTUNDA_SEED="+j.seed)
	var out bytes.Buffer
	cmd.Dir, cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = j.dir, []*os.File{dir}, &out, &out
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }, 5*time.Second // prints the stacks
	err = cmd.Run()
	return out.Bytes(), err
}
