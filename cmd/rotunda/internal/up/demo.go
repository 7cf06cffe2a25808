package up

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net/http"

	"rotunda"
	"rotunda/client/demo"
	"rotunda/control/auth/token"
	"rotunda/internal/network"
	"rotunda/internal/roomlink"
)

// startDemo starts the demonstration and returns the link to its room, or "" if it did not start. A failure is only logged, because
// the mesh is useful without the demonstration. The demonstration stops when ctx ends or stop is called, and stop waits for that.
func (r *runner) startDemo(ctx context.Context) (link string, stop func()) {
	m, transport := r.mesh, r.mesh.transport()
	started, done := make(chan rotunda.RoomID, 1), make(chan struct{})
	var urls []string
	for i := range m.ids {
		urls = append(urls, m.URL(i))
	}
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer close(done)
		defer transport.CloseIdleConnections()
		err := demo.Run(ctx, demo.Options{
			Cores: urls[:m.cores()], Edges: urls[m.cores():], Transport: transport, Sign: m.sign,
			Started: func(id rotunda.RoomID) { started <- id },
		})
		if err != nil {
			r.log.Warn("the demonstration has stopped; the nodes keep running", "why", err)
		}
	}()
	select {
	case id := <-started:
		link = m.demoLink(id)
	case <-done:
	}
	return link, func() { cancel(); <-done }
}

// demoLink returns a link to the last core node, so that the audio of the speakers at the first nodes crosses the mesh. Its token
// saves the visitor from typing a name. The token is not a secret, because it allows nothing that a guest may not do.
func (m *LocalMesh) demoLink(id rotunda.RoomID) string {
	link := roomlink.Room(m.URL(m.cores()-1), id)
	visitor, err := m.sign(token.Claims{User: "demo-visitor", Name: "Visitor", Room: id, Role: rotunda.Listener})
	if err != nil {
		return link // the page asks for a name
	}
	return link + "#token=" + visitor
}

// transport returns an HTTP transport for the nodes' public ports. With --cert, it accepts exactly the certificate in that file,
// which this machine need not trust and which need not name the nodes' address.
func (m *LocalMesh) transport() *http.Transport {
	t := network.Transport(nil)
	t.Proxy = nil // the nodes are on this machine
	t.TLSClientConfig = &tls.Config{InsecureSkipVerify: true, VerifyConnection: func(s tls.ConnectionState) error {
		own, err := tls.LoadX509KeyPair(m.webCert, m.webKey) // the file changes when the certificate is renewed
		if err == nil && !bytes.Equal(own.Certificate[0], s.PeerCertificates[0].Raw) {
			err = errors.New("the node's certificate is not the one given with --cert")
		}
		return err
	}}
	return t
}
