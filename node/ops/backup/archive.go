// Package backup writes and restores the backup of a node: its keys and configuration, the control log, and the mesh's recordings.
//
// A backup is a tar archive, which may be encrypted with age. It begins with about.json and ends with summary.json:
//
//	about.json    an About
//	log           the backup of the control log (package etcd), in pieces of the same name
//	data/PATH     a file that belongs at PATH in the data directory
//	file/N        the file About.Files[N], which is outside the data directory
//	summary.json  the SHA-256 of the names and contents of all other entries, and what the backup lacks
//
// A partial backup has only the keys, the configuration and the log. Every core node keeps some on its own disk, and the schedule
// writes one between its whole backups. A file's entry has its modification time, by which a restore finds its newest version.
//
// Nothing is restored from an archive before its summary has been checked. The types are not safe for concurrent use.
package backup

import (
	"archive/tar"
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"strings"
	"time"

	"filippo.io/age"
)

// Names of entries.
const (
	LogEntry     = "log"
	DataPrefix   = "data/"
	filePrefix   = "file/"
	aboutEntry   = "about.json"
	summaryEntry = "summary.json"

	recordingsDir = "recordings"
)

const (
	// format is that of a whole backup. A partial one has no avatars and no recordings, and its restore leaves those on the disk in place.
	format, partialFormat = 1, 2
	// pieceSize is the size of a stream's entries. entryMax bounds any entry; the largest file is a GeoIP database.
	pieceSize, entryMax = 4 << 20, 512 << 20
	// omissionsMax bounds the lines of a summary.
	omissionsMax = 1000
	ageMagic     = "age-encryption.org/"
)

// ErrDamaged means that the input is not a complete backup.
var ErrDamaged = errors.New("the backup is incomplete or damaged")

// Summary ends a backup.
type Summary struct {
	SHA256  string   `json:"sha256"`
	Missing []string `json:"missing,omitempty"` // what could not be included
	Notes   []string `json:"notes,omitempty"`   // what was left out on purpose
	Error   string   `json:"error,omitempty"`   // why the writer gave up
}

// Writer writes a backup.
type Writer struct {
	tar        *tar.Writer
	encrypted  io.Closer // nil without recipients
	sum        hash.Hash
	incomplete bool // Omit was called
	Summary    Summary
}

// trimLines removes the white space around each line, which a copied key often has and age refuses.
func trimLines(text string) io.Reader {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(strings.TrimSpace(line) + "\n")
	}
	return strings.NewReader(b.String())
}

// parseRecipients parses age public keys.
func parseRecipients(keys []string) (all []age.Recipient, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	//lint:ignore SA1019 Operators have X25519 keys. This function accepts post-quantum keys too.
	if all, err = age.ParseRecipients(trimLines(strings.Join(keys, "\n"))); err != nil {
		return nil, errors.New("not an age public key; copy the whole line that `rotunda keygen backup` printed")
	}
	return all, nil
}

// CheckRecipients returns an error if a key is not an age public key.
func CheckRecipients(keys []string) error {
	_, err := parseRecipients(keys)
	return err
}

// NewKey returns a secret key that decrypts backups, and its public key.
func NewKey() (secret, public string, err error) {
	//lint:ignore SA1019 A post-quantum key has 2,000 characters, and age cannot combine it with the keys that a mesh already has.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return key.String(), key.Recipient().String(), nil
}

// NewWriter begins a backup that is encrypted to the given public keys, if there are any.
func NewWriter(out io.Writer, about About, recipients []string) (*Writer, error) {
	w := &Writer{sum: sha256.New()}
	to, err := parseRecipients(recipients)
	if err != nil {
		return nil, err
	}
	if len(to) > 0 {
		encrypted, err := age.Encrypt(out, to...)
		if err != nil {
			return nil, err
		}
		out, w.encrypted = encrypted, encrypted
	}
	w.tar = tar.NewWriter(out)
	text, err := json.MarshalIndent(about, "", "  ")
	if err != nil {
		return nil, err
	}
	return w, w.add(aboutEntry, text)
}

func (w *Writer) add(name string, data []byte) error { return w.addFile(name, "", file{data: data}) }

func (w *Writer) addFile(name, _ string, f file) error {
	addToSum(w.sum, name, f.data)
	if err := w.tar.WriteHeader(&tar.Header{Name: name, Size: int64(len(f.data)), Mode: 0o600, ModTime: f.modified.Truncate(time.Second)}); err != nil {
		return err
	}
	_, err := w.tar.Write(f.data)
	return err
}

func addToSum(sum hash.Hash, name string, data []byte) {
	fmt.Fprintf(sum, "%q %d\n", name, len(data))
	sum.Write(data)
}

// Add adds a file that belongs at a slash-separated path in the data directory.
func (w *Writer) Add(path string, data []byte) error { return w.add(DataPrefix+path, data) }

