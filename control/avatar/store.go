package avatar

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"rotunda"
	"rotunda/control/budget"
	"rotunda/control/logstate"
	"rotunda/internal/jobstatus"
	"rotunda/internal/network"
	"rotunda/internal/wait"
)

// Bounds of a store.
const (
	// storeMax is how many bytes of pictures a node keeps; the least recently used go first. Current uploads to this node stay.
	storeMax = 256 << 20
	// fetchMax is how long another node may take to hand a picture over, and peersMax how many are asked.
	fetchMax = 2 * time.Second
	peersMax = 4
	// missingLife is for how long a picture that nobody had is not asked for again, missingMax how many such are remembered.
	missingLife = 30 * time.Second
	missingMax  = 4096
	// decodersMax is how many uploads are decoded at once. Each takes up to 60 MiB.
	decodersMax = 2
	// evictionsMax is how many avatars are considered for eviction when one is added. Each may cost a read of the log.
	evictionsMax = 16
)

// Config configures a Store.
type Config struct {
	Folder  string                  // made where it does not exist
	Self    rotunda.NodeID          // this node, which is not asked
	Members func() []rotunda.Member // whom to ask for pictures; nil: nobody
	Network network.Network         // used if Client is nil; nil: the system's
	Client  *http.Client            // nil: one that follows no redirect and uses no proxy
	Now     func() time.Time        // nil: time.Now
	Jobs    *jobstatus.Board        // receives the results of deletions; may be nil

	// Shown is people.Store.Shown. Only the avatars that a profile shows are served and kept.
	Shown func(context.Context, Hash) (origin rotunda.NodeID, ok bool, err error)
}

// Store keeps pictures in a folder, as a cache with a bound: what is missing here is fetched from another node, first of
// all from the one that took it, and believed because of its hash. Only members of the mesh are ever asked, never an
// address that somebody sent.
type Store struct {
	cfg      Config
	root     *os.Root
	bytesMax int64
	decoding *wait.Slots // of the node
	sending  *wait.Slots // of each sender

	mu      sync.Mutex // guards the rest
	kept    map[Hash]*keptPicture
	bytes   int64
	clock   uint64 // counts uses
	running map[Hash]*fetching
	missing *lru.Cache[Hash, time.Time] // when a fetch last failed
}

type keptPicture struct {
	size int64
	used uint64

	uploadedAt  time.Time // zero unless it was uploaded to this process
	removed     bool      // a profile has stopped showing it, or may never have shown it
	checkedAt   time.Time // when it was last looked up
	unusedSince time.Time // of the first of consecutive lookups that found no profile
}

type fetching struct {
	done    chan struct{} // closed when the rest is set
	picture []byte
	err     error
}

