package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// ipHeaders is the size of the IPv4 and UDP headers of a packet.
const ipHeaders = 28

// bandwidth measures the bytes that one listener receives in each quality, while one speaker reads without a break. Each sender
// uses the bitrate that the page would.
func bandwidth(ctx context.Context, root string) ([]figure, error) {
	speech, _ := filepath.Glob(librivox) // the pattern is valid
	if len(speech) == 0 {
		return nil, errors.New("no speech found: install the Debian package pocketsphinx-testdata")
	}
	m, err := startMeshOn(ctx, root, "", "--regions", "us-east")
	if err != nil {
		return nil, err
	}
	defer m.stop()
	var all []figure
	for _, q := range []struct{ name, bitrate, goal string }{{"economy", "16k", "≤ 15 MB"}, {"standard", "32k", "–"}, {"studio", "64k", "–"}} {
		file := filepath.Join(m.dir, q.name+".opus")
		encode := on(ctx, "", "ffmpeg", "-v", "error", "-stream_loop", "5", "-i", speech[0], "-ar", "48000", "-c:a", "libopus", "-application", "voip", "-b:a", q.bitrate, file)
		if said, err := encode.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("ffmpeg: %w: %s", err, strings.TrimSpace(string(said)))
		}
		megabytes, packetMs, err := listenerHour(ctx, root, m.nodes[0], q.name, file)
		if err != nil {
			return nil, err
		}
		all = append(all, figure{"a listener-hour of continuous speech in " + q.name + " quality", fmt.Sprintf("%.0f MB", megabytes), q.goal,
			fmt.Sprintf("with IPv4, UDP and SRTP headers, without loss; the speaker sends %sbit/s; packets of %.0f ms", strings.Replace(q.bitrate, "k", " k", 1), packetMs)})
	}
	return all, nil
}

func listenerHour(ctx context.Context, root string, at node, quality, file string) (megabytes, packetMs float64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	host, err := newGuest(ctx, at.url, "Ada")
	if err != nil {
		return 0, 0, err
	}
	var room struct{ ID string }
	if err := host.call(ctx, "POST", "/v1/rooms", map[string]any{"title": "Reading", "policy": map[string]string{"quality": quality}}, &room); err != nil {
		return 0, 0, err
	}
	speaker := on(ctx, "", filepath.Join(root, "bin", "rotunda"), "speak", at.url+"/r/"+room.ID, "--token", host.Token, "--file", file)
	speaker.Cancel = func() error { return speaker.Process.Signal(os.Interrupt) }
	if err := errors.Join(speaker.Start(), pause(ctx, time.Second)); err != nil {
		return 0, 0, err
	}
	go func() { _ = speaker.Wait() }() // it ends with ctx
	r, err := load(ctx, loadMax, root, at, room.ID, "--listeners", "1", "--sample", "1", "--raw=false", "--duration", "7s")
	return (r.PacketBytes + ipHeaders) * float64(r.Packets) / r.Seconds * time.Hour.Seconds() / 1e6, r.PacketMs, err
}
