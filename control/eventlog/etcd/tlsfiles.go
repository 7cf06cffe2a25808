package etcd

import (
	"bytes"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"reflect"

	"go.etcd.io/etcd/client/pkg/v3/transport"

	"rotunda/internal/textfile"
)

// convertedCA is the file in the data directory that holds a UTF-8 copy of the CA file, if etcd cannot read the original.
const convertedCA = "ca-utf8.crt"

// clientConfig returns the TLS configuration for connecting to etcd. It reads the certificate again for each connection.
func (t TLS) clientConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	var err error
	if t.CA != "" {
		if config.RootCAs, err = textfile.CertPool(t.CA); err != nil {
			return nil, err
		}
	}
	if t.Cert == "" && t.Key == "" {
		return config, nil
	}
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := textfile.KeyPair(t.Cert, t.Key)
		if err == nil && t.Newest != nil {
			pair = t.Newest(pair)
		}
		return &pair, err
	}
	_, err = config.GetClientCertificate(nil)
	return config, err
}

// serverInfo returns the mutual TLS settings of the embedded etcd. Any certificate from the CA identifies a node,
// regardless of its source address, because addresses may be translated in transit.
//
// etcd reads the files itself and understands neither a byte-order mark nor UTF-16. It reads the CA once, so a converted
// copy suffices. It reads the certificate and the key for each connection, so those are converted as it parses them.
func (c Config) serverInfo() (transport.TLSInfo, error) {
	info := transport.TLSInfo{CertFile: c.TLS.Cert, KeyFile: c.TLS.Key, ClientCertAuth: true, SkipClientSANVerify: true}
	// etcd does not export its parser hook. The alternative is a copy of the private key that must track the original.
	hook := reflect.ValueOf(&info).Elem().FieldByName("parseFunc")
	if !hook.IsValid() || hook.Type() != reflect.TypeOf(c.TLS.parseKeyPair) {
		return info, errors.New("this version of etcd has no hook for parsing certificates")
	}
	reflect.NewAt(hook.Type(), hook.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(c.TLS.parseKeyPair))
	var err error
	info.TrustedCAFile, err = c.readableCA()
	return info, err
}

func (t TLS) parseKeyPair(cert, key []byte) (tls.Certificate, error) {
	cert, certErr := textfile.Decode(cert)
	key, keyErr := textfile.Decode(key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err == nil && t.Newest != nil {
		pair = t.Newest(pair)
	}
	return pair, err
}

// readableCA returns the name of a file with the CA certificates that etcd can parse.
func (c Config) readableCA() (string, error) {
	text, err := textfile.Read(c.TLS.CA)
	if err != nil {
		return "", err
	}
	if raw, err := os.ReadFile(c.TLS.CA); err != nil || bytes.Equal(raw, text) {
		return c.TLS.CA, err
	}
	if err := os.MkdirAll(c.DataDir, 0o700); err != nil {
		return "", err
	}
	name := filepath.Join(c.DataDir, convertedCA)
	return name, os.WriteFile(name, text, 0o600)
}
