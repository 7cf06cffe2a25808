package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"rotunda/node/client/bench"
)

const (
	// conversationRooms is the number of rooms with three speakers and ten listeners that are compared.
	conversationRooms = 15
	// librivox matches the speech in Debian's pocketsphinx-testdata: public domain recordings by LibriVox.
	librivox = "/usr/share/pocketsphinx/test/data/librivox/*.wav"
)

// conversations compares the CPU time of conversations with that of monologues. RUNS sets the number of rounds. If BASELINE is the
// absolute path of another binary, each round also runs the lively load against it.
func conversations(ctx context.Context, root string) ([]figure, error) {
	runs, err := number("RUNS", 3)
	if err != nil {
		return nil, err
	}
	var monologues, calm, lively, noisy, baseline []bench.Result
	for range runs {
		_, err := pinned(ctx, root, func(ctx context.Context, _ string, m *mesh) ([]figure, error) {
			return nil, errors.Join(converse(ctx, root, m, &monologues, "monologue"), converse(ctx, root, m, &calm, "conversation"),
				converse(ctx, root, m, &noisy, "conversation", "--noise"))
		})
		if err == nil {
			err = converseWith(ctx, root, filepath.Join(root, "bin", "rotunda"), &lively)
		}
		if binary := os.Getenv("BASELINE"); err == nil && binary != "" {
			err = converseWith(ctx, root, binary, &baseline)
		}
		if err != nil {
			return nil, err
		}
	}
	figures := []figure{
		compare("conversations", "≤ 2.05 × monologues", calm, "monologues", monologues),
		compare("lively conversations", "–", lively, "monologues", monologues),
		compare("conversations with a noisy microphone", "–", noisy, "monologues", monologues),
	}
	if baseline != nil {
		figures = append(figures, compare("lively conversations against the baseline", "≤ 0.8 × release 0.6.0", lively, "the baseline", baseline))
	}
	return figures, nil
}

// converse runs one load with a value of --talk and further flags, and appends its result.
func converse(ctx context.Context, root string, m *mesh, results *[]bench.Result, talk ...string) error {
	speech, _ := filepath.Glob(librivox) // the pattern is valid
	if len(speech) == 0 {
		return errors.New("no speech found: install the Debian package pocketsphinx-testdata")
	}
	r, err := loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, append([]string{
		"--rooms", strconv.Itoa(conversationRooms), "--listeners", "10", "--speech", strings.Join(speech, ","), "--duration", "24s", "--raw=false", "--talk",
	}, talk...)...)
	if err != nil {
		return err
	}
	if r.ServerCorePercent == nil || r.PassedOn == nil {
		return fmt.Errorf("rotunda bench returned incomplete results: %+v", r)
	}
	*results = append(*results, r)
	return nil
}

// converseWith runs the lively conversations on a new node of a binary, and appends the result.
func converseWith(ctx context.Context, root, binary string, results *[]bench.Result) error {
	other, err := os.MkdirTemp("", "figures")
	if err != nil {
		return err
	}
	defer os.RemoveAll(other)
	if err := errors.Join(os.Mkdir(filepath.Join(other, "bin"), 0o700), os.Symlink(binary, filepath.Join(other, "bin", "rotunda"))); err != nil {
		return err
	}
	_, err = pinned(ctx, other, func(ctx context.Context, _ string, m *mesh) ([]figure, error) {
		return nil, converse(ctx, root, m, results, "lively")
	})
	return err
}

// compare reports the median CPU share of a load, and its median ratio to a reference in the same round.
func compare(name, goal string, load []bench.Result, referenceName string, reference []bench.Result) figure {
	share := func(r bench.Result) float64 { return *r.ServerCorePercent }
	var ratios []float64
	var lost int64
	for i, r := range load {
		ratios, lost = append(ratios, share(r)/share(reference[i])), lost+r.Lost
	}
	slices.Sort(ratios)
	return figure{
		fmt.Sprintf("%d %s: CPU", conversationRooms, name),
		fmt.Sprintf("%.1f %% of a core (%.2f × %s)", middle(load, share), ratios[len(ratios)/2], referenceName), goal,
		fmt.Sprintf("median of %d rounds of 24 s; %s: %.1f %%; %.0f %% of the packets are forwarded without re-encoding; %d lost",
			len(load), referenceName, middle(reference, share), middle(load, func(r bench.Result) float64 { return *r.PassedOn }), lost),
	}
}
