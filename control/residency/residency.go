// Package residency keeps the content of rooms inside regions. The control log lies on nodes of any region and all nodes read
// its directory, so what belongs to a fenced room is sealed before it is appended: with a random key of the room's own, which
// is sealed in turn for the key of each of its regions. Only nodes of a region have that region's private key.
//
// The public keys are in the log too, in a chain beside the rooms', each with a proof by the mesh's authority. A node adds
// its region's when it starts; so a room can be fenced to any region that ever had a node, whether one is up or not.
//
// The invariant: nothing but the room's id, its regions, and the number, size and time of what happens in it can be told
// from what a Lock has sealed without a private key of one of the regions.
//
// All functions and methods may be called concurrently.
package residency

import (
	"bytes"
	"context"
	"crypto/ecdh"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/logstate"
	"rotunda/internal/wait"
)

// Chain is the name of the chain of the regions' keys in the control log. No room has it.
const Chain rotunda.RoomID = "_regions"

// Bounds of that chain.
const (
	proofMax  = 4 << 10 // bytes of one proof
	proofsMax = 4096    // of regions, times rotations of their keys
)

// writeTimeout limits a write to the key stream.
const writeTimeout = 10 * time.Second

// A node that has just joined has its region's key in the log within startMax. Whoever needs it looks every startPoll.
const (
	startMax  = 3 * time.Second
	startPoll = 50 * time.Millisecond
)

var (
	// ErrNoKey: this node has no key of its region, so it can neither make nor read a fenced room.
	ErrNoKey = errors.New("this node has no region key")
	// ErrUnknownRegion: no node of a region has ever been in the mesh with a key, so nothing can be sealed for it.
	ErrUnknownRegion = errors.New("no node of that region has ever joined this mesh")
)

// Outside is the error of who wants into a room from outside of its regions.
type Outside struct{ Fence rotunda.Fence }

func (o *Outside) Error() string {
	return fmt.Sprintf("the room is restricted to the regions %v", []rotunda.Region(o.Fence))
}

// Is makes all of them one for errors.Is.
func (o *Outside) Is(target error) bool {
	_, ok := target.(*Outside)
	return ok
}

// Prover verifies a proof against the trusted CAs, and returns the region and its public key.
type Prover func(proof []byte) (rotunda.Region, *ecdh.PublicKey, error)

// Config is what a Ring needs.
type Config struct {
	Region rotunda.Region
	// Keys are the private P-256 keys of the node's region, the newest first; older ones open older rooms. None: the node
	// has no part in fenced rooms.
	Keys []*ecdh.PrivateKey
	// Proof proves the public half of the first key.
	Proof []byte
	Prove Prover
	Log   eventlog.Log
	// Present reports whether a node of a region is in the mesh now. Without it, no key is waited for.
	Present func(rotunda.Region) bool
	// RoomKey is set only on an edge, which has no Keys. It returns the key of a room that the edge serves, or nil.
	RoomKey func(rotunda.RoomID) []byte
}

// Ring is the keys that this node has and knows.
type Ring struct {
	cfg    Config
	own    atomic.Pointer[ownKeys] // replaces the Keys, Proof and Prove of cfg
	stream *logstate.OnDemand[regionKeys]
	lost   []eventlog.Entry // entries of a replaced log that the current one may lack; guarded by the stream's lock
}

// ownKeys are the arguments of SetKeys.
type ownKeys struct {
	private []hpke.PrivateKey
	public  *ecdh.PublicKey // of the first private key; nil if there is none
	proof   []byte
	prove   Prover
}

// regionKeys is the state of the key stream.
type regionKeys struct {
	public map[rotunda.Region]*ecdh.PublicKey // the newest trusted key of each region
	proofs [][]byte                           // one for each entry, trusted or not; nil if it is too large
}

// New returns a Ring.
func New(cfg Config) (*Ring, error) {
	r := &Ring{cfg: cfg}
	r.stream = logstate.NewOnDemand(logstate.Config[regionKeys]{
		Log: cfg.Log, Stream: Chain, Summary: []byte("{}"), Apply: r.apply,
		New: func() *regionKeys { return &regionKeys{public: map[rotunda.Region]*ecdh.PublicKey{}} },
	}, func(old logstate.Replica[regionKeys]) { r.lost = append(r.lost, old.Tail.Copy().Entries...) })
	if err := r.SetKeys(cfg.Keys, cfg.Proof, cfg.Prove); err != nil {
		return nil, err
	}
	return r, nil
}