// Open opens the folder of pictures. Close it.
func Open(cfg Config) (*Store, error) {
	if err := os.MkdirAll(cfg.Folder, 0o700); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(cfg.Folder)
	if err != nil {
		return nil, err
	}
	if cfg.Client == nil {
		cfg.Client = &http.Client{
			Transport: &http.Transport{
				DialContext: network.DialContext(cfg.Network, network.DialOptions{}), ForceAttemptHTTP2: true,
				MaxResponseHeaderBytes: 16 << 10, MaxIdleConnsPerHost: 1, IdleConnTimeout: 10 * time.Second,
			},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		}
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	missing, _ := lru.New[Hash, time.Time](missingMax) // fails only for a size below 1
	g := &Store{
		cfg: cfg, root: root, bytesMax: storeMax, decoding: wait.NewSlots(decodersMax), sending: wait.NewSlots(1), kept: map[Hash]*keptPicture{},
		running: map[Hash]*fetching{}, missing: missing,
	}
	if err := g.scan(); err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return g, nil
}

// Close lets go of the folder.
func (g *Store) Close() error {
	g.cfg.Client.CloseIdleConnections()
	return g.root.Close()
}

// scan takes stock of the folder, the files written last counting as used last.
func (g *Store) scan() error {
	folder, err := g.root.Open(".")
	if err != nil {
		return err
	}
	defer folder.Close()
	files, err := folder.ReadDir(-1)
	if err != nil {
		return err
	}
	infos := make([]os.FileInfo, 0, len(files))
	for _, f := range files {
		info, err := f.Info()
		if err == nil && Hash(f.Name()).Valid() && info.Mode().IsRegular() {
			infos = append(infos, info)
		} else if err == nil && !info.IsDir() { // left by an interrupted write; a directory such as lost+found is not ours
			err = g.root.Remove(f.Name())
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	slices.SortFunc(infos, func(a, b os.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for _, info := range infos {
		g.clock++
		g.kept[Hash(info.Name())] = &keptPicture{size: info.Size(), used: g.clock}
		g.bytes += info.Size()
	}
	return nil
}

// square calls Square when it is the upload's turn.
func (g *Store) square(ctx context.Context, upload []byte, senders []string) ([]byte, error) {
	if _, err := codecOf(upload); err != nil { // a refusal does not wait
		return nil, err
	}
	busy := fmt.Errorf("other avatars are being processed: %w", logstate.ErrUnavailable)
	for _, sender := range senders {
		free, ok := g.sending.Take(ctx, sender)
		if !ok {
			return nil, busy
		}
		defer free()
	}
	free, ok := g.decoding.Take(ctx, "")
	if !ok {
		return nil, busy
	}
	defer free()
	return Square(upload)
}

// Add makes a picture of an upload, keeps it and returns its name. senders identify who has sent it, from the user to their address. Each has
// one upload decoded at a time, so that none occupies all decoders. Errors: ErrInvalid; logstate.ErrUnavailable if ctx ends before the upload's turn.
func (g *Store) Add(ctx context.Context, upload []byte, senders ...string) (Hash, error) {
	picture, err := g.square(ctx, upload, senders)
	if err != nil {
		return "", err
	}
	h := HashOf(picture)
	if err = g.keep(ctx, h, picture, true); err == nil {
		budget.Stored(ctx, int64(len(picture)))
	}
	return h, err
}

// Here is the picture if this node has it. The error wraps ErrUnknown where it has not, and logstate.ErrUnavailable if it cannot be read now.
func (g *Store) Here(h Hash) ([]byte, error) {
	g.mu.Lock()
	k := g.kept[h]
	if k != nil {
		g.clock++
		k.used = g.clock
	}
	g.mu.Unlock()
	if k == nil {
		return nil, fmt.Errorf("picture: %w", ErrUnknown)
	}
	picture, err := g.root.ReadFile(string(h))
	if err == nil && HashOf(picture) == h {
		return picture, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) { // the file may be intact, and the only copy
		return nil, fmt.Errorf("picture: %w: %v", logstate.ErrUnavailable, err)
	}
	g.drop(h) // gone or damaged: another node's is as good
	return nil, fmt.Errorf("picture: %w", ErrUnknown)
}

// Get is the picture, fetched from another node where this one has not got it. The error wraps ErrUnknown where nobody
// has, and for pictures that no profile shows.
func (g *Store) Get(ctx context.Context, h Hash) ([]byte, error) {
	if !h.Valid() {
		return nil, fmt.Errorf("picture: %w", ErrUnknown)
	}
	origin, shown, lookupErr := g.cfg.Shown(ctx, h)
	if !shown && lookupErr == nil {
		return nil, fmt.Errorf("picture: %w", ErrUnknown)
	}
	if picture, err := g.Here(h); err == nil {
		return picture, nil
	}
	if lookupErr != nil {
		return nil, lookupErr
	}
	g.mu.Lock()
	if g.kept[h] != nil { // since it was looked for
		g.mu.Unlock()
		return g.Here(h)
	}
	f := g.running[h]
	if f == nil {
		if at, ok := g.missing.Get(h); ok && g.cfg.Now().Sub(at) < missingLife {
			g.mu.Unlock()
			return nil, fmt.Errorf("picture: %w", ErrUnknown)
		}
		f = &fetching{done: make(chan struct{})}
		g.running[h] = f
		g.mu.Unlock()
		g.fetch(ctx, origin, h, f)
		return f.picture, f.err
	}
	g.mu.Unlock()
	if !wait.Receive(ctx, f.done) {
		return nil, fmt.Errorf("picture: %w", logstate.ErrUnavailable)
	}
	return f.picture, f.err
}

// fetch asks other nodes for the picture, and tells everybody who waits for it.
func (g *Store) fetch(ctx context.Context, origin rotunda.NodeID, h Hash, f *fetching) {
	// Whoever asked first may leave; the others still wait.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*fetchMax)
	defer cancel()
	f.err = fmt.Errorf("picture: %w", ErrUnknown)
	for _, m := range g.peers(origin) {
		picture, err := g.ask(ctx, m, h)
		if err == nil {
			f.picture, f.err = picture, nil
			_ = g.keep(ctx, h, picture, false) // a full disk keeps nobody from seeing it
			break
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.running, h)
	if f.err != nil {
		g.missing.Add(h, g.cfg.Now())
	}
	close(f.done)
}

// peers are whom to ask, the node that took the picture first.
func (g *Store) peers(origin rotunda.NodeID) []rotunda.Member {
	if g.cfg.Members == nil {
		return nil
	}
	list := slices.DeleteFunc(slices.Clone(g.cfg.Members()), func(m rotunda.Member) bool {
		return m.ID == g.cfg.Self || !m.State.Up() || m.Addresses.HTTP == ""
	})
	slices.SortStableFunc(list, func(a, b rotunda.Member) int {
		switch {
		case a.ID == origin && b.ID != origin:
			return -1
		case b.ID == origin && a.ID != origin:
			return 1
		}
		return 0
	})
	return list[:min(len(list), peersMax)]
}

// ask fetches a picture from one node, which does not ask others.
func (g *Store) ask(ctx context.Context, m rotunda.Member, h Hash) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchMax)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, m.Addresses.HTTP+"/v1/avatars/"+string(h)+"?here=true", nil)
	if err != nil {
		return nil, err
	}
	res, err := g.cfg.Client.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s responded with status %d: %w", m.ID, res.StatusCode, ErrUnknown)
	}
	picture, err := io.ReadAll(io.LimitReader(res.Body, PictureMax+1))
	if err != nil {
		return nil, err
	}
	if HashOf(picture) != h {
		return nil, fmt.Errorf("%s returned a different picture: %w", m.ID, ErrInvalid)
	}
	return picture, nil
}

// keep stores an avatar, and evicts others if the store is full.
func (g *Store) keep(ctx context.Context, h Hash, picture []byte, uploaded bool) error {
	g.mu.Lock()
	have := g.noteUse(h, uploaded)
	g.mu.Unlock()
	if have {
		return nil
	}
	// A file that is cut short by a crash does not fit its name, and is found out when it is read.
	if err := g.root.WriteFile(string(h), picture, 0o600); err != nil {
		return fmt.Errorf("store a picture: %w", err)
	}
	g.mu.Lock()
	if g.kept[h] == nil {
		g.kept[h] = &keptPicture{size: int64(len(picture)), checkedAt: g.cfg.Now()}
		g.bytes += int64(len(picture))
	}
	g.noteUse(h, uploaded)
	g.missing.Remove(h)
	g.mu.Unlock()
	g.evict(ctx, h)
	return nil
}

// noteUse marks an avatar as recently used, and reports whether it is stored. The caller holds g.mu.
func (g *Store) noteUse(h Hash, uploaded bool) bool {
	k := g.kept[h]
	if k == nil {
		return false
	}
	g.clock++
	if k.used = g.clock; uploaded {
		k.uploadedAt, k.removed = g.cfg.Now(), true // the write of the profile may fail
	}
	return true
}

// evict deletes the least recently used avatars other than added, while the store exceeds its size.
func (g *Store) evict(ctx context.Context, added Hash) {
	g.mu.Lock()
	excess := g.bytes - g.bytesMax
	var candidates []Hash
	if excess > 0 {
		candidates = slices.SortedFunc(maps.Keys(g.kept), func(a, b Hash) int { return cmp.Compare(g.kept[a].used, g.kept[b].used) })
	}
	g.mu.Unlock()
	for _, old := range candidates[:min(len(candidates), evictionsMax)] {
		if excess <= 0 || old == added {
			return
		}
		origin, shown, err := g.cfg.Shown(ctx, old)
		if err != nil {
			return
		}
		if !shown || origin != g.cfg.Self {
			excess -= g.drop(old)
			continue
		}
		g.mu.Lock()
		g.noteUse(old, false) // an upload to this node may have no other copy, so the next eviction looks at others
		g.mu.Unlock()
	}
}

// drop deletes a picture and returns its size.
func (g *Store) drop(h Hash) (size int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.bytes
	_ = g.remove(h) // a file that remains stays listed
	return before - g.bytes
}

// remove deletes an avatar's file. The caller holds g.mu.
func (g *Store) remove(h Hash) error {
	if err := g.root.Remove(string(h)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if k := g.kept[h]; k != nil {
		g.bytes -= k.size
		delete(g.kept, h)
	}
	return nil
}
