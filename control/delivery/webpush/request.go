package webpush

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	// tokenLife is the lifetime of a VAPID token. RFC 8292 §2 allows 24 hours.
	tokenLife = 12 * time.Hour
	// tokensMax is the maximum number of origins whose tokens are cached.
	tokensMax = 256
)

var encode = base64.RawURLEncoding.EncodeToString

// NewKey returns a new VAPID private key.
func NewKey() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return key.Bytes()
}

// Signer builds requests that are signed with a VAPID key.
type Signer struct {
	key     *ecdsa.PrivateKey
	public  string
	contact string

	mu     sync.Mutex                    // guards tokens
	tokens *simplelru.LRU[string, token] // by origin; services ask senders to reuse tokens
}

type token struct {
	text  string
	renew time.Time
}

// NewSigner returns a Signer for a key from NewKey. contact is the operator's mailto: or https: address.
func NewSigner(key []byte, contact string) (*Signer, error) {
	private, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), key)
	if err != nil {
		return nil, err
	}
	tokens, _ := simplelru.NewLRU[string, token](tokensMax, nil) // fails only if the size is not positive
	public, err := private.PublicKey.Bytes()
	return &Signer{key: private, public: encode(public), contact: contact, tokens: tokens}, err
}

// PublicKey returns the key that browsers subscribe with, in base64url.
func (s *Signer) PublicKey() string { return s.public }

// token returns a JWT for a push service's origin (RFC 8292 §2).
func (s *Signer) token(now time.Time, origin string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t, _ := s.tokens.Get(origin); now.Before(t.renew) {
		return t.text, nil
	}
	claims, err := json.Marshal(map[string]any{"aud": origin, "exp": now.Add(tokenLife).Unix(), "sub": s.contact})
	if err != nil {
		return "", err
	}
	signed := encode([]byte(`{"typ":"JWT","alg":"ES256"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(signed))
	r, v, err := ecdsa.Sign(rand.Reader, s.key, digest[:])
	if err != nil {
		return "", err
	}
	t := token{text: signed + "." + encode(append(r.FillBytes(make([]byte, 32)), v.FillBytes(make([]byte, 32))...)), renew: now.Add(tokenLife / 2)}
	s.tokens.Add(origin, t)
	return t.text, nil
}

// Message is a push message.
type Message struct {
	Payload []byte
	Tag     string        // a message replaces an undelivered one with the same tag
	TTL     time.Duration // how long the service keeps the message for a device that is offline
}

// Request returns the request that delivers m to a subscription (RFC 8030 §5).
func (s *Signer) Request(ctx context.Context, now time.Time, to Subscription, m Message) (*http.Request, error) {
	u, ok := parseEndpoint(to.Endpoint)
	if !ok {
		return nil, ErrInvalid
	}
	jwt, err := s.token(now, u.Scheme+"://"+u.Host)
	if err != nil {
		return nil, err
	}
	body, err := Encrypt(to, m.Payload)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	// The service can read the topic. The secret keeps it from recognizing the tag, and from linking a room's subscribers.
	topic := sha256.Sum256(append([]byte(m.Tag), to.Auth...))
	r.Header.Set("Authorization", "vapid t="+jwt+", k="+s.public)
	r.Header.Set("Content-Encoding", "aes128gcm")
	r.Header.Set("Content-Type", "application/octet-stream")
	r.Header.Set("TTL", strconv.Itoa(int(m.TTL.Seconds())))
	r.Header.Set("Topic", encode(topic[:24])) // at most 32 characters
	r.Header.Set("Urgency", "high")
	r.Header.Set("User-Agent", "rotunda-push/1")
	return r, nil
}
