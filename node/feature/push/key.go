package push

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"rotunda/control/delivery"
	"rotunda/control/delivery/webpush"
	"rotunda/control/eventlog"
	"rotunda/internal/wait"
)

const (
	// keyCacheTime is how long a node uses the key before it reads it again. A restore can replace the key.
	keyCacheTime = 10 * time.Second
	// restoreWait is how long a node refuses to create a key in a log that has replaced another one. A new key would
	// keep the backup's key and followers from being restored.
	restoreWait = time.Hour
)

// keyEntry is the only entry of KeyStream.
type keyEntry struct {
	VAPID []byte `json:"vapid"` // the private key: a P-256 scalar
}

// keyCache is this node's copy of the VAPID key.
type keyCache struct {
	mu           wait.Mutex // guards the rest, and is held while the key is read
	key          []byte
	signer       *webpush.Signer
	readAt       time.Time
	missingSince time.Time // when this node first found no key in a replaced log
}

// PublicKey returns the mesh's VAPID public key in base64url. The first call in a mesh creates the key.
func (n *Notifier) PublicKey(ctx context.Context) (string, error) {
	if len(n.cfg.Services) == 0 {
		return "", ErrDisabled
	}
	s, err := n.signer(ctx)
	if err != nil {
		return "", err
	}
	return s.PublicKey(), nil
}

// signer returns a signer for the mesh's key, and creates the key if there is none.
func (n *Notifier) signer(ctx context.Context) (*webpush.Signer, error) {
	ctx, cancel := context.WithTimeout(ctx, tableTimeout)
	defer cancel()
	c := &n.key
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.signer != nil && n.cfg.Now().Sub(c.readAt) < keyCacheTime {
		return c.signer, nil
	}
	key, err := n.loadKey(ctx)
	if err == nil && !bytes.Equal(key, c.key) {
		c.key = key
		c.signer, err = webpush.NewSigner(key, n.cfg.Contact)
	}
	if err != nil {
		c.key, c.signer = nil, nil
		return nil, fmt.Errorf("%w: load the VAPID key: %w", delivery.ErrUnavailable, err)
	}
	c.readAt, c.missingSince = n.cfg.Now(), time.Time{}
	return c.signer, nil
}

// loadKey reads the key from the log, or creates it. The caller holds n.key.mu.
func (n *Notifier) loadKey(ctx context.Context) ([]byte, error) {
	for {
		entries, _, err := n.cfg.Log.Read(ctx, KeyStream, eventlog.Position{}, 1)
		if err != nil {
			return nil, err
		}
		if len(entries) > 0 {
			var e keyEntry
			err := json.Unmarshal(entries[0].Data, &e)
			return e.VAPID, err
		}
		if err := n.createKey(ctx); err != nil && !errors.Is(err, eventlog.ErrConflict) { // on a conflict, another node's key is used
			return nil, err
		}
	}
}

func (n *Notifier) createKey(ctx context.Context) error {
	log, err := n.cfg.Rooms.LogID(ctx)
	if err != nil {
		return err
	}
	if n.cfg.Rooms.LogReplaced(log) {
		if n.key.missingSince.IsZero() {
			n.key.missingSince = n.cfg.Now()
		}
		if n.cfg.Now().Sub(n.key.missingSince) < restoreWait {
			return errors.New("the log was replaced, and a backup may still be restored")
		}
	}
	key, err := webpush.NewKey()
	if err != nil {
		return err
	}
	data, err := json.Marshal(keyEntry{VAPID: key})
	if err != nil {
		return err
	}
	return eventlog.Commit(ctx, n.cfg.Log, KeyStream, eventlog.Batch{Records: []eventlog.Record{{ID: rand.Text(), Data: data}}, Summary: []byte("{}")})
}
