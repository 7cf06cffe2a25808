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

	"rotunda/client/bench"
)

const (
	// conversationRooms is the number of rooms with three speakers and ten listeners that are compared.
	conversationRooms = 15
	// librivox matches the speech in Debian's pocketsphinx-testdata: public domain recordings by LibriVox.
	librivox = "/usr/share/pocketsphinx/test/data/librivox/*.wav"
	// loudSpeech selects the loudest speech that the ceiling must not touch. The default is -23 LUFS.
	loudSpeech = "--loudness=-20"
)

// conversations compares the CPU time of conversations with that of monologues. RUNS sets the number of rounds.
func conversations(ctx context.Context, root string) ([]figure, error) {
	runs, err := number("RUNS", 3)
	if err != nil {
		return nil, err
	}
	var monologues, calm, lively, noisy, loudMonologues, loud []bench.Result
	for range runs {
		_, err := pinned(ctx, root, func(ctx context.Context, _ string, m *mesh) ([]figure, error) {
			return nil, errors.Join(converse(ctx, root, m, &monologues, "monologue"), converse(ctx, root, m, &calm, "conversation"),
				converse(ctx, root, m, &lively, "lively"), converse(ctx, root, m, &noisy, "conversation", "--noise"),
				converse(ctx, root, m, &loudMonologues, "monologue", loudSpeech), converse(ctx, root, m, &loud, "conversation", loudSpeech))
		})
		if err != nil {
			return nil, err
		}
	}
	return []figure{
		compare("conversations", "≤ 2.05 × monologues", calm, "monologues", monologues),
		compare("conversations at -20 LUFS", "≤ 2.05 × monologues", loud, "monologues", loudMonologues),
		compare("lively conversations", "–", lively, "monologues", monologues),
		compare("conversations with a noisy microphone", "–", noisy, "monologues", monologues),
	}, nil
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

// againstBaseline compares conversations at -20 LUFS with those of the binary whose absolute path is BASELINE. Both nodes run at once
// on one core, so a change in the machine's speed affects them equally.
func againstBaseline(ctx context.Context, root string) ([]figure, error) {
	runs, err := number("RUNS", 5)
	if err != nil {
		return nil, err
	}
	binary := os.Getenv("BASELINE")
	if !filepath.IsAbs(binary) {
		return nil, errors.New("set BASELINE to the absolute path of another binary")
	}
	other, err := os.MkdirTemp("", "figures")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(other)
	if err := errors.Join(os.Mkdir(filepath.Join(other, "bin"), 0o700), os.Symlink(binary, filepath.Join(other, "bin", "rotunda"))); err != nil {
		return nil, err
	}
	var loud, baseline []bench.Result
	for range runs {
		_, err := pinned(ctx, root, func(ctx context.Context, _ string, ours *mesh) ([]figure, error) {
			return pinned(ctx, other, func(ctx context.Context, _ string, theirs *mesh) ([]figure, error) {
				done := make(chan error)
				go func() { done <- converse(ctx, root, theirs, &baseline, "conversation", loudSpeech) }()
				return nil, errors.Join(converse(ctx, root, ours, &loud, "conversation", loudSpeech), <-done)
			})
		})
		if err != nil {
			return nil, err
		}
	}
	return []figure{compare("conversations at -20 LUFS against the baseline", "≤ 0.65 × release 0.7.0", loud, "the baseline", baseline)}, nil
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
	fmt.Fprintf(os.Stderr, "figures: %s: ratios %.2f\n", name, ratios)
	return figure{
		fmt.Sprintf("%d %s: CPU", conversationRooms, name),
		fmt.Sprintf("%.1f %% of a core (%.2f × %s)", middle(load, share), ratios[len(ratios)/2], referenceName), goal,
		fmt.Sprintf("median of %d rounds of 24 s; %s: %.1f %%; %.0f %% of the packets are forwarded without re-encoding; %d lost",
			len(load), referenceName, middle(reference, share), middle(load, func(r bench.Result) float64 { return *r.PassedOn }), lost),
	}
}
