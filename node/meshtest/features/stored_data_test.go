package features_test

import (
	"bytes"
	"compress/flate"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/budget"
	"rotunda/control/directory"
	"rotunda/control/eventlog"
	"rotunda/control/people"
	"rotunda/node"
	"rotunda/node/feature/push"
	"rotunda/node/feature/statistics"
	"rotunda/node/meshtest"
)

// withInflated returns b, followed by its content if it is deflated after a short header.
func withInflated(b []byte) []byte {
	for _, header := range []int{0, 1} {
		plain, _ := io.ReadAll(flate.NewReader(bytes.NewReader(b[min(header, len(b)):])))
		b = append(slices.Clip(b), plain...)
	}
	return b
}

// stored returns everything in the log, by stream, and every file of every node, by path.
func stored(m *meshtest.Mesh) map[string][]byte {
	t, ctx, log := m.T(), m.T().Context(), m.Nth(0).Parts().Log
	all := map[string][]byte{}
	add := func(place string, b []byte) {
		if b = withInflated(b); all[place] != nil {
			b = slices.Concat(all[place], b)
		}
		all[place] = b
	}
	streams, err := log.Rooms(ctx, "")
	noError(t, err)
	for _, id := range append(streams, people.Chain, budget.Stream, push.KeyStream, directory.ArchiveStream, statistics.Stream) {
		at := eventlog.Position{}
		segments, err := log.Segments(ctx, id, 0)
		noError(t, err)
		for _, s := range segments {
			for _, e := range s.Kept {
				add(string(id), e.Data)
			}
			at, err = s.End(id)
			noError(t, err)
		}
		entries, _, err := log.Read(ctx, id, at, eventlog.ReadMax)
		noError(t, err)
		for _, e := range entries {
			add(string(id), e.Data)
		}
		snapshots, err := log.Snapshots(ctx, id)
		noError(t, err)
		for _, s := range snapshots {
			add(string(id), s.Data)
		}
		rows, err := log.Table(id).Scan(ctx, "", "", eventlog.ScanMax)
		noError(t, err)
		for _, row := range rows {
			add(string(id)+"/"+row.Key, row.Value)
		}
	}
	_ = log.Watch(ctx, func(_ bool, heads []eventlog.Head) error {
		for _, h := range heads {
			add(string(h.Room), h.Summary)
		}
		return context.Canceled
	})
	for _, n := range m.Nodes() {
		noError(t, filepath.WalkDir(n.Data, func(path string, d fs.DirEntry, err error) error {
			if b, readErr := os.ReadFile(path); err == nil && readErr == nil {
				add(path, b)
			}
			return nil
		}))
	}
	return all
}

// placesOf returns the places whose name or content contains text.
func placesOf(m *meshtest.Mesh, text string) (places []string) {
	for place, content := range stored(m) {
		if strings.Contains(place, text) || bytes.Contains(content, []byte(text)) {
			places = append(places, place)
		}
	}
	return places
}

// awaitOnly waits until text is stored only in places whose names contain one of the exceptions.
func awaitOnly(m *meshtest.Mesh, text string, exceptions ...string) {
	m.T().Helper()
	var others []string
	for range 30 {
		others = nil
	places:
		for _, place := range placesOf(m, text) {
			for _, exception := range exceptions {
				if strings.Contains(place, exception) {
					continue places
				}
			}
			others = append(others, place)
		}
		if len(others) == 0 {
			return
		}
		time.Sleep(5 * time.Second)
	}
	m.T().Errorf("%q is still stored in %q", text, others)
}

// After each deletion, no stored byte has the deleted text, apart from the exceptions in docs/reference/retention.md.
func TestDeletedDataLeavesAllStorage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartNodesWith(t, 3, meshtest.AllowRecording, node.Features()...)
		r := meshtest.UseEveryFeature(t, m)
		const attachment, report, evidence = "/attachment-", "_people/report/", "/evidence/"
		awaitOnly(m, "Marker two.", attachment)
		if copies := placesOf(m, "Marker two."); len(copies) != 2 {
			t.Errorf("the finished transcript is in %q, want the disks of two nodes", copies)
		}

		lines := r.Path + "/recording/transcript/"
		first := r.Transcript()
		r.Ada.Do("PATCH", lines+first.Lines[0].ID, map[string]any{"text": "Marker corrected."}, nil, http.StatusOK)
		r.Ada.AtNth(1).Do("DELETE", lines+first.Lines[1].ID, nil, nil, http.StatusOK)
		expect := func(want string) {
			t.Helper()
			if got := fmt.Sprint(transcriptTexts(r.Transcript())); got != want {
				t.Errorf("the transcript is %s, want %s", got, want)
			}
		}
		expect("[Ada: Marker corrected. BobMarker: BobMarker speaks.]")
		awaitOnly(m, "Marker one.")
		awaitOnly(m, "Marker two.")
		awaitOnly(m, "Marker corrected.", attachment)
		expect("[Ada: Marker corrected. BobMarker: BobMarker speaks.]")

		r.Bob.Do("DELETE", "/profile", nil, nil, http.StatusNoContent)
		expect("[Ada: Marker corrected.]")
		for _, gone := range []string{"BobMarker sails.", "BobMarker speaks.", "BobMarker wonders."} {
			awaitOnly(m, gone)
		}
		avatar := strings.TrimPrefix(r.Avatar, "/avatars/")
		awaitOnly(m, avatar, string(r.ID)) // a room's log keeps the hashes of its speakers' pictures, but no picture
		time.Sleep(10 * time.Minute)       // until the history of push jobs is deleted
		awaitOnly(m, "s/ada/bob")
		awaitOnly(m, "BobMarker", string(r.ID), evidence) // a room's log keeps the names of its speakers, and so do the events in a report's evidence
		if copies := slices.DeleteFunc(placesOf(m, "BobMarker"), func(p string) bool { return !strings.Contains(p, evidence) }); len(copies) != 2 {
			t.Errorf("the evidence of the room's report is in %q, want the disks of two nodes", copies)
		}

		r.Ada.Do("DELETE", r.Path, nil, nil, http.StatusNoContent)
		awaitOnly(m, avatar)
		awaitOnly(m, "BobMarker", evidence)
		awaitOnly(m, "Marker", report, evidence) // a report keeps the room's title
		awaitOnly(m, "/recordings/"+string(r.ID))
	})
}
