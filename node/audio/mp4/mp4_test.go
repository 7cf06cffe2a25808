package mp4

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/pmp4"

	"rotunda"
	"rotunda/node/audio/opus"
	"rotunda/node/audio/pcm"
)

// The file contains every packet in order, after the sample table.
func TestWrite(t *testing.T) {
	var ogg, out bytes.Buffer
	w, err := opus.NewWriter(&ogg)
	if err != nil {
		t.Fatal(err)
	}
	enc, err := opus.NewEncoder(opus.EncoderConfig{})
	if err != nil {
		t.Fatal(err)
	}
	tone, samples, buf := pcm.Tone{Hertz: 440, Amplitude: .3}, make([]float32, rotunda.FrameTicks), make([]byte, opus.PacketMax)
	var sent [][]byte
	for i := range 100 {
		tone.Fill(samples)
		n, err := enc.Encode(samples, buf)
		if err == nil {
			err = w.Write(uint32(i*rotunda.FrameTicks), buf[:n])
		}
		if err != nil {
			t.Fatal(err)
		}
		sent = append(sent, bytes.Clone(buf[:n]))
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := Write(&out, bytes.NewReader(ogg.Bytes())); err != nil {
		t.Fatal(err)
	}
	if table, data := bytes.Index(out.Bytes(), []byte("moov")), bytes.Index(out.Bytes(), []byte("mdat")); table < 0 || data < table {
		t.Errorf("moov is at %d and mdat at %d, want moov first", table, data)
	}
	var file pmp4.Presentation
	if err := file.Unmarshal(bytes.NewReader(out.Bytes())); err != nil || len(file.Tracks) != 1 || len(file.Tracks[0].Samples) != len(sent) {
		t.Fatalf("got error %v and file %+v, want one track with all packets", err, file)
	}
	if file.Tracks[0].TimeOffset != -opus.Lookahead {
		t.Errorf("time offset = %d, want %d", file.Tracks[0].TimeOffset, -opus.Lookahead)
	}
	for i, s := range file.Tracks[0].Samples {
		if got, err := s.GetPayload(); err != nil || !bytes.Equal(got, sent[i]) || s.Duration != rotunda.FrameTicks {
			t.Fatalf("packet %d differs from the input: got %d bytes, %d ticks, error %v", i, len(got), s.Duration, err)
		}
	}
	if err := Write(io.Discard, bytes.NewReader([]byte("no sound"))); !errors.Is(err, opus.ErrNotOpus) {
		t.Errorf("Write of invalid input: %v, want ErrNotOpus", err)
	}
}
