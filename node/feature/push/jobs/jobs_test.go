package jobs

import (
	"bytes"
	"compress/gzip"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"

	"rotunda"
	"rotunda/control/eventlog"
)

var start = time.Unix(1e9, 0)

func TestClaim(t *testing.T) {
	s, alive := NewState(), true
	claim := func(now time.Time, id string, by rotunda.NodeID) (Job, error) {
		e, err := s.Claim(now, id, Job{Owner: "ada", Sender: by, Followers: true, Expires: now.Add(time.Hour)}, func(rotunda.NodeID) bool { return alive })
		if err == nil {
			s.Apply(e)
		}
		return e.Job, err
	}
	if j, err := claim(start, "a", "n1"); err != nil || !j.Followers {
		t.Fatalf("first claim: %+v, %v", j, err)
	}
	if _, err := claim(start, "a", "n2"); !errors.Is(err, ErrTaken) {
		t.Errorf("claim of a live sender's job: %v, want ErrTaken", err)
	}
	alive = false
	if j, err := claim(start, "a", "n2"); err != nil || !j.Followers || len(s.Announced["ada"]) != 1 {
		t.Errorf("takeover: %+v, %v, announced %v", j, err, s.Announced)
	}
	for i := range ownerJobsMax - 1 {
		if j, err := claim(start, fmt.Sprint(i), "n1"); err != nil || j.Followers {
			t.Fatalf("job %d of the same host: %+v, %v", i, j, err)
		}
	}
	if _, err := claim(start, "b", "n1"); !errors.Is(err, ErrFull) {
		t.Errorf("one job too many: %v, want ErrFull", err)
	}
	if j, err := claim(start.Add(25*time.Hour), "c", "n1"); err != nil || !j.Followers || len(s.Jobs) != 1 || len(s.Announced["ada"]) != 1 {
		t.Errorf("the next day: %+v, %v, with %d jobs and announced %v", j, err, len(s.Jobs), s.Announced)
	}
}

func TestFullStateFitsASnapshot(t *testing.T) {
	s := NewState()
	for i := range max(jobsMax, hostsMax) {
		owner, at := rand.Text()[:12], start.Add(time.Duration(i)*1234*time.Millisecond)
		s.Jobs[fmt.Sprintf("started/%s/%d", rand.Text()[:16], at.Unix())] = Job{Owner: owner, Expires: at, Done: true}
		for j := range AnnounceMax {
			s.Announced[owner] = append(s.Announced[owner], at.Unix()+int64(j*j*i))
		}
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if err := errors.Join(json.NewEncoder(z).Encode(s), z.Close()); err != nil || b.Len() > eventlog.SnapshotMax {
		t.Errorf("the snapshot has %d bytes (%v)", b.Len(), err)
	}
}

func TestPurgesLeaveSpaceForNotifications(t *testing.T) {
	s, purge := NewState(), Job{Expires: start.Add(time.Hour)}
	for i := range unownedJobsMax {
		s.Jobs[fmt.Sprint("purge/", i)] = purge
	}
	if _, err := s.Claim(start, "purge/more", purge, nil); !errors.Is(err, ErrFull) {
		t.Errorf("one purge too many: %v, want ErrFull", err)
	}
	if _, err := s.Claim(start, "started/a", Job{Owner: "ada", Expires: purge.Expires}, nil); err != nil {
		t.Errorf("notification: %v", err)
	}
}
