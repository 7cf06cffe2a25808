package system

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rotunda/tools/e2e"
)

// acceptIcecast accepts one source as Icecast 2.4 does, and saves its stream. The channel receives the result.
func acceptIcecast(l net.Listener, file string) <-chan error {
	result := make(chan error, 1)
	go func() {
		result <- func() error {
			conn, err := l.Accept()
			if err != nil {
				return err
			}
			defer conn.Close()
			stream := bufio.NewReader(conn)
			r, err := http.ReadRequest(stream)
			if err != nil {
				return err
			}
			if _, password, _ := r.BasicAuth(); r.Method != http.MethodPut || password != "secret" || r.Header.Get("Content-Type") != "audio/mpeg" {
				return fmt.Errorf("unexpected request: %s %v", r.Method, r.Header)
			}
			fmt.Fprint(conn, "HTTP/1.1 100 Continue\r\n\r\n")
			audio, err := io.ReadAll(stream) // a source sends no length
			if err != nil {
				return err
			}
			return os.WriteFile(file, audio, 0o600)
		}()
	}()
	return result
}

// The recipes work as they are printed. Each destination accepts one connection, so a stream that broke would lack the second tone.
func TestRestreamsSurviveTheDeathOfANode(t *testing.T) {
	// The nodes share a region. Otherwise the delays of a busy machine could make another one look nearer, and move a restream early.
	mesh, dir := e2e.StartMeshOf(t, e2e.BuiltBinary(t), slices.Repeat(e2e.Regions[:1], 3)), t.TempDir()
	ada := e2e.NewCaller(t, mesh.URLs[0], "Ada")
	room := ada.Room("On air")
	page, err := os.ReadFile(filepath.Join(e2e.Root(t), "docs/use/restream.md"))
	if err != nil {
		t.Fatal(err)
	}
	icecast, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer icecast.Close()
	received, port := acceptIcecast(icecast, filepath.Join(dir, "room.mp3")), e2e.FreePorts(t, 1)
	run := func(script string) *e2e.Command {
		return shell(t, dir, script, nil, "LINK="+mesh.URLs[2]+"/r/"+room, "HLS="+dir,
			fmt.Sprintf("RTMP=rtmp://127.0.0.1:%d/live2", port), "KEY=key", "PASSWORD=secret", "ICECAST=icecast://source@"+icecast.Addr().String()+"/room.mp3")
	}
	speak := func(hertz int) {
		e2e.Terminal(t, "speak", mesh.URLs[0]+"/r/"+room, "--token", ada.Token, "--tone", fmt.Sprint(hertz), "--duration", "2s", "--pin").Wait(e2e.Patience)
	}
	rtmp := run(`ffmpeg -v error -f lavfi -i color=navy:640x360 -frames:v 1 cover.png; ffmpeg -v warning -listen 1 -i "$RTMP/$KEY" -c copy room.flv`)
	e2e.Until(t, "the RTMP server listens", func() bool {
		sockets, _ := os.ReadFile("/proc/net/tcp") // a test connection would use up the server's only one
		return strings.Contains(string(sockets), fmt.Sprintf(":%04X 00000000:0000 0A", port))
	})
	var recipes []*e2e.Command
	for _, block := range strings.Split(string(page), "```sh\n")[1:] {
		script, _, _ := strings.Cut(block, "```")
		c := run(script)
		e2e.Until(t, "the restream has joined", func() bool { return c.Said(`"listening"`) })
		recipes = append(recipes, c)
	}
	speak(440)
	if got := mesh.Series(t, 2, "rotunda_listeners"); got != 3 {
		t.Fatalf("the node that will die has %v listeners, want the three restreams", got)
	}
	mesh.Kill(t, 2)
	for _, c := range recipes {
		e2e.Until(t, "the restream has moved", func() bool { return strings.Count(c.Stderr.String(), `"listening"`) > 1 })
	}
	speak(880)
	ada.Call("POST", "/v1/rooms/"+room+"/end", "", http.StatusOK, nil)
	for _, c := range append(recipes, rtmp) {
		c.Wait(e2e.Patience)
	}
	if log := rtmp.Stderr.String(); strings.Contains(log, "Unexpected stream") {
		t.Errorf("the RTMP server did not receive the stream key: %s", log)
	}
	if err := <-received; err != nil {
		t.Fatal("Icecast:", err)
	}
	for _, file := range []string{"room.flv", "room.mp3", "room.m3u8"} {
		raw := run(`ffmpeg -v error -i ` + file + ` -f s16le -ac 1 -ar 16000 -`).Wait(e2e.Patience)
		if before, after := pcmFrames(raw, hasTone(440)), pcmFrames(raw, hasTone(880)); before < 15 || after < 15 {
			t.Errorf("%s has %d00 ms of the tone before the death and %d00 ms of the one after it, want at least 1.5 s of each", file, before, after)
		}
	}
	if codecs := run(`ffprobe -v error -show_entries stream=codec_name -of csv=p=0 room.flv | sort`).Wait(e2e.Patience); codecs != "aac\nh264\n" {
		t.Errorf("the RTMP stream has the codecs %q", codecs)
	}
}
