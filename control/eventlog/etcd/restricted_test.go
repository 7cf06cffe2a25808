package etcd

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"log/slog"
	"math/big"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// intermediate limits a's path length to zero, and returns the files of a client that an intermediate CA certified.
func (a *authority) intermediate(t *testing.T) TLS {
	t.Helper()
	sub := &authority{dir: t.TempDir(), key: newKey(t)}
	sign := func(subject *authority, name string) {
		template := &x509.Certificate{
			SerialNumber: big.NewInt(3), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
			IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
		}
		der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &subject.key.PublicKey, a.key)
		if err == nil {
			subject.cert, err = x509.ParseCertificate(der)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	sign(a, a.cert.Subject.CommonName)
	sign(sub, "issuer")
	files := sub.node(t, "edge")
	files.CA = a.write(t, "ca.pem", "CERTIFICATE", a.cert.Raw)
	leaf, errLeaf := os.ReadFile(files.Cert)
	issuer, errIssuer := os.ReadFile(sub.write(t, "issuer.pem", "CERTIFICATE", sub.cert.Raw))
	if err := errors.Join(errLeaf, errIssuer, os.WriteFile(files.Cert, slices.Concat(leaf, issuer), 0o600)); err != nil {
		t.Fatal(err)
	}
	return files
}

func TestRestrictedClients(t *testing.T) {
	c := newCluster(t, 2)
	edge := c.authority.intermediate(t)
	var expired, removed atomic.Bool
	for i := range c.configs {
		c.configs[i].Restricted = Restricted{ReadOnly: []rotunda.RoomID{"_tokens"}, Admit: func([]*x509.Certificate) error {
			if expired.Load() {
				return errors.New("expired")
			}
			return nil
		}}
		c.configs[i].Restricted.AdmitPermanent = func(leaf *x509.Certificate) error {
			if removed.Load() && leaf.Subject.CommonName == "permanent" {
				return errors.New("removed")
			}
			return nil
		}
	}
	member := c.open(t)[0]
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	connect := func(files TLS) *Log {
		return open(t, Config{Endpoints: c.endpoints, TLS: files, Logger: slog.New(slog.DiscardHandler)})
	}
	restricted, permanent := connect(edge), connect(c.authority.node(t, "permanent"))
	appendUntilKept(t, restricted, "room", restrictedHead(ctx, t, restricted, "room"), "written by a restricted client")
	appendUntilKept(t, permanent, "_tokens", restrictedHead(ctx, t, permanent, "_tokens"), "written by a permanent node")
	if restrictedHead(ctx, t, restricted, "_tokens").Seq != 1 {
		t.Error("a restricted client cannot read a read-only stream")
	}
	client := restricted.client()
	members, err := client.MemberList(ctx)
	if err != nil {
		t.Fatal(err)
	}
	txn := func(op clientv3.Op) error { _, err := client.Txn(ctx).Then(op).Commit(); return err }
	errorOf := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"add a member":     errorOf(client.MemberAddAsLearner(ctx, []string{"https://" + ports(t, 1)[0]})),
		"remove a member":  errorOf(client.MemberRemove(ctx, members.Members[0].ID)),
		"move a member":    errorOf(client.MemberUpdate(ctx, members.Members[0].ID, members.Members[0].PeerURLs)),
		"promote a member": errorOf(client.MemberPromote(ctx, members.Members[0].ID)),
		"add a user":       errorOf(client.UserAdd(ctx, "root", "secret")),
		"compact":          errorOf(client.Compact(ctx, 1)),
		"put":              errorOf(client.Put(ctx, headKey("_tokens"), "")),
		"write":            txn(clientv3.OpPut(entryKey("_tokens", 2), "")),
		"write a row":      restricted.Table("_tokens").Update(ctx, eventlog.Update{Put: []eventlog.Row{{Key: "a", Value: []byte("b")}}}),
		"delete a row":     restricted.Table("_tokens").Update(ctx, eventlog.Update{Delete: []string{"a"}}),
		"nested delete":    txn(clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpDelete(headKey("_tokens"))}, nil)),
		"delete a prefix":  txn(clientv3.OpDelete(prefix, clientv3.WithPrefix())),
		"delete the rest":  txn(clientv3.OpDelete("/", clientv3.WithFromKey())),
	} {
		if err == nil || !strings.Contains(err.Error(), "an autoscaled node cannot") {
			t.Errorf("%s: %v, want it to be denied", name, err)
		}
	}
	if _, err := permanent.client().AlarmList(ctx); err != nil {
		t.Errorf("a permanent node is restricted: %v", err)
	}
	for files, want := range map[*TLS]bool{&edge: false, &c.configs[1].TLS: true} {
		if err := getPeerMembers(ctx, *files, c.configs[0].Peers["node-0"]); (err == nil) != want {
			t.Errorf("peer port with %s: %v", files.Cert, err)
		}
	}
	wantShutOut(ctx, t, member, client, &expired, "expired")
	wantShutOut(ctx, t, member, permanent.client(), &removed, "removed")
}

// wantShutOut sets refused, and checks that the client's open connection and watch stop working.
func wantShutOut(ctx context.Context, t *testing.T, member *Log, client *clientv3.Client, refused *atomic.Bool, why string) {
	t.Helper()
	room := rotunda.RoomID(why)
	watch := client.Watch(ctx, headKey(room), clientv3.WithCreatedNotify())
	<-watch
	refused.Store(true)
	if _, err := client.Get(ctx, headKey("room")); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("%s: read on an open connection: %v", why, err)
	}
	appendUntilKept(t, member, room, eventlog.Position{}, "secret")
	if got := <-watch; len(got.Events) > 0 || ctx.Err() != nil {
		t.Errorf("%s: an open watch does not end: %+v", why, got)
	}
}

func restrictedHead(ctx context.Context, t *testing.T, l *Log, room rotunda.RoomID) eventlog.Position {
	t.Helper()
	at, err := l.Head(ctx, room)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// getPeerMembers requests the member list on a peer port.
func getPeerMembers(ctx context.Context, files TLS, peer string) error {
	config, err := files.clientConfig()
	if err != nil {
		return err
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, peer+"/members", nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(q)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
