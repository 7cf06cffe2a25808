package store

import (
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"rotunda"
)

// attach stores and commits a version through a node.
func (c *cluster) attach(at rotunda.NodeID, version int64, text string) {
	c.Helper()
	a := c.stores[at].attachments
	must(c.T, a.PutAttachment(c.Context(), testRoom, version, []byte(text)))
	must(c.T, a.CommitAttachment(c.Context(), testRoom, version))
}

func (c *cluster) expectAttachment(at rotunda.NodeID, atLeast int64, want string) {
	c.Helper()
	if got, err := c.stores[at].attachments.Attachment(c.Context(), testRoom, atLeast); err != nil || string(got.Data) != want {
		c.Errorf("the attachment at %s is %q, want %q: %v", at, got.Data, want, err)
	}
}

// expectVersions checks the attachment files on all disks and in the bucket.
func (c *cluster) expectVersions(want string) {
	c.Helper()
	var got []string
	for _, id := range sortedKeys(c.stores) {
		for _, name := range names(c.stores[id].disk.dir(testRoom), attachmentPrefix) {
			if !strings.Contains(name, receiptInfix) {
				got = append(got, string(id)+strings.TrimPrefix(name, attachmentPrefix))
			}
		}
	}
	if c.bucket != nil {
		entries, err := c.bucket.List(c.Context(), string(testRoom)+"/"+attachmentPrefix)
		must(c.T, err)
		for _, e := range entries {
			got = append(got, "bucket"+strings.TrimPrefix(path.Base(e.Key), attachmentPrefix))
		}
	}
	if !slices.Equal(got, strings.Fields(want)) {
		c.Errorf("the stored versions are %v, want %s", got, want)
	}
}

func endedCluster(t *testing.T) *cluster {
	c := newCluster(t, "a", "b", "c")
	c.speak(1, "a", "b")
	c.log.ended = true
	c.maintain()
	return c
}

func TestAttachmentIsStoredLikeTheAudio(t *testing.T) {
	c := endedCluster(t)
	c.expectAttachment("c", 0, "")
	c.attach("c", 1, "one")
	c.expectVersions("a1 b1")

	c.partitioned["b"] = true
	if err := c.stores["c"].attachments.PutAttachment(t.Context(), testRoom, 2, []byte("unsafe")); err == nil {
		t.Error("a version with one copy was accepted")
	}
	c.expectAttachment("c", 1, "one")
	c.stores["c"].replicator.copy(t.Context(), testRoom) // c replaces b as a holder
	c.attach("a", 3, "three")
	c.expectVersions("a3 b1 c3")
	c.expectAttachment("c", 1, "three") // as after a restore of the log

	c.partitioned["b"] = false
	c.maintain()
	c.expectVersions("a3 b3 c3")

	c.start("d")
	for _, id := range []rotunda.NodeID{"a", "b", "c"} {
		if !c.drain(id) {
			t.Fatalf("%s cannot hand over its recording", id)
		}
	}
	c.expectAttachment("d", 3, "three")
	c.log.delete = Erased
	c.maintain()
	c.expectVersions("")
}

// Commits reach only the holders, so another node would keep a deleted line.
func TestNodeThatOnlyReadsTheAttachmentStoresNoCopy(t *testing.T) {
	c := endedCluster(t)
	c.attach("a", 1, "one")
	c.expectAttachment("c", 1, "one")
	c.maintain()
	c.attach("a", 2, "two")
	c.expectVersions("a2 b2")
}

func TestUnreachableAttachmentIsAnError(t *testing.T) {
	c := endedCluster(t)
	c.attach("a", 1, "one")
	c.partitioned["c"] = true
	if _, err := c.stores["c"].attachments.Attachment(t.Context(), testRoom, 1); !errors.Is(err, ErrUnavailable) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
}

func TestBucketHoldsTheAttachment(t *testing.T) {
	eachBucket(t, func(t *testing.T, h http.Handler, path string) {
		c := endedCluster(t)
		c.attach("a", 1, "one")
		c.useBucket(h, path)
		c.maintain()
		c.expectVersions("a1 b1 bucket1")
		delete(c.stores, "a")
		delete(c.stores, "b")
		c.expectAttachment("c", 1, "one")
		c.attach("c", 2, "two")
		c.expectVersions("bucket2")
		c.start("d")
		c.expectAttachment("d", 2, "two")
		c.log.delete = Dropped
		c.maintain()
		c.expectVersions("")
	})
}

func TestBucketOutsideTheRegionsGetsNoAttachment(t *testing.T) {
	c := endedCluster(t)
	c.log.residency = rotunda.Fence{"us"}
	c.useBucket(fakeBucket(t, false))
	c.attach("a", 1, "one")
	c.maintain()
	c.expectVersions("a1 b1")
}
