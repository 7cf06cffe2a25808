package media

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/pion/dtls/v4/pkg/crypto/keyschedule"
	"github.com/pion/dtls/v4/pkg/crypto/prf"
)

// A record of DTLS 1.2 (RFC 6347 §4.1) has a type, a version, an epoch, a sequence number and a length, and then an explicit nonce.
const (
	recordHead      = 13
	recordNonce     = 8
	recordTag       = 16
	recordAlert     = 21
	recordHandshake = 22
)

// An encrypted record of DTLS 1.3 (RFC 9147 §4) begins with the bits 001CSLEE. We negotiate no connection ID (C).
const (
	unifiedMask, unifiedBits       = 0xf0, 0x20
	longSequence, withLength       = 0x08, 0x04
	epochMask                      = 0x03
	handshakeEpoch, protectedEpoch = 2, 3
)

const (
	alertLen                 = 2
	alertWarning, alertFatal = 1, 2
	closeNotify              = 0
	// closeSequence is the number of the one record that we send after the handshake. It is above all that the library may have used.
	closeSequence = 1 << 10
)

// record is one DTLS record, with its header.
type record []byte

func (r record) unified() bool { return r[0]&unifiedMask == unifiedBits }

// sequenceLen returns the length of the sequence number in a unified header.
func (r record) sequenceLen() int { return 1 + int(r[0]&longSequence)/longSequence }

func (r record) headerLen() int {
	if !r.unified() {
		return recordHead
	}
	return 1 + r.sequenceLen() + 2*int(r[0]&withLength)/withLength
}

func (r record) ofHandshake() bool {
	return r[0] == recordHandshake || r.unified() && r[0]&epochMask == handshakeEpoch
}

// nextRecord returns the first record of a datagram, or nil if that is incomplete.
func nextRecord(b []byte) (r record, rest []byte) {
	if r = b; len(r) == 0 || len(r) < r.headerLen() {
		return nil, nil
	}
	if r.unified() && r[0]&withLength == 0 {
		return r, nil
	}
	size := r.headerLen() + int(binary.BigEndian.Uint16(r[r.headerLen()-2:]))
	if size > len(r) {
		return nil, nil
	}
	return r[:size], r[size:]
}

// recordKey protects one direction's records after the handshake, with AES-128-GCM. DTLS 1.2 uses four bytes of iv, and no mask.
type recordKey struct {
	key, mask [16]byte // mask encrypts sequence numbers
	iv        [12]byte
	unified   bool // the version is 1.3
}

// keys12 derives the keys of DTLS 1.2 (RFC 5288).
func keys12(master, clientRandom, serverRandom []byte) (client, server recordKey, err error) {
	keys, err := prf.GenerateEncryptionKeys(master, clientRandom, serverRandom, 0, len(client.key), 4, sha256.New)
	if err != nil {
		return client, server, err
	}
	copy(client.key[:], keys.ClientWriteKey)
	copy(client.iv[:], keys.ClientWriteIV)
	copy(server.key[:], keys.ServerWriteKey)
	copy(server.iv[:], keys.ServerWriteIV)
	return client, server, nil
}

// keys13 derives the keys of DTLS 1.3 from the traffic secrets (RFC 8446 §7.3, RFC 9147 §4.2.3).
func keys13(clientSecret, serverSecret []byte) (client, server recordKey, err error) {
	if len(clientSecret) == 0 || len(serverSecret) == 0 {
		return client, server, errors.New("the DTLS library did not export its keys")
	}
	derive := func(secret []byte) recordKey {
		k := recordKey{unified: true}
		for label, to := range map[string][]byte{"key": k.key[:], "iv": k.iv[:], "sn": k.mask[:]} {
			derived, failed := keyschedule.HkdfExpandLabel(sha256.New, secret, label, nil, len(to))
			err = errors.Join(err, failed)
			copy(to, derived)
		}
		return k
	}
	client, server = derive(clientSecret), derive(serverSecret)
	return client, server, err
}

func newBlock(key [16]byte) cipher.Block {
	block, err := aes.NewCipher(key[:])
	if err != nil {
		panic(err) // the key's length is right
	}
	return block
}

func (k *recordKey) aead() cipher.AEAD {
	a, err := cipher.NewGCM(newBlock(k.key))
	if err != nil {
		panic(err) // the block size is right
	}
	return a
}

// openAlert decrypts an alert. ok is false for any other record, and for one that the peer did not make.
func (k *recordKey) openAlert(r record) (level, what byte, ok bool) {
	var plain []byte
	var err error
	switch body := r[r.headerLen():]; {
	case k.unified && r.unified() && r[0]&epochMask == protectedEpoch && len(body) > recordTag:
		header := k.maskSequence(append(record(nil), r[:r.headerLen()]...), body)
		plain, err = k.aead().Open(nil, k.nonce13(header), body, header)
		for len(plain) > 0 && plain[len(plain)-1] == 0 { // padding follows the type
			plain = plain[:len(plain)-1]
		}
		ok = len(plain) == alertLen+1 && plain[alertLen] == recordAlert
	case !k.unified && r[0] == recordAlert && len(body) == recordNonce+alertLen+recordTag && binary.BigEndian.Uint16(r[3:]) == 1:
		plain, err = k.aead().Open(nil, k.nonce12(r), body[recordNonce:], alertData12(r))
		ok = true
	}
	if !ok || err != nil {
		return 0, 0, false
	}
	return plain[0], plain[1], true
}

// sealAlert returns a record with an alert and the number closeSequence.
func (k *recordKey) sealAlert(level, what byte) record {
	if k.unified {
		header := record{unifiedBits | longSequence | withLength | protectedEpoch, closeSequence >> 8, closeSequence & 0xff, 0, alertLen + 1 + recordTag}
		body := k.aead().Seal(nil, k.nonce13(header), []byte{level, what, recordAlert}, header)
		return append(k.maskSequence(header, body), body...)
	}
	r := make(record, recordHead+recordNonce, recordHead+recordNonce+alertLen+recordTag)
	r[0], r[1], r[2] = recordAlert, 254, 253
	binary.BigEndian.PutUint64(r[3:], 1<<48|closeSequence)
	binary.BigEndian.PutUint16(r[11:], recordNonce+alertLen+recordTag)
	copy(r[recordHead:], r[3:11])
	return k.aead().Seal(r, k.nonce12(r), []byte{level, what}, alertData12(r))
}

func (k *recordKey) nonce12(r record) []byte {
	return append(append(make([]byte, 0, len(k.iv)), k.iv[:4]...), r[recordHead:recordHead+recordNonce]...)
}

// alertData12 returns an alert's associated data (RFC 5246 §6.2.3.3, RFC 6347 §4.1.2.1).
func alertData12(r record) []byte {
	return binary.BigEndian.AppendUint16(append(append(make([]byte, 0, recordHead), r[3:11]...), r[:3]...), alertLen)
}

// nonce13 returns the nonce for a decrypted header. A peer sends so few records that the header has their whole sequence number.
func (k *recordKey) nonce13(header record) []byte {
	nonce, sequence := k.iv, header[1:1+header.sequenceLen()]
	for i, b := range sequence {
		nonce[len(nonce)-len(sequence)+i] ^= b
	}
	return nonce[:]
}

// maskSequence encrypts or decrypts the sequence number of a header in place (RFC 9147 §4.2.3).
func (k *recordKey) maskSequence(header record, body []byte) record {
	var mask [aes.BlockSize]byte
	newBlock(k.mask).Encrypt(mask[:], body)
	for i := range header.sequenceLen() {
		header[1+i] ^= mask[i]
	}
	return header
}
