package link_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/testutils/simnet"

	"rotunda/cascade/link"
	"rotunda/cascade/peerauth"
	"rotunda/cascade/peerauth/certtest"
	"rotunda/internal/peercall"
)

// simulated returns three nodes on a network in virtual time: two of one mesh, and a stranger. Calls have time limits of seconds, which a busy
// machine exceeds in real time.
func simulated(t *testing.T) (a, b, stranger *node) {
	t.Helper()
	network := &simnet.Simnet{Router: &simnet.PerfectRouter{}}
	var conns [3]net.PacketConn
	for i := range conns {
		conns[i] = network.NewEndpoint(&net.UDPAddr{IP: net.IP{192, 0, 2, byte(i + 1)}, Port: 1}, simnet.NodeBiDiLinkSettings{Latency: time.Millisecond})
	}
	t.Cleanup(func() { network.Close() })
	ca := certtest.NewCA()
	return newNodeOn(t, ca, "a", conns[0]), newNodeOn(t, ca, "b", conns[1]), newNodeOn(t, certtest.NewCA(), "f", conns[2])
}

// What is asked is answered, whatever its size, by the node that was meant and to the one that asks.
func TestCall(t *testing.T) { synctest.Test(t, call) }

func call(t *testing.T) {
	a, b, foreign := simulated(t)
	large := bytes.Repeat([]byte("0123456789abcdef"), peercall.ResponseMax/16)
	b.answers(func(_ context.Context, from peerauth.Identity, q []byte) ([]byte, error) {
		switch string(q) {
		case "who am I":
			return []byte(from.String()), nil
		case "all":
			return large, nil
		case "too much":
			return append(large[:len(large):len(large)], 0), nil
		case "fail":
			return []byte("partial"), errors.New("the disk is full")
		}
		return nil, nil
	})
	for q, want := range map[string][]byte{"who am I": []byte(a.id.String()), "all": large, "what": nil} {
		if got, err := a.Call(t.Context(), b.address, b.id, []byte(q)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%q is answered by %d octets (%v), want %d", q, len(got), err, len(want))
		}
	}
	for q, want := range map[string]string{"fail": "the disk is full", "too much": "the limit is"} {
		got, err := a.Call(t.Context(), b.address, b.id, []byte(q))
		if got != nil || !errors.Is(err, peercall.ErrNoResult) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q returned %d bytes and %v, want the error %q", q, len(got), err, want)
		}
	}
	for _, n := range []int{0, peercall.RequestMax + 1} {
		if _, err := a.Call(t.Context(), b.address, b.id, make([]byte, n)); !errors.Is(err, link.ErrCall) {
			t.Errorf("a question of %d octets: %v, want ErrCall", n, err)
		}
	}
	if _, err := a.Call(t.Context(), b.address, peerauth.Identity{Region: "eu", ID: "c"}, []byte("all")); !errors.Is(err, link.ErrNotMember) {
		t.Errorf("another node than was meant: %v, want ErrNotMember", err)
	}
	if _, err := foreign.Call(t.Context(), b.address, b.id, []byte("all")); err == nil {
		t.Error("a stranger is answered")
	}
	if len(b.links) > 0 {
		t.Error("a call was taken for a link")
	}
}

// Whoever asks is free when it stops waiting, also from a node that does not answer; that node answers so many at once and no
// more, and all of them again afterwards.
func TestCallsAreBounded(t *testing.T) { synctest.Test(t, callsAreBounded) }

func callsAreBounded(t *testing.T) {
	a, b, _ := simulated(t)
	const most = 8
	entered := make(chan struct{}, most)
	b.answers(func(ctx context.Context, _ peerauth.Identity, _ []byte) ([]byte, error) {
		entered <- struct{}{}
		<-ctx.Done()
		return nil, nil
	})
	ctx, stop := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	for range most {
		asking.Go(func() {
			if _, err := a.Call(ctx, b.address, b.id, []byte("slow")); !errors.Is(err, context.Canceled) {
				t.Errorf("who stops waiting is told %v", err)
			}
		})
	}
	for range most {
		<-entered
	}
	if _, err := a.Call(t.Context(), b.address, b.id, []byte("slow")); !errors.Is(err, link.ErrBusy) {
		t.Errorf("one more than are answered at once: %v, want ErrBusy", err)
	}
	stop()
	asking.Wait()
	b.answers(func(context.Context, peerauth.Identity, []byte) ([]byte, error) { return []byte("here"), nil })
	for deadline := time.Now().Add(time.Minute); ; {
		got, err := a.Call(t.Context(), b.address, b.id, []byte("quick"))
		if err == nil && string(got) == "here" {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("after those who stopped waiting: %q, %v", got, err)
		}
	}
}

// A member that breaks the protocol of calls is disconnected.
func TestInvalidRequests(t *testing.T) {
	ca := certtest.NewCA()
	b := newNode(t, ca, "b")
	b.answers(func(context.Context, peerauth.Identity, []byte) ([]byte, error) {
		t.Error("it is asked")
		return nil, nil
	})
	for name, question := range map[string][]byte{"nothing": {}, "too much": make([]byte, peercall.RequestMax+1)} {
		secure := &tls.Config{Certificates: []tls.Certificate{ca.Node("eu", "x")}, NextProtos: []string{link.ALPNCall}, InsecureSkipVerify: true}
		conn, err := quic.DialAddr(t.Context(), b.address, secure, &quic.Config{EnableDatagrams: true})
		if err != nil {
			t.Fatal(err)
		}
		s, err := conn.OpenStream()
		if err != nil {
			t.Fatal(err)
		}
		s.Write(question)
		s.Close()
		_, err = io.ReadAll(s)
		var app *quic.ApplicationError
		if !errors.As(err, &app) || !app.Remote {
			t.Errorf("%s: %v, want the node to close the connection", name, err)
		}
		conn.CloseWithError(0, "")
	}
}
