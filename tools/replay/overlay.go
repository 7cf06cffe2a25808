package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// knownGo is the release of Go whose source the edits fit.
const knownGo = "go1.27"

var (
	//go:embed runtime.go.txt
	runtimeFile string
	//go:embed exec.go.txt
	execFile string
)

// An edit replaces every match of a pattern in some files of the standard library. In the replacement, $0 is the match.
type edit struct{ files, pattern, replacement string }

// before inserts statements at the start of a function. The name of a method includes its receiver.
func before(file, function, statements string) edit {
	return edit{file, `(?m)^func ` + regexp.QuoteMeta(function) + `\(.*\{\n`, "${0}" + statements + ";"}
}

func replace(files, old, replacement string) edit {
	return edit{files, regexp.QuoteMeta(old), replacement}
}

// onFile lets the machine's disk fail or delay a function of package os. results are those that precede the error.
func onFile(file, function, args, results string) edit {
	return before("os/"+file, function, "if err := runtime.ReplayFile("+args+"); err != nil { return "+results+"err }")
}

// The code for maps with keys of four and eight bytes, which include pointers, has its hash function inline.
const (
	mapFiles     = "internal/runtime/maps/map.go internal/runtime/maps/table.go internal/runtime/maps/runtime.go"
	fastMapFiles = "internal/runtime/maps/runtime_fast32.go internal/runtime/maps/runtime_fast64.go"
)

var edits = []edit{
	// The bubble has its own run queue, and its goroutines switch only where they block.
	replace("runtime/proc.go", "\tlast := lastmoduledatap", "\treplayInit(); $0"),
	replace("runtime/proc.go", "close(mainInitDoneChan)", "$0; replay.started = true"),
	before("runtime/proc.go", "retake", "if true { return 0 }"),
	before("runtime/proc.go", "runqput", "if replayPut(gp, next) { return }"),
	before("runtime/proc.go", "globrunqput", "if replayPut(gp, false) { return }"),
	before("runtime/proc.go", "runqempty", "if replayRunnable() { return false }"),
	before("runtime/proc.go", "runqget", "if pp.runnext == 0 && pp.runqhead == pp.runqtail && replayRunnable() { return replayGet(), false }"),
	before("runtime/sema.go", "internal_sync_nanotime", "if true { return 1 }"), // mutexes have no starvation mode
	replace("runtime/synctest.go", "\ttotal := bubble.total\n", "\tprintln(\"replay:\", replay.switches, \"switches, digest\", replay.digest); $0"),

	// Every random choice depends only on the schedule.
	replace("runtime/select.go", "cheaprandn(uint32(norder + 1))", "replayOrder() % uint32(norder+1)"),
	before("runtime/select.go", "(c *hchan) sortkey", "if true { return c.serial }"), // select starts its timers in this order
	replace("runtime/chan.go", "\tbubble   *synctestBubble", "$0; serial uintptr"),
	replace("runtime/chan.go", "c.elemtype = elem", "$0; replay.channels++; c.serial = replay.channels"),
	replace("runtime/time.go", "t.rand = cheaprand()", "t.rand = replayOrder()"),
	replace("runtime/rand.go", "\tglobalRand.state.Init(*seed)\n", "\tclear(seed[:]); $0"), // the keys of hash functions
	before("runtime/rand.go", "rand", "if true { return replayMapSeed() }"),
	replace("math/rand/rand.go math/rand/v2/rand.go hash/maphash/maphash.go os/tempfile.go", " runtime.rand\n", " runtime.replayRand\n"),
	before("crypto/internal/sysrand/rand.go", "Read", "for i := range b { b[i] = byte(replayRand()) }; if true { return }"),
	{"crypto/internal/sysrand/rand.go", `\z`, "\n//go:linkname replayRand runtime.replayRand\nfunc replayRand() uint64\n"},
	replace(mapFiles, "typ.Hasher(", "replayHasher(typ, "),
	{fastMapFiles, `(?s)if memHashAESImplemented && UseAeshash \{.*?\} else \{.*?\}`,
		"{ k := key; hash = replayHasher(typ, abi.NoEscape(unsafe.Pointer(&k)), m.seed) }"},
	{"internal/runtime/maps/runtime.go", `\z`, `
//go:noescape
//go:linkname replayHash
func replayHash(t *abi.Type, key unsafe.Pointer, seed uintptr) uintptr

func replayHasher(typ *abi.MapType, key unsafe.Pointer, seed uintptr) uintptr {
	if typ.Key.Pointers() && typ.Key.Kind() != abi.String {
		return replayHash(typ.Key, key, seed)
	}
	return typ.Hasher(key, seed)
}
`},
	before("runtime/debug.go", "NumCPU", "if true { return 1 }"),
	before("os/exec/exec.go", "(c *Cmd) Run", "if true { return c.replayRun() }"),

	// The garbage collector runs only while the bubble is stopped.
	before("runtime/mgc.go", "(t gcTrigger) test", "if t.kind != gcTriggerCycle { return false }"),
	before("runtime/mgc.go", "GC", "defer replayResume(replayStop())"),
	before("runtime/mgc.go", "clearpools", "if replay.keepPools { return }"),
	{"runtime/synctest.go", `gopark\(synctestidle_c,.*`, "$0; replayIdle()"},

	// A goroutine may belong to a machine, which has its own time of day, processor and disk.
	replace("runtime/runtime2.go", "\tbubble  *synctestBubble", "$0; machine *ReplayMachine"),
	replace("runtime/proc.go", "newg.bubble = callergp.bubble", "$0; newg.machine = callergp.machine"),
	replace("runtime/proc.go", "\tgp.bubble = nil", "$0; gp.machine = nil"),
	replace("runtime/proc.go", "\tmcall(park_m)", "$0; replayWake(gp)"),
	replace("runtime/synctest.go", "gp.waitreason.isIdleInSynctest()", "replayBlocked(gp)"),
	before("runtime/time.go", "time_runtimeNow", "if gp := getg(); gp.bubble != nil || !replay.started { return replayNow(gp) }"),
	replace("time/time.go", "startNano int64 = runtimeNano() - 1", "startNano int64"),
	before("time/sleep.go", "AfterFunc", "m, do := runtime.ReplayOn(nil), f; runtime.ReplayOn(m); f = func() { runtime.ReplayStart(m); do() }"),
	{"time/sleep.go os/path.go", `(?m)^package \w+$`, `$0; import "runtime"`},
	before("os/file.go", "OpenFile", `if flag&(O_WRONLY|O_RDWR) != 0 { if err := runtime.ReplayFile("open", name, nil); err != nil { return nil, err } }`),
	onFile("file.go", "(f *File) Write", `"write", "", f`, "0, "),
	onFile("file.go", "(f *File) WriteAt", `"write", "", f`, "0, "),
	onFile("file.go", "(f *File) ReadFrom", `"write", "", f`, "0, "),
	onFile("file.go", "Mkdir", `"mkdir", name, nil`, ""),
	onFile("file.go", "Rename", `"rename", newpath, nil`, ""),
	onFile("file_unix.go", "Remove", `"remove", name, nil`, ""),
	onFile("path.go", "RemoveAll", `"remove", path, nil`, ""),
	before("os/file_posix.go", "(f *File) Sync", `if f != nil { return runtime.ReplayFile("sync", "", f) }`), // no test needs a real sync

	// See replayLinksOnlyIntoTests.
	{"testing/internal/testdeps/deps.go", `(?m)^package \w+$`, `$0; import _ "unsafe"`},
	{"testing/internal/testdeps/deps.go", `\z`, "\n//go:linkname linked runtime.replayLinksOnlyIntoTests\nfunc linked() {}\n"},
}

