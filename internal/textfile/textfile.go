// Package textfile reads the small text files that operators supply: configuration, keys, certificates, secrets and
// tokens. It accepts them as editors and shells on any system save them, and returns UTF-8 with LF line endings.
//
// Errors name the file and never include its contents. The functions may be called concurrently.
package textfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
)

// SizeMax is the maximum size of a file in bytes. A bundle of all public root certificates has about 220 kB.
const SizeMax = 1 << 20

// Read returns the contents of the named file, converted by [Decode].
func Read(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, SizeMax+1))
	if err != nil {
		return nil, err
	}
	if len(data) > SizeMax {
		return nil, fmt.Errorf("%s: too large: more than %d bytes", name, SizeMax)
	}
	if data, err = Decode(data); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// Decode converts UTF-16 to UTF-8, converts CRLF and CR to LF, and removes a byte-order mark from the start of any line,
// since concatenated files have one each. All other bytes are unchanged, even if they are not valid UTF-8.
func Decode(data []byte) ([]byte, error) {
	if bytes.HasPrefix(data, []byte("\xff\xfe\x00\x00")) || bytes.HasPrefix(data, []byte("\x00\x00\xfe\xff")) {
		return nil, errors.New("the file is encoded as UTF-32: save it as UTF-8")
	}
	if order, ok := utf16Order(data); ok {
		if len(data)%2 != 0 {
			return nil, errors.New("the file starts as UTF-16 but is truncated or mixes encodings: save it as UTF-8")
		}
		var err error
		if data, err = unicode.UTF16(order, unicode.IgnoreBOM).NewDecoder().Bytes(data); err != nil {
			return nil, err
		}
	}
	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	data = bytes.ReplaceAll(data, []byte("\r"), []byte("\n"))
	text := make([]byte, 0, len(data))
	for line := range bytes.Lines(data) {
		text = append(text, bytes.TrimLeft(line, "\ufeff")...)
	}
	return text, nil
}

// utf16Order reports whether data is UTF-16, and in which byte order. Without a byte-order mark, it recognizes text that
// starts with two Latin characters.
func utf16Order(data []byte) (order unicode.Endianness, ok bool) {
	switch {
	case bytes.HasPrefix(data, []byte("\xff\xfe")):
		return unicode.LittleEndian, true
	case bytes.HasPrefix(data, []byte("\xfe\xff")):
		return unicode.BigEndian, true
	case len(data) < 4:
		return order, false
	case data[0] != 0 && data[1] == 0 && data[2] != 0 && data[3] == 0:
		return unicode.LittleEndian, true
	}
	return unicode.BigEndian, data[0] == 0 && data[1] != 0 && data[2] == 0 && data[3] != 0
}

// Line returns the only line of the named file, such as a password or a token, without surrounding white space.
func Line(name string) (string, error) {
	data, err := Read(name)
	if err != nil {
		return "", err
	}
	line := strings.TrimSpace(string(data))
	if line == "" || strings.Contains(line, "\n") {
		return "", fmt.Errorf("%s must contain exactly one line", name)
	}
	return line, nil
}

// KeyPair is like [tls.LoadX509KeyPair], but reads the files with [Read].
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

// CertPool returns the certificates in the named PEM file.
func CertPool(name string) (*x509.CertPool, error) {
	data, err := Read(name)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("%s contains no certificate", name)
	}
	return pool, nil
}
