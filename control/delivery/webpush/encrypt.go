// Package webpush implements the application server's side of Web Push: requests (RFC 8030), message encryption
// (RFC 8291) and VAPID (RFC 8292). It builds requests but does not send them. Everything is safe for concurrent use.
package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
)

const (
	// PayloadMax is the maximum size of a message in bytes. Some services accept less than the 3993 bytes of RFC 8291 §4.
	PayloadMax = 2800

	recordSize = 4096
	saltSize   = 16
)

// Encrypt returns the body of a push message for a subscription.
func Encrypt(s Subscription, payload []byte) ([]byte, error) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	salt := make([]byte, saltSize)
	rand.Read(salt) // never fails
	return encrypt(s, payload, key, salt)
}

// encrypt encrypts payload as a single aes128gcm record (RFC 8291 §3.4, RFC 8188 §2).
func encrypt(s Subscription, payload []byte, key *ecdh.PrivateKey, salt []byte) ([]byte, error) {
	if len(payload) > PayloadMax {
		return nil, fmt.Errorf("the payload has %d bytes, more than %d", len(payload), PayloadMax)
	}
	receiver, err := ecdh.P256().NewPublicKey(s.Key)
	if err != nil {
		return nil, err
	}
	shared, err := key.ECDH(receiver)
	if err != nil {
		return nil, err
	}
	public := key.PublicKey().Bytes()
	aead, nonce, err := derive(shared, s, public, salt)
	if err != nil {
		return nil, err
	}
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, recordSize), []byte{byte(len(public))}, public)
	return aead.Seal(header, nonce, slices.Concat(payload, []byte{2}), nil), nil // 2 marks the last record
}

// derive returns the cipher and nonce of a message from the ECDH secret and the sender's public key.
func derive(shared []byte, s Subscription, sender, salt []byte) (aead cipher.AEAD, nonce []byte, err error) {
	material, err := hkdf.Key(sha256.New, shared, s.Auth, "WebPush: info\x00"+string(s.Key)+string(sender), 32)
	if err != nil {
		return nil, nil, err
	}
	key, err := hkdf.Key(sha256.New, material, salt, "Content-Encoding: aes128gcm\x00", 16)
	if err != nil {
		return nil, nil, err
	}
	if nonce, err = hkdf.Key(sha256.New, material, salt, "Content-Encoding: nonce\x00", 12); err != nil {
		return nil, nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, nil, err
	}
	aead, err = cipher.NewGCM(block)
	return aead, nonce, err
}

// Decrypt is the inverse of Encrypt, for mock push services. key is the private key of the subscription.
func Decrypt(s Subscription, key *ecdh.PrivateKey, body []byte) ([]byte, error) {
	const keyStart = saltSize + 5
	if len(body) < keyStart+keySize {
		return nil, fmt.Errorf("the message has only %d bytes", len(body))
	}
	sender, err := ecdh.P256().NewPublicKey(body[keyStart : keyStart+keySize])
	if err != nil {
		return nil, err
	}
	shared, err := key.ECDH(sender)
	if err != nil {
		return nil, err
	}
	aead, nonce, err := derive(shared, s, sender.Bytes(), body[:saltSize])
	if err != nil {
		return nil, err
	}
	record, err := aead.Open(nil, nonce, body[keyStart+keySize:], nil)
	return record[:max(0, len(record)-1)], err
}
