package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"rotunda/internal/dependency"
	"rotunda/internal/network"
)

// Source says where credentials come from.
type Source string

// The sources. The empty value means SourceKey.
const (
	SourceKey         Source = "key"         // Config.AccessKey and Config.SecretKey
	SourceEnvironment Source = "environment" // AWS_ACCESS_KEY_ID and related variables, or else the shared credentials file
	SourceRole        Source = "role"        // a web identity (IRSA), a container's role or the instance's role
)

// keySource caches credentials, and renews them before they expire.
type keySource struct {
	source Source
	cache  *credentials.Credentials
	client *http.Client
}

func newKeySource(cfg Config) *keySource {
	transport := network.Transport(cfg.Network)
	s := &keySource{source: cmp.Or(cfg.Credentials, SourceKey), client: &http.Client{
		Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	switch s.source {
	case SourceEnvironment:
		s.cache = credentials.NewChainCredentials([]credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}})
	case SourceRole:
		// minio-go has one field for the endpoints of all three services.
		role := &credentials.IAM{Region: cfg.Region}
		switch {
		case os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE") != "":
			role.Endpoint = os.Getenv("AWS_ENDPOINT_URL_STS")
		case os.Getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")+os.Getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI") != "":
			transport.Proxy = nil
		default:
			role.Endpoint, transport.Proxy = strings.TrimRight(os.Getenv("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "/"), nil
		}
		s.cache = credentials.New(role)
	default:
		s.cache = credentials.NewStaticV4(cfg.AccessKey, cfg.SecretKey, "")
	}
	return s
}

// get returns the current credentials.
func (s *keySource) get(ctx context.Context) (credentials.Value, error) {
	v, err := s.cache.GetWithContext(&credentials.CredContext{Client: s.client, Context: ctx})
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err
	}
	if err == nil && v.AccessKeyID == "" {
		err = errors.New("none were found")
	}
	if err != nil {
		return v, &dependency.Fault{
			Cause: dependency.Credentials, Key: keySourceName, Err: fmt.Errorf("get credentials from the %s: %w", s.source, err),
			Remedy: "check " + keySourceName + ", the node's role and its AWS_* variables",
		}
	}
	return v, nil
}

// key returns name if the credentials are in the configuration, and otherwise the configuration key that selects their source.
func (s *keySource) key(name string) string {
	if s.source == SourceKey {
		return name
	}
	return keySourceName
}
