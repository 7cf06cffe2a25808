package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"rotunda/internal/wait"
)

const (
	// requestTimeout is the timeout of one request to the CA, and orderTimeout that of a whole order.
	requestTimeout = 30 * time.Second
	orderTimeout   = 5 * time.Minute
	// requestRetries is how often a request is repeated after a temporary error.
	requestRetries = 3
)

// errRejected means that the CA could not validate a name or has rate-limited it. An order by another node would fail too,
// and would count against the CA's limits.
var errRejected = errors.New("the authority says")

// orderFunc obtains a bundle for host. It passes each challenge certificate to present before the CA validates it.
type orderFunc func(ctx context.Context, host string, present func(*tls.Certificate)) (bundle []byte, err error)

// account is this node's account at the CA.
type account struct {
	directory, email, folder string
	http                     *http.Client

	mu     wait.Mutex   // guards client
	client *acme.Client // nil until the account is registered
}

// register returns a client for the account, which it registers if necessary.
func (a *account) register(ctx context.Context) (*acme.Client, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.client != nil {
		return a.client, nil
	}
	key, err := loadAccountKey(a.folder)
	if err != nil {
		return nil, err
	}
	client := &acme.Client{Key: key, DirectoryURL: a.directory, HTTPClient: a.http, UserAgent: "rotunda", RetryBackoff: requestBackoff}
	var details acme.Account
	if a.email != "" {
		details.Contact = []string{"mailto:" + a.email}
	}
	if _, err := client.Register(ctx, &details, acme.AcceptTOS); err != nil && !errors.Is(err, acme.ErrAccountAlreadyExists) {
		return nil, fmt.Errorf("register the account: %w", err)
	}
	a.client = client
	return client, nil
}

// requestBackoff implements acme.Client.RetryBackoff. The default would retry a rate limit until the order times out.
func requestBackoff(attempt int, _ *http.Request, _ *http.Response) time.Duration {
	if attempt > requestRetries {
		return -1
	}
	return time.Duration(attempt) * time.Second
}

// order is an orderFunc (RFC 8555 §7.4).
func (a *account) order(ctx context.Context, host string, present func(*tls.Certificate)) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	client, err := a.register(ctx)
	if err != nil {
		return nil, err
	}
	order, err := client.AuthorizeOrder(ctx, acme.DomainIDs(host))
	if err != nil {
		return nil, explain(err)
	}
	for _, url := range order.AuthzURLs {
		if err := authorize(ctx, client, url, host, present); err != nil {
			return nil, explain(err)
		}
	}
	if _, err := client.WaitOrder(ctx, order.URI); err != nil {
		return nil, explain(err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // all browsers support P-256
	if err != nil {
		return nil, err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{host}}, key)
	if err != nil {
		return nil, err
	}
	chain, err := finalize(ctx, client, order, request)
	if err != nil {
		return nil, explain(err)
	}
	return encodeBundle(&tls.Certificate{Certificate: chain, PrivateKey: key})
}

// finalize submits the certificate request and returns the chain.
func finalize(ctx context.Context, client *acme.Client, order *acme.Order, request []byte) ([][]byte, error) {
	chain, _, err := client.CreateOrderCert(ctx, order.FinalizeURL, request, true)
	if _, refused := errors.AsType[*acme.Error](err); err == nil || refused {
		return chain, err
	}
	// The CA may have issued the certificate anyway. In particular, CreateOrderCert cannot poll an order that is still being
	// processed if the response has no Location header, which RFC 8555 does not require there.
	issued, waitErr := client.WaitOrder(ctx, order.URI)
	if waitErr != nil || issued.CertURL == "" {
		return nil, err
	}
	return client.FetchCert(ctx, issued.CertURL, true)
}

// authorize completes one authorization with the TLS-ALPN-01 challenge, unless it is still valid from an earlier order.
func authorize(ctx context.Context, client *acme.Client, url, host string, present func(*tls.Certificate)) error {
	z, err := client.GetAuthorization(ctx, url)
	if err != nil || z.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(z.Challenges, func(c *acme.Challenge) bool { return c.Type == "tls-alpn-01" })
	if i < 0 {
		return fmt.Errorf("%w: it does not offer the tls-alpn-01 challenge", errRejected)
	}
	response, err := client.TLSALPN01ChallengeCert(z.Challenges[i].Token, host)
	if err != nil {
		return err
	}
	present(&response)
	if _, err := client.Accept(ctx, z.Challenges[i]); err != nil {
		return err
	}
	_, err = client.WaitAuthorization(ctx, url)
	return err
}

// explain wraps errRejected around the CA's explanation of a failed validation or a rate limit.
func explain(err error) error {
	if failed, ok := errors.AsType[*acme.AuthorizationError](err); ok {
		detail := "the validation failed"
		if problem, ok := errors.AsType[*acme.Error](errors.Join(failed.Errors...)); ok {
			detail = problem.Detail
		}
		return fmt.Errorf("%w: %.300q", errRejected, detail)
	}
	if problem, ok := errors.AsType[*acme.Error](err); ok && strings.HasSuffix(problem.ProblemType, ":rateLimited") {
		return fmt.Errorf("%w: %.300q", errRejected, problem.Detail)
	}
	return err
}
