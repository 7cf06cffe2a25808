package system

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rotunda/tools/e2e"
)

const (
	backupMagic = "rotunda log backup 1\n\x00"
	pushRows    = "/rotunda/1/row/_push_key/"
)

// backupOf returns the keys and values in a backup that is taken on the ith node.
func backupOf(t *testing.T, m *e2e.Mesh, i int) (rows map[string]string, size int) {
	t.Helper()
	admin, _ := m.Row(t, i)
	backup, err := exec.Command(e2e.BuiltBinary(t), "log", "backup", "--out", "-", "--admin", admin).Output()
	rest, ok := bytes.CutPrefix(backup, []byte(backupMagic))
	if err != nil || !ok {
		t.Fatalf("backup: %v", err)
	}
	field := func() string {
		end := 4 + binary.BigEndian.Uint32(rest)
		text := string(rest[4:end])
		rest = rest[end:]
		return text
	}
	rows = map[string]string{}
	for key := field(); key != ""; key = field() {
		rows[key] = field()
	}
	return rows, len(backup)
}

// followersBackup returns a backup in which all of the service's subscriptions follow a host, and the mesh's VAPID key.
// One guest follows through the API of a separate mesh. The other followers are copies of that guest's rows.
func followersBackup(t *testing.T, s *e2e.CountingService, host string) (backup []byte, key string) {
	source := e2e.StartNode(t)
	guest, first := s.Subscriber(source.URLs[0], 0), s.Subscription(0)
	guest.Call("PUT", "/v1/following/hosts/"+host, "", http.StatusOK, nil)
	rows, _ := backupOf(t, source, 0)
	maps.DeleteFunc(rows, func(key, _ string) bool { return !strings.Contains(key, "/_push_key") })
	record, usageOf := rows[pushRows+"u/"+guest.User], func(user string) string { return fmt.Sprintf("%sn/%02x", pushRows, sha256.Sum256([]byte(user))[0]) }
	size, err := strconv.Atoi(rows[usageOf(guest.User)])
	if err != nil || !strings.Contains(record, first.Endpoint) {
		t.Fatalf("the backup lacks the follower: %q", rows)
	}
	for i := 1; i < s.Total; i++ {
		user := "g_" + strings.ToLower(rand.Text() + rand.Text())[:len(guest.User)-2]
		used, _ := strconv.Atoi(rows[usageOf(user)])
		rows[pushRows+"u/"+user] = strings.Replace(record, first.Endpoint, s.Subscription(i).Endpoint, 1)
		rows[pushRows+"s/"+host+"/"+user], rows[usageOf(user)] = "", strconv.Itoa(used+size)
	}
	backup = []byte(backupMagic)
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		for _, field := range []string{key, rows[key]} {
			backup = append(binary.BigEndian.AppendUint32(backup, uint32(len(field))), field...)
		}
	}
	backup = append(backup, 0, 0, 0, 0)
	sum := sha256.Sum256(backup)
	return append(backup, sum[:]...), pushKey(guest)
}

func pushKey(c *e2e.Caller) string {
	var answer struct{ Key string }
	c.Call("GET", "/v1/push/key", "", http.StatusOK, &answer)
	return answer.Key
}

// restoreFollowers gives host all of the service's subscriptions as followers, by restoring a backup of another mesh.
func restoreFollowers(t *testing.T, m *e2e.Mesh, service *e2e.CountingService, host *e2e.Caller) (size int, took time.Duration) {
	var backup []byte
	var key string
	if !t.Run("Backup", func(t *testing.T) { backup, key = followersBackup(t, service, host.User) }) {
		t.FailNow()
	}
	admin, _ := m.Row(t, 0)
	restore, restoreBegan := exec.Command(e2e.BuiltBinary(t), "log", "restore", "-", "--admin", admin), time.Now()
	restore.Stdin = bytes.NewReader(backup)
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("restore: %v\n%s", err, out)
	}
	took = time.Since(restoreBegan)
	for _, url := range m.URLs {
		if got := pushKey(host.At(url)); got != key {
			t.Errorf("%s has the key %s, want the restored key %s", url, got, key)
		}
	}
	return len(backup), took
}
