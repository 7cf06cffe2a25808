package dependency

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Cause is the likely reason of a failure. Its value is a metric label.
type Cause string

// The causes.
const (
	Credentials   Cause = "credentials"   // they are wrong, expired or lack a permission
	Unreachable   Cause = "unreachable"   // there was no response
	RateLimited   Cause = "rate-limited"  // this includes a quota that is used up
	Certificate   Cause = "certificate"   // the service's TLS certificate is not accepted
	Configuration Cause = "configuration" // the service refuses the address, region, model or another setting
	Full          Cause = "full"          // there is little or no space
	Failing       Cause = "failing"       // the service reports an error of its own, or the cause is unknown
)

// Fault is an error with its likely cause and remedy.
type Fault struct {
	Cause  Cause
	Key    string        // the configuration key to check; may be empty
	Remedy string        // an instruction that names Key, without a capital letter or a full stop
	Wait   time.Duration // the time before the next attempt, if the service has asked for one
	Err    error
}

func (f *Fault) Error() string { return f.Err.Error() }
func (f *Fault) Unwrap() error { return f.Err }

// Diagnosis is a failure as operators see it.
type Diagnosis struct {
	Cause  Cause  `json:"cause,omitempty" example:"credentials" doc:"credentials, unreachable, rate-limited, certificate, configuration, full or failing."`
	Error  string `json:"error,omitempty" example:"HTTP status 403" doc:"The last error."`
	Key    string `json:"key,omitempty" example:"recording.store" doc:"The configuration key to check."`
	Remedy string `json:"remedy,omitempty" example:"check recording.store" doc:"What to do."`
}

// errorMax limits the characters of an error's text.
const errorMax = 400

// Diagnose describes an error. Its cause is Failing unless it wraps a *Fault.
func Diagnose(err error) Diagnosis {
	printable := strings.FieldsFunc(fmt.Sprintf("%.*v", errorMax, err), func(r rune) bool { return r <= ' ' || r >= 0x7f && r <= 0x9f })
	d := Diagnosis{Cause: Failing, Error: strings.Join(printable, " ")}
	if f, ok := errors.AsType[*Fault](err); ok {
		d.Cause, d.Key, d.Remedy = f.Cause, f.Key, f.Remedy
	}
	return d
}

// Explain returns the cause, the error and the remedy in one line.
func (d Diagnosis) Explain() string {
	text := string(d.Cause) + ": " + d.Error
	if d.Remedy != "" {
		text += " -> " + d.Remedy
	}
	return text
}

func retryAfter(err error) time.Duration {
	if f, ok := errors.AsType[*Fault](err); ok {
		return f.Wait
	}
	return 0
}

// Keys names the configuration keys of a network service. Its methods recognize the failures that all such services share.
type Keys struct {
	Address     string
	Credentials string // empty means Address
	CA          string // empty if the service must have a certificate that the system trusts
}

// Status returns the fault that an HTTP status of 300 or more indicates. detail is the service's explanation, and may be empty.
func (k Keys) Status(status int, detail string) *Fault {
	f := &Fault{Cause: Configuration, Key: k.Address, Remedy: "check " + k.Address, Err: fmt.Errorf("HTTP status %d", status)}
	if detail = strings.TrimSpace(detail); detail != "" {
		f.Err = fmt.Errorf("%w: %.200s", f.Err, detail)
	}
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		f.Cause, f.Key = Credentials, cmp.Or(k.Credentials, k.Address)
		f.Remedy = "check that the credentials in " + f.Key + " are valid and allow this request"
	case status == http.StatusProxyAuthRequired:
		f.Cause, f.Key, f.Remedy = Credentials, "", "check the user name and password in the proxy's URL"
	case status == http.StatusTooManyRequests:
		f.Cause, f.Remedy = RateLimited, "wait, or raise the rate limit or quota of the service at "+k.Address
	case status >= http.StatusInternalServerError, status == http.StatusRequestTimeout:
		f.Cause, f.Remedy = Failing, "check the status and the logs of the service at "+k.Address
	}
	return f
}

// Fault adds a cause to the error of a request that had no valid response. It removes the request's URL, which may contain
// secrets. It returns nil for nil, and keeps a cause that err already has.
func (k Keys) Fault(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if _, diagnosed := errors.AsType[*Fault](err); diagnosed || err == nil {
		return err
	}
	f := &Fault{Cause: Failing, Key: k.Address, Remedy: "check " + k.Address, Err: err}
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)) && k.CA != "":
		f.Cause, f.Key, f.Remedy = Certificate, k.CA, "set "+k.CA+" to the certificate of the service's CA"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		f.Cause, f.Remedy = Certificate, "add the CA of the service at "+k.Address+" to the system's certificates, or name it in SSL_CERT_FILE"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		f.Cause, f.Remedy = Certificate, "check the host name in "+k.Address+", the service's certificate and this machine's clock"
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		f.Cause, f.Remedy = Configuration, "check the scheme and the port in "+k.Address+", because the service does not use TLS there"
	case op != nil && op.Op == "proxyconnect":
		f.Cause, f.Key, f.Remedy = Unreachable, "", "check the proxy in HTTPS_PROXY"
	case errors.As(err, new(*net.DNSError)):
		f.Cause, f.Remedy = Unreachable, "check the host name in "+k.Address+" and this machine's DNS server"
	case errors.Is(err, context.DeadlineExceeded) && op == nil:
		f.Cause, f.Remedy = Unreachable, "check the firewall and the load of the service at "+k.Address+", because it did not respond in time"
	case errors.As(err, new(net.Error)), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		f.Cause, f.Remedy = Unreachable, "check "+k.Address+", the firewall, and that the service is running"
	}
	return f
}
