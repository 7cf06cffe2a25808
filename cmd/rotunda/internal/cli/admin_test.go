package cli

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"rotunda/node/ops/admin"
)

func TestMissingKeyFileIsNotReportedAsAnUnreachableNode(t *testing.T) {
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	file := filepath.Join(t.TempDir(), "admin.key")
	t.Setenv(admin.EnvKeyFile, file)
	_, cause := AdminKey()
	_, err := Get(t.Context(), node.URL, admin.Members)
	if cause == nil || err == nil || err.Error() != "cannot read the admin key: "+cause.Error() {
		t.Errorf("got %v, want only the cause %v", err, cause)
	}
}
