package admin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net"
	"net/http"
	"os/user"
	"slices"
	"strconv"
	"strings"

	"rotunda/control/audit"
	"rotunda/internal/localsocket"
)

// EnvKeyFile names the environment variable with the path of a caller's key.
const EnvKeyFile = "ROTUNDA_ADMIN_KEY_FILE"

// socketHeader names the node's local socket in a response with the status 401.
const socketHeader = "Rotunda-Socket"

const keyAdvice = "run `rotunda keygen admin`, which prints the command with which root accepts the key"

var (
	errNoKey = &Error{Status: http.StatusUnauthorized, Text: "the admin port needs a key: " + keyAdvice +
		". On the node's machine, root and the node's user need none with the commands of the node's release or a later one"}
	errKey  = &Error{Status: http.StatusUnauthorized, Text: "the key is not in this node's admin.keys: ask root to add it, or use sudo on the node's machine"}
	errUser = &Error{Status: http.StatusUnauthorized, Text: "only root and the node's own user may do this on the node's machine, so use sudo there. " +
		"Other users need a key that is in this node's admin.keys: " + keyAdvice}
)

// NewKey returns a secret key for the admin port, and its entry for admin.keys.
func NewKey() (secret, hash string) {
	secret = "rotunda-admin-" + rand.Text() + rand.Text()
	return secret, HashKey(secret)
}

// HashKey returns the entry of admin.keys that accepts a key.
func HashKey(secret string) string { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(secret))) }

// KeyName returns the name of an entry of admin.keys in the audit log, which is its beginning. It returns any other text unchanged.
func KeyName(hash string) string {
	if lower := strings.ToLower(hash); strings.HasPrefix(lower, "sha256:") {
		return lower[:min(len(lower), len("sha256:")+12)]
	}
	return hash
}

// Callers decides who may use the routes other than those for monitoring. TCP needs a key, and the local socket needs root or the node's user.
type Callers struct {
	Keys   func() []string // the current admin.keys
	Local  localsocket.Sockets
	Socket net.Listener // opened by Local; nil if the system has no local sockets
}

// peerKey is the context key of a localPeer. A TCP connection has none.
type peerKey struct{}

type localPeer struct {
	uid        int
	privileged bool
}

// Identify makes a server that listens on both TCP and c.Socket record the user of each local connection.
func (c Callers) Identify(s *http.Server) {
	s.BaseContext = func(l net.Listener) context.Context {
		if l == c.Socket {
			return context.WithValue(context.Background(), peerKey{}, localPeer{})
		}
		return context.Background()
	}
	s.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		if ctx.Value(peerKey{}) == nil {
			return ctx
		}
		uid, privileged := c.Local.Peer(conn)
		return context.WithValue(ctx, peerKey{}, localPeer{uid, privileged})
	}
}

// authenticate returns the caller of a request, or the reason for refusing it.
func (c Callers) authenticate(r *http.Request) (audit.Caller, *Error) {
	if peer, local := r.Context().Value(peerKey{}).(localPeer); local {
		if !peer.privileged {
			return audit.Caller{}, errUser
		}
		caller := audit.Caller{ID: fmt.Sprint("uid:", peer.uid)}
		if u, err := user.LookupId(strconv.Itoa(peer.uid)); err == nil { // a container has no names
			caller.Name = u.Username
		}
		return caller, nil
	}
	key, hasKey := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	switch hash := HashKey(key); {
	case !hasKey:
		return audit.Caller{}, errNoKey
	case !slices.ContainsFunc(c.Keys(), func(h string) bool { return strings.EqualFold(h, hash) }):
		return audit.Caller{}, errKey
	default:
		address, _, _ := net.SplitHostPort(r.RemoteAddr)
		return audit.Caller{ID: KeyName(hash), Address: address}, nil
	}
}

// challenge sets the headers of a response with the status 401.
func (c Callers) challenge(h http.Header) {
	h.Set("WWW-Authenticate", "Bearer")
	if c.Socket != nil {
		h.Set(socketHeader, c.Socket.Addr().String())
	}
}