// SetKeys replaces Config.Keys, Config.Proof and Config.Prove. It verifies all published keys again, so new rooms are sealed only for
// keys that prove accepts. Call Publish afterwards.
func (r *Ring) SetKeys(keys []*ecdh.PrivateKey, proof []byte, prove Prover) error {
	own := &ownKeys{proof: proof, prove: prove}
	for _, k := range keys {
		key, err := hpke.NewDHKEMPrivateKey(k)
		if err != nil {
			return fmt.Errorf("region key: %w", err)
		}
		own.private, own.public = append(own.private, key), keys[0].PublicKey()
	}
	r.stream.Update(func(current *logstate.Replica[regionKeys]) {
		r.own.Store(own)
		clear(current.State.public)
		for _, proof := range current.State.proofs {
			current.State.adopt(proof, prove)
		}
	})
	return nil
}

// Publish adds the node's region key to the chain, unless the newest one of the region there is the same.
func (r *Ring) Publish(ctx context.Context) error {
	own := r.own.Load()
	if own.public == nil {
		return nil
	}
	if err := r.read(ctx); err != nil {
		return err
	}
	id := sha256.Sum256(own.proof)
	return r.write(ctx, func(s *regionKeys) ([]eventlog.Record, error) {
		if known := s.public[r.cfg.Region]; known != nil && known.Equal(own.public) {
			return nil, nil
		}
		if len(s.proofs) >= proofsMax {
			return nil, fmt.Errorf("the mesh already has %d region keys", len(s.proofs))
		}
		return []eventlog.Record{{ID: hex.EncodeToString(id[:16]), Data: own.proof}}, nil
	})
}

// write appends to the key stream. Like the other errors of a Ring, a failed write wraps an error of package eventlog.
func (r *Ring) write(ctx context.Context, decide func(*regionKeys) ([]eventlog.Record, error)) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := r.stream.Write(ctx, func(current logstate.Replica[regionKeys]) ([]eventlog.Record, error) { return decide(current.State) })
	if errors.Is(err, logstate.ErrUnavailable) || errors.Is(err, logstate.ErrUnknownOutcome) { // repeating the write is harmless
		return fmt.Errorf("%w: %w", eventlog.ErrUnavailable, err)
	}
	return err
}

// read applies the new entries of the key stream. If the log was replaced, read also appends the newest lost key of
// each region that has none in the new log.
func (r *Ring) read(ctx context.Context) error {
	if err := r.stream.Refresh(ctx); err != nil {
		return err
	}
	var lost []eventlog.Entry
	r.stream.View(func(*regionKeys) { lost = r.lost })
	if len(lost) == 0 {
		return nil
	}
	for _, e := range slices.Backward(lost) {
		region, _, err := r.own.Load().prove(e.Data)
		if err != nil || r.publicKey(region) != nil {
			continue
		}
		err = r.write(ctx, func(s *regionKeys) ([]eventlog.Record, error) {
			if s.public[region] != nil {
				return nil, nil
			}
			return []eventlog.Record{e.Record}, nil
		})
		if err != nil {
			return err
		}
	}
	r.stream.Update(func(*logstate.Replica[regionKeys]) {
		if len(r.lost) == len(lost) { // otherwise the log was replaced again, or a concurrent call has finished
			r.lost = nil
		}
	})
	return nil
}

func (r *Ring) apply(s *regionKeys, e eventlog.Entry) {
	if len(e.Data) > proofMax {
		e.Data = nil
	}
	s.proofs = append(s.proofs, e.Data)
	s.adopt(e.Data, r.own.Load().prove)
}

// adopt makes the key in a proof the newest of its region, if its CA is trusted.
func (s *regionKeys) adopt(proof []byte, prove Prover) {
	if region, key, err := prove(proof); err == nil {
		s.public[region] = key
	}
}

