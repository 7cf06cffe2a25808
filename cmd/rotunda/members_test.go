package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// writes keeps what was written, a string for each call.
type writes []string

func (w *writes) Write(b []byte) (int, error) {
	*w = append(*w, string(b))
	return len(b), nil
}

// A table stays whole beside what other processes write to the same place: `rotunda up` prints one while its nodes write their
// logs.
func TestATableIsWrittenAtOnce(t *testing.T) {
	var out writes
	if err := newTerminal(strings.NewReader(""), &out, io.Discard).printTable([][]string{{"NODE", "REGION"}, {"us-east-1", "us-east"}, {"x\x1b[2J", "y"}}); err != nil {
		t.Fatal(err)
	}
	if want := "NODE       REGION\nus-east-1  us-east\nx\ufffd[2J      y\n"; len(out) != 1 || out[0] != want {
		t.Errorf("%d writes %q, want one of %q", len(out), []string(out), want)
	}
}

func TestMembersShowsProblems(t *testing.T) {
	const restart = `[{"kind":"settings","text":"needs a restart"}]`
	for _, c := range []struct{ path, body, stdout, unknown string }{
		{"/v1/problems", `{"a":` + restart + `,"b":` + restart + `}`, "edge  settings\n\n! a, b: needs a restart\n", ""},
		{"/v1/problems", `{"a":[]}`, "edge  \n", "of b:"},
		{"/readyz", `{"node":"b","problems":` + restart + `}`, "\n! b: needs a restart\n", "of a:"},
		{"/readyz", `{"node":"a","degraded":"the disk is full"}`, "\n! a: the disk is full\n", "of b:"},
	} {
		mux := http.NewServeMux()
		for path, body := range map[string]string{c.path: c.body, "/v1/members": `[{"id":"a","state":"alive"},{"id":"b","state":"alive","edge":true}]`} {
			mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) })
		}
		node := httptest.NewServer(mux)
		status, stdout, stderr := call(t, "members", "--admin", node.URL)
		node.Close()
		if status != exitDone || !strings.HasSuffix(stdout, c.stdout) || !strings.Contains(stderr, c.unknown) || (stderr == "") != (c.unknown == "") {
			t.Errorf("%s: got %d, %q, %q, want %q and %q", c.body, status, stdout, stderr, c.stdout, c.unknown)
		}
	}
}
