package media

import (
	"bytes"
	"encoding/hex"
	"time"

	message "github.com/pion/dtls/v4/pkg/protocol/handshake"
	"github.com/pion/logging"

	"rotunda/node/media/srtp"
)

// randomLen is the length of the randoms that keys are derived from.
const randomLen = message.RandomLength

// secrets is what a session keeps of DTLS after the handshake.
type secrets struct {
	receiver *srtp.Receiver
	audio    *srtp.Stream // nil: the client sends none
	flight   [][]byte     // our last flight, for a client that missed it
	resent   int
	resentAt time.Time
	read     recordKey // for the peer's records
	write    recordKey // for ours
}

const (
	// resentMax and resentEvery bound how often the last flight is sent again.
	resentMax   = 10
	resentEvery = 50 * time.Millisecond
)

// keyLog holds the secrets that the library logs, by their label. We need them to protect alerts after the library is closed.
// They go nowhere else.
type keyLog map[string]struct{ clientRandom, secret []byte }

func (k keyLog) Write(line []byte) (int, error) {
	if fields := bytes.Fields(line); len(fields) == 3 {
		entry := k[string(fields[0])]
		entry.clientRandom, _ = hex.AppendDecode(nil, fields[1]) // the library has encoded them
		entry.secret, _ = hex.AppendDecode(nil, fields[2])
		k[string(fields[0])] = entry
	}
	return len(line), nil
}

// newSecrets derives the keys for records. client says that we are the DTLS client. Only DTLS 1.2 needs serverRandom.
func newSecrets(log keyLog, serverRandom [randomLen]byte, client bool) (s *secrets, err error) {
	s = &secrets{}
	if master, ok := log["CLIENT_RANDOM"]; ok {
		s.read, s.write, err = keys12(master.secret, master.clientRandom, serverRandom[:])
	} else {
		s.read, s.write, err = keys13(log["CLIENT_TRAFFIC_SECRET_0"].secret, log["SERVER_TRAFFIC_SECRET_0"].secret)
	}
	if client {
		s.read, s.write = s.write, s.read
	}
	return s, err
}

// record handles DTLS records that arrive after the handshake. A peer that repeats its last flight has missed ours; again is
// to be resent. closed says that the peer ended the session or failed.
func (s *secrets) record(now time.Time, b []byte) (again [][]byte, closed bool) {
	for r, rest := nextRecord(b); r != nil; r, rest = nextRecord(rest) {
		if r.ofHandshake() && s.resent < resentMax && now.Sub(s.resentAt) >= resentEvery {
			s.resent++
			s.resentAt = now
			again = s.flight
		}
		if level, what, ok := s.read.openAlert(r); ok && (level == alertFatal || what == closeNotify) {
			return nil, true
		}
	}
	return again, false
}

// serverHello reads the server's random from a datagram that begins with its ServerHello (RFC 5246 §7.4.1.3). The library
// gives it to servers but not to clients.
func serverHello(b []byte) (random [randomLen]byte, ok bool) {
	const head, kind = recordHead + 12, 2 // of record and message (RFC 6347 §4.2.2), and then the version
	if len(b) < head+2+randomLen || b[0] != recordHandshake || b[recordHead] != kind {
		return random, false
	}
	return [randomLen]byte(b[head+2:]), true
}

// closeNotify returns the record that ends the connection.
func (s *secrets) closeNotify() []byte {
	if s == nil {
		return nil
	}
	return s.write.sealAlert(alertWarning, closeNotify)
}

// quiet silences the DTLS library: peers could provoke a line with every packet.
type quiet struct{}

// NewLogger returns a silent logger.
func (quiet) NewLogger(string) logging.LeveledLogger {
	return &logging.DefaultLeveledLogger{}
}