// Omit records something that the backup should have and lacks.
func (w *Writer) Omit(what string) {
	w.incomplete = true
	w.Exclude(what)
}

// Exclude is like Omit, for something that this node may never read. A scheduled backup still counts as complete.
func (w *Writer) Exclude(what string) {
	if n := len(w.Summary.Missing); n < omissionsMax {
		w.Summary.Missing = append(w.Summary.Missing, what)
	} else if n == omissionsMax {
		w.Summary.Missing = append(w.Summary.Missing, "more than can be listed")
	}
}

// Note records something that a restore should tell the operator.
func (w *Writer) Note(text string) { w.Summary.Notes = append(w.Summary.Notes, text) }

// Stream returns a writer for content of unknown size. Flush it before adding anything else.
func (w *Writer) Stream(name string) *bufio.Writer {
	return bufio.NewWriterSize(writerFunc(func(piece []byte) error { return w.add(name, piece) }), pieceSize)
}

// writerFunc is an io.Writer that writes everything or fails.
type writerFunc func([]byte) error

func (f writerFunc) Write(b []byte) (int, error) { return len(b), f(b) }

// Close ends the backup. It does not close the underlying writer.
func (w *Writer) Close() error {
	w.Summary.SHA256 = hex.EncodeToString(w.sum.Sum(nil))
	text, _ := json.MarshalIndent(w.Summary, "", "  ") // strings always encode
	err := errors.Join(w.add(summaryEntry, text), w.tar.Close())
	if w.encrypted != nil {
		err = errors.Join(err, w.encrypted.Close())
	}
	return err
}

// Abort ends a backup that is already being sent, so that its reader fails with the cause.
func (w *Writer) Abort(cause error) {
	w.Summary.Error = cause.Error()
	_ = w.Close() // without a summary, the reader fails too
}

// Reader reads a backup.
type Reader struct {
	About About
	tar   *tar.Reader
	sum   hash.Hash
}

// decrypt returns the plain text of a backup. keys is the content of a key file, or empty. With keys, only a trusted backup may be unencrypted.
func decrypt(in io.Reader, keys string, trusted bool) (*bufio.Reader, error) {
	buffered := bufio.NewReader(in)
	if start, _ := buffered.Peek(len(ageMagic)); string(start) != ageMagic {
		if keys != "" && !trusted {
			return nil, errors.New("--key: the backup is not encrypted, so someone else may have written it; if you trust it, omit --key")
		}
		return buffered, nil
	}
	if keys == "" {
		return nil, errors.New("the backup is encrypted: name its key file with --key")
	}
	identities, err := age.ParseIdentities(trimLines(keys))
	if err != nil {
		return nil, errors.New("--key: not a key from `rotunda keygen backup`")
	}
	plain, err := age.Decrypt(buffered, identities...)
	if _, other := errors.AsType[*age.NoIdentityMatchError](err); other {
		return nil, errors.New("--key: the backup was encrypted to another key")
	} else if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return bufio.NewReader(plain), nil
}

// NewReader reads the beginning of a backup that is not encrypted.
func NewReader(in io.Reader) (*Reader, error) {
	r := &Reader{tar: tar.NewReader(in), sum: sha256.New()}
	name, f, err := r.next()
	if err != nil || name != aboutEntry || json.Unmarshal(f.data, &r.About) != nil {
		return nil, errors.New("this is not a backup from `rotunda backup` or `rotunda log backup`; if it is compressed, decompress it first")
	}
	if r.About.Format != format && r.About.Format != partialFormat {
		return nil, fmt.Errorf("the backup has format %d: restore it with version %s or later", r.About.Format, r.About.Version)
	}
	addToSum(r.sum, name, f.data)
	return r, nil
}

func (r *Reader) next() (name string, f file, err error) {
	h, err := r.tar.Next()
	if err == nil && h.Size > entryMax {
		err = errors.New("an entry is too large")
	}
	if err == nil {
		f.data, err = io.ReadAll(r.tar)
	}
	if err != nil {
		return "", f, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	if f.modified = h.ModTime; h.ModTime.Unix() <= 0 {
		f.modified = r.About.Taken.Truncate(time.Second)
	}
	return h.Name, f, nil
}

// each calls visit with each entry. The entries are known to be intact only when it returns no error.
func (r *Reader) each(visit func(name string, f file) error) (s Summary, err error) {
	for {
		name, f, err := r.next()
		switch {
		case err != nil:
			return s, err
		case name != summaryEntry:
			addToSum(r.sum, name, f.data)
			if err := visit(name, f); err != nil {
				return s, err
			}
		case json.Unmarshal(f.data, &s) != nil || s.SHA256 != hex.EncodeToString(r.sum.Sum(nil)):
			return s, fmt.Errorf("%w: checksum mismatch", ErrDamaged)
		case s.Error != "":
			return s, errors.New(s.Error)
		default:
			return s, nil
		}
	}
}
