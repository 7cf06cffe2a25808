// Package enroll hands a new machine what a node of the mesh needs: its certificate, the mesh's keys and a configuration, by one token in place of many
// copied files.
//
// The machine with the authority opens a Door for one node and shows its token; the new machine asks with it. They speak TLS 1.3: the new machine
// knows the door by its certificate's hash in the token, the door knows the machine by the secret in it, so nobody between them reads or changes
// anything. The node's private key never travels: it asks with a request for a certificate (PKCS #10).
//
// The invariant: a token is good for one parcel, and for as long as its door is open. A Door's Serve is called once; everything else may be called
// concurrently.
package enroll

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// prefix begins every token: whoever finds one knows what it is, and another form would have another.
	prefix = "rotunda-join-1-"
	// wordLen is the length of secret and hash in a token, in bytes: 128 bits each.
	wordLen = 16
	// requestMax and parcelMax bound what is sent, in bytes.
	requestMax = 16 << 10
	parcelMax  = 4 << 20
	// askMax bounds the whole exchange.
	askMax = 30 * time.Second
)

// Parcel is what a node gets: files by name, without folders.
type Parcel struct {
	Node  string            `json:"node"`
	Files map[string][]byte `json:"files"`
}

// Door is where one node gets its parcel.
type Door struct {
	address     string
	secret      [wordLen]byte
	certificate tls.Certificate
}

// New makes a door that will be reached at address, a host:port.
func New(address string) (*Door, error) {
	d := &Door{address: address}
	_, _ = rand.Read(d.secret[:]) // never fails
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(24 * time.Hour)} // known by its hash, and by nothing else
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	d.certificate = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	return d, nil
}

// Token is what the new machine asks with. It is a secret until it has been used.
func (d *Door) Token() string {
	pin := sha256.Sum256(d.certificate.Certificate[0])
	return prefix + base64.RawURLEncoding.EncodeToString([]byte(string(d.secret[:])+string(pin[:wordLen])+d.address))
}

// Serve waits on l for whoever has the token, and gives them what issue makes of their request for a certificate. It returns their address, after
// one parcel, or an error when ctx ends before that. An error of issue is told and costs nothing: they may ask again.
func (d *Door) Serve(ctx context.Context, l net.Listener, issue func(request []byte) (Parcel, error)) (to string, err error) {
	taken := make(chan string, 1)
	var given atomic.Bool
	s := &http.Server{
		ReadTimeout: askMax, WriteTimeout: askMax, ErrorLog: log.New(io.Discard, "", 0), // anybody can break a handshake
		TLSConfig: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{d.certificate}},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			secret, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(q.Header.Get("Authorization"), "Bearer "))
			if subtle.ConstantTimeCompare(secret, d.secret[:]) != 1 {
				http.Error(w, "this is no token of this door", http.StatusForbidden)
				return
			}
			request, err := io.ReadAll(http.MaxBytesReader(w, q.Body, requestMax))
			if err != nil {
				http.Error(w, "the request is too long, or ended too early", http.StatusBadRequest)
				return
			}
			if !given.CompareAndSwap(false, true) {
				http.Error(w, "the token has been used", http.StatusGone)
				return
			}
			parcel, err := issue(request)
			if err != nil {
				given.Store(false)
				http.Error(w, err.Error(), http.StatusUnprocessableEntity)
				return
			}
			if json.NewEncoder(w).Encode(parcel) == nil {
				taken <- q.RemoteAddr
			}
		}),
	}
	served := make(chan error, 1)
	go func() { served <- s.ServeTLS(l, "", "") }()
	select {
	case to = <-taken:
	case <-ctx.Done():
		err = ctx.Err()
	case err := <-served:
		return "", err
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), askMax)
	defer cancel()
	err = errors.Join(err, s.Shutdown(end)) // after the last byte of the parcel
	<-served
	return to, err
}

// Ask gets the parcel that a token is good for, with a request for a certificate (PEM).
func Ask(ctx context.Context, token string, request []byte) (Parcel, error) {
	coded, ok := strings.CutPrefix(strings.TrimSpace(token), prefix)
	raw, err := base64.RawURLEncoding.DecodeString(coded)
	if !ok || err != nil || len(raw) <= 2*wordLen {
		return Parcel{}, fmt.Errorf("that is no token of `rotunda certs join-token`: it begins with %s, and has to be whole", prefix)
	}
	secret, pin, address := raw[:wordLen], raw[wordLen:2*wordLen], string(raw[2*wordLen:])
	transport := &http.Transport{TLSClientConfig: &tls.Config{
		MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, // the hash below is all that counts
		VerifyConnection: func(s tls.ConnectionState) error {
			if found := sha256.Sum256(s.PeerCertificates[0].Raw); subtle.ConstantTimeCompare(found[:wordLen], pin) != 1 {
				return errors.New("somebody else answers there than who made the token")
			}
			return nil
		},
	}}
	defer transport.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+address+"/", bytes.NewReader(request))
	if err != nil {
		return Parcel{}, fmt.Errorf("the token names no address: %w", err)
	}
	q.Header.Set("Authorization", "Bearer "+base64.RawURLEncoding.EncodeToString(secret))
	answer, err := transport.RoundTrip(q)
	if err != nil {
		return Parcel{}, fmt.Errorf("%s, where the token was made (is `certs join-token` still running there, and its port open?): %w", address, err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, parcelMax))
	if err != nil {
		return Parcel{}, err
	}
	if answer.StatusCode != http.StatusOK {
		return Parcel{}, fmt.Errorf("%s refuses: %.300s", address, strings.TrimSpace(string(b)))
	}
	var p Parcel
	if err := json.Unmarshal(b, &p); err != nil || p.Files == nil {
		return Parcel{}, fmt.Errorf("what came from %s is no parcel (%v)", address, err)
	}
	return p, nil
}
