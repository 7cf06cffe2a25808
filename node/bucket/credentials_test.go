package bucket

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rotunda/internal/dependency"
)

// isolateAWS removes the AWS_* variables, and points every default source of credentials at server or into a new directory. A test
// must call it before it uses a source other than SourceKey, so that no request can reach a real metadata service.
func isolateAWS(t *testing.T, server string) (dir string) {
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir = t.TempDir()
	t.Setenv("HOME", dir)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, "credentials"))
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(dir, "config"))
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server)
	t.Setenv("AWS_ENDPOINT_URL_STS", server+"/sts")
	return dir
}

// issuer imitates the instance metadata service, a container's credential service and STS. Each answer has a new session token.
func issuer(issued *atomic.Int32) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		const role = "/latest/meta-data/iam/security-credentials/"
		expires, instance := time.Now().Add(time.Hour).UTC().Format(time.RFC3339), q.Header.Get("X-Aws-Ec2-Metadata-Token") == "imds"
		switch path := q.URL.Path; {
		case path == "/latest/api/token" && q.Method == http.MethodPut:
			fmt.Fprint(w, "imds")
		case path == role && instance:
			fmt.Fprint(w, "node")
		case path == role+"node" && instance, path == "/pod" && q.Header.Get("Authorization") == "jwt":
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"temporary","SecretAccessKey":"s","Token":"t%d","Expiration":%q}`, issued.Add(1), expires)
		case path == "/sts" && q.FormValue("WebIdentityToken") == "jwt" && q.FormValue("RoleArn") == "arn":
			fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
				<AccessKeyId>temporary</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t%d</SessionToken><Expiration>%s</Expiration>
				</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, issued.Add(1), expires)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	}
}

func TestCredentialSources(t *testing.T) {
	for name, c := range map[string]struct {
		source Source
		env    []string // names and values; DIR and URL stand for the test's directory and the issuer
		issued int32
		fails  bool
	}{
		"instance role":  {source: SourceRole, issued: 2},
		"IRSA":           {source: SourceRole, env: []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "DIR/jwt", "AWS_ROLE_ARN", "arn"}, issued: 2},
		"pod identity":   {source: SourceRole, env: []string{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "URL/pod", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "DIR/jwt"}, issued: 2},
		"variables":      {source: SourceEnvironment, env: []string{"AWS_ACCESS_KEY_ID", "temporary", "AWS_SECRET_ACCESS_KEY", "s", "AWS_SESSION_TOKEN", "t2"}},
		"file":           {source: SourceEnvironment, env: []string{"AWS_SHARED_CREDENTIALS_FILE", "DIR/shared"}},
		"refused role":   {source: SourceRole, env: []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "DIR/jwt", "AWS_ROLE_ARN", "other"}, fails: true},
		"no credentials": {source: SourceEnvironment, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			var issued atomic.Int32
			metadata := httptest.NewServer(issuer(&issued))
			defer metadata.Close()
			dir := isolateAWS(t, metadata.URL)
			for file, content := range map[string]string{"jwt": "jwt", "shared": "[default]\naws_access_key_id=temporary\naws_secret_access_key=s\naws_session_token=t2\n"} {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for i := 0; i < len(c.env); i += 2 {
				t.Setenv(c.env[i], strings.NewReplacer("DIR", dir, "URL", metadata.URL).Replace(c.env[i+1]))
			}
			// The first token has expired, so the client has to get another.
			server := httptest.NewServer(&store{override: func(w http.ResponseWriter, q *http.Request) bool {
				valid := q.Header.Get("X-Amz-Security-Token") == "t2" && strings.Contains(q.Header.Get("Authorization"), "Credential=temporary/")
				return !valid && refuse(w, http.StatusBadRequest, "ExpiredToken")
			}})
			defer server.Close()
			b, err := New(Config{URL: server.URL + "/rec", Credentials: c.source, RetryDelay: time.Microsecond})
			if err != nil {
				t.Fatal(err)
			}
			defer b.Close()
			if c.fails {
				wantFault(t, b, dependency.Credentials, keySourceName, "")
			} else if _, err := b.Probe().Try(t.Context()); err != nil || issued.Load() != c.issued {
				t.Errorf("probe: %v, with %d tokens issued, want %d", err, issued.Load(), c.issued)
			}
		})
	}
}