// publicKey returns the newest known key of a region, or nil.
func (r *Ring) publicKey(region rotunda.Region) (key *ecdh.PublicKey) {
	r.stream.View(func(s *regionKeys) { key = s.public[region] })
	return key
}

// Repair compares the chain in the log with this node's copy and puts right what it can, see eventlog.Tail.Repair.
func (r *Ring) Repair(ctx context.Context) ([]string, error) {
	if err := r.read(ctx); err != nil && !errors.Is(err, eventlog.ErrBroken) {
		return nil, err
	}
	return r.stream.Repair(ctx)
}

// Regions lists, in order, the regions that a room may be kept in: those that ever had a node with a key in the mesh. Errors are
// ErrNoKey, where this node makes no fenced rooms, and the log's.
func (r *Ring) Regions(ctx context.Context) ([]rotunda.Region, error) {
	if r == nil || len(r.own.Load().private) == 0 {
		return nil, ErrNoKey
	}
	if err := r.read(ctx); err != nil {
		return nil, err
	}
	var regions []rotunda.Region
	r.stream.View(func(s *regionKeys) { regions = slices.Sorted(maps.Keys(s.public)) })
	return regions, nil
}

// started reads the chain until it has the keys of all the regions whose nodes are in the mesh, for startMax at most.
func (r *Ring) started(ctx context.Context, regions []rotunda.Region) error {
	starting := func(region rotunda.Region) bool {
		return r.publicKey(region) == nil && r.cfg.Present != nil && r.cfg.Present(region)
	}
	for began := time.Now(); ; {
		if err := r.read(ctx); err != nil {
			return err
		}
		if !slices.ContainsFunc(regions, starting) || time.Since(began) >= startMax {
			return nil
		}
		if !wait.Sleep(ctx, startPoll) {
			return ctx.Err()
		}
	}
}

// Make makes the lock of a new room. Errors wrap ErrNoKey, ErrUnknownRegion or rotunda.ErrBadID, or are the log's.
func (r *Ring) Make(ctx context.Context, room rotunda.RoomID, fence rotunda.Fence) (*Lock, error) {
	if len(r.own.Load().private) == 0 {
		return nil, ErrNoKey
	}
	if err := fence.Valid(); err != nil {
		return nil, err
	}
	if err := r.started(ctx, fence); err != nil {
		return nil, err
	}
	key := make([]byte, keySize)
	_, _ = rand.Read(key) // never fails
	header := []byte{byte(len(fence))}
	info := keyInfo(room, fence)
	kdf, aead := suite()
	for _, region := range fence {
		public := r.publicKey(region)
		if public == nil {
			return nil, fmt.Errorf("%s: %w", region, ErrUnknownRegion)
		}
		to, err := hpke.NewDHKEMPublicKey(public)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", region, err)
		}
		sealed, err := hpke.Seal(to, kdf, aead, info, key)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", region, err)
		}
		header = append(append(append(header, byte(len(region))), region...), sealed...)
	}
	return newLock(room, fence, header, key)
}

// Lock returns the lock of a room from an envelope of it that has a header. The error is *Outside where this node may not
// read it, and else wraps ErrSealed.
func (r *Ring) Lock(room rotunda.RoomID, envelope []byte) (*Lock, error) {
	header, _, err := split(envelope)
	if err != nil {
		return nil, err
	}
	fence, sealed, err := parseHeader(header)
	if err != nil {
		return nil, err
	}
	if r != nil && r.cfg.RoomKey != nil {
		if key := r.cfg.RoomKey(room); key != nil {
			return newLock(room, fence, header, key)
		}
	}
	info := keyInfo(room, fence)
	kdf, aead := suite()
	for i, region := range fence {
		if r == nil || region != r.cfg.Region {
			continue
		}
		for _, private := range r.own.Load().private {
			if key, err := hpke.Open(private, kdf, aead, info, sealed[i]); err == nil && len(key) == keySize {
				return newLock(room, fence, header, key)
			}
		}
	}
	return nil, &Outside{fence}
}

// Same reports whether an envelope has this lock's header.
func (l *Lock) Same(envelope []byte) bool {
	header, _, err := split(envelope)
	return err == nil && bytes.Equal(header, l.header)
}
