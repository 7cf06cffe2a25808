package media

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/node/media/ingest"
	"rotunda/node/media/rtp"
	"rotunda/node/media/srtp"
)

func TestAnswerEnablesUplinkRepair(t *testing.T) {
	s, _ := still(t, nil, 1)
	for offer, formats := range map[string]string{strings.Replace(offered(), "recvonly", "sendonly", 1): "63 111", chromiumMicrophone: "111"} {
		_, answer, err := s.Publish(t.Context(), offer, ingest.PacketWriterFunc(func(ingest.Packet) {}))
		if err != nil || !strings.Contains(answer, "SAVPF "+formats+"\r\n") || !strings.Contains(answer, "a=rtcp-fb:111 nack\r\n") {
			t.Errorf("got %v and\n%s\nwant formats %s and NACK", err, answer, formats)
		}
	}
}

// The node recovers one packet from RED, requests the others, and stops waiting for a packet that is not resent.
func TestUplinkRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, w := still(t, nil, 1)
		var mu sync.Mutex // guards payloads, which the repair timer also appends to
		var payloads []byte
		delivered := func() []byte { mu.Lock(); defer mu.Unlock(); return slices.Clone(payloads) }
		m := speak(t, s, func(p ingest.Packet) { mu.Lock(); defer mu.Unlock(); payloads = append(payloads, p.Payload[1]) })
		m.n.mic.types.red = 63
		send := func(i byte) {
			h := rtp.Header{PayloadType: 63, Sequence: uint16(i), Timestamp: uint32(i) * rotunda.FrameTicks, SSRC: 77, Sources: new(rotunda.Sources)}
			var head [rtp.HeaderMax]byte
			payload := rtp.AppendRedundant(nil, 111, []rtp.Block{{Age: rotunda.FrameTicks, Payload: []byte{9 << 3, i - 1, 0}}}, []byte{9 << 3, i, 0})
			b, err := m.own.RTP(make([]byte, 200), head[:h.Put(head[:])], payload, &m.hum)
			if err != nil {
				t.Fatal(err)
			}
			s.received(time.Now(), b, origin{at: m.at})
			s.work()
		}
		receiver, err := srtp.NewReceiver(srtp.GCM, make([]byte, srtp.KeyLen), make([]byte, srtp.GCM.SaltLen()))
		if err != nil {
			t.Fatal(err)
		}
		requests := func() (list []rtp.Missing) {
			for _, b := range w.take(m.at) {
				compound, _ := receiver.RTCP(b)
				for p, rest, ok := rtp.Next(compound); ok; p, rest, ok = rtp.Next(rest) {
					if ssrc, missing, ok := p.Missing(0); ok && ssrc == 77 {
						list = append(list, missing)
					}
				}
			}
			return list
		}
		send(1)
		send(5)
		if got, want := requests(), []rtp.Missing{{Sequence: 2, Also: 1}}; !slices.Equal(got, want) {
			t.Errorf("requested %v, want %v", got, want)
		}
		send(3)
		send(8)
		if got, want := delivered(), []byte{1, 4, 5, 3, 2}; !slices.Equal(got, want) {
			t.Errorf("delivered %v, want %v while packet 6 is awaited", got, want)
		}
		time.Sleep(ingest.HoldMax)
		synctest.Wait()
		s.work()
		if got := delivered(); !slices.Equal(got[5:], []byte{7, 8}) || len(requests()) < 2 {
			t.Errorf("delivered %v, want 7 and 8 after repeated requests for packet 6", got[5:])
		}
		s.backlog.behind.Store(true)
		send(12)
		if got := requests(); len(got) > 0 {
			t.Errorf("a reader that is behind requested %v, want nothing", got)
		}
		if got := delivered(); got[len(got)-1] != 12 {
			t.Errorf("delivered %v, want packet 12 without a wait for packets that were not requested", got)
		}
		s.backlog.behind.Store(false)
		for i := byte(14); i < 250; i += 2 {
			time.Sleep(2 * rotunda.FrameDuration)
			synctest.Wait()
			send(i)
		}
		if !m.n.PoorUplink() {
			t.Error("an uplink that loses half of its packets is not poor")
		}
	})
}