// writeOverlay writes edited copies of the toolchain's files to dir, and returns the argument for go's -overlay flag.
func writeOverlay(dir, goroot, goVersion string) (string, error) {
	unknown := fmt.Sprintf("exact replay needs %s, and this is %s; use `make test`, or update tools/replay/overlay.go", knownGo, goVersion)
	if version.Lang(goVersion) != knownGo {
		return "", errors.New(unknown)
	}
	src := filepath.Join(goroot, "src")
	texts := map[string]string{"runtime/replay.go": runtimeFile, "os/exec/replay.go": execFile}
	for _, e := range edits {
		pattern := regexp.MustCompile(e.pattern)
		for name := range strings.FieldsSeq(e.files) {
			if texts[name] == "" {
				b, err := os.ReadFile(filepath.Join(src, name))
				if err != nil {
					return "", fmt.Errorf("%s: %w", unknown, err)
				}
				texts[name] = string(b)
			}
			if !pattern.MatchString(texts[name]) {
				return "", fmt.Errorf("%s: %s no longer matches %s", unknown, name, e.pattern)
			}
			texts[name] = pattern.ReplaceAllString(texts[name], e.replacement)
		}
	}
	copies := map[string]string{}
	for name, text := range texts {
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return "", err
		}
		copies[filepath.Join(src, name)] = path
	}
	b, err := json.Marshal(map[string]any{"Replace": copies})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, b, 0o600)
}
