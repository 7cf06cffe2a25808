package main

import (
	"context"
	"errors"
	"fmt"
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

// conversations compares the CPU time of conversations with that of monologues. RUNS sets the number of rounds.
func conversations(ctx context.Context, root string) ([]figure, error) {
	speech, _ := filepath.Glob(librivox) // the pattern is valid
	if len(speech) == 0 {
		return nil, errors.New("no speech found: install the Debian package pocketsphinx-testdata")
	}
	runs, err := number("RUNS", 3)
	if err != nil {
		return nil, err
	}
	loads := [][]string{{"--talk", "monologue"}, {"--talk", "conversation"}, {"--talk", "conversation", "--noise"}}
	results := make([][]bench.Result, len(loads))
	_, err = pinned(ctx, root, func(ctx context.Context, root string, m *mesh) ([]figure, error) {
		for i := range runs * len(loads) {
			r, err := loadAt(ctx, loadMax, root, m.nodes[0], m.nodes[0].url, slices.Concat(loads[i%len(loads)], []string{
				"--rooms", strconv.Itoa(conversationRooms), "--listeners", "10", "--speech", strings.Join(speech, ","), "--duration", "24s", "--raw=false",
			})...)
			if err != nil {
				return nil, err
			}
			if r.ServerCorePercent == nil || r.PassedOn == nil {
				return nil, fmt.Errorf("rotunda bench returned incomplete results: %+v", r)
			}
			results[i%len(loads)] = append(results[i%len(loads)], r)
		}
		return nil, nil
	})
	if err != nil {
		return nil, err
	}
	return []figure{
		compareWithMonologues("conversations", "≤ 2.05 × monologues", results[1], results[0]),
		compareWithMonologues("conversations with a noisy microphone", "–", results[2], results[0]),
	}, nil
}

// compareWithMonologues reports the median CPU share of a load, and its median ratio to the monologues of the same round.
func compareWithMonologues(name, goal string, load, monologues []bench.Result) figure {
	share := func(r bench.Result) float64 { return *r.ServerCorePercent }
	var ratios []float64
	var lost int64
	for i, r := range load {
		ratios, lost = append(ratios, share(r)/share(monologues[i])), lost+r.Lost
	}
	slices.Sort(ratios)
	return figure{
		fmt.Sprintf("%d %s: CPU", conversationRooms, name),
		fmt.Sprintf("%.1f %% of a core (%.2f × monologues)", middle(load, share), ratios[len(ratios)/2]), goal,
		fmt.Sprintf("median of %d rounds of 24 s; monologues take %.1f %%; %.0f %% of the packets are forwarded without re-encoding; %d lost",
			len(load), middle(monologues, share), middle(load, func(r bench.Result) float64 { return *r.PassedOn }), lost),
	}
}
