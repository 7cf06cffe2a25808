package config

import (
	"cmp"
	"reflect"
	"time"

	"rotunda"
	"rotunda/control/expiry"
	"rotunda/control/room"
	"rotunda/node/bucket"
)

const (
	recordingKeepDefault  = 30 * 24 * time.Hour
	recordingSpaceDefault = 10
	publishedMBDefault    = 2000 // more than two years of a weekly hour
)

// Megabytes is a whole number for which 0 differs from the default, which is empty.
type Megabytes string

func (m Megabytes) number() (n int, err error) {
	err = setScalar(reflect.ValueOf(&n).Elem(), string(cmp.Or(m, "0")))
	return n, err
}

// Retention returns when rooms and recordings expire. Raising a period never expires anything, so recording.keep does not apply to
// replays that are already kept.
func (c Config) Retention() (r expiry.Retention) {
	keep, _ := c.Recording.Keep.Duration() // Load has checked all spans
	r.Keep, _ = c.Rooms.Keep.Duration()
	r.Record, _ = c.Rooms.KeepRecord.Duration()
	r.Replays = room.Retention{
		Period: cmp.Or(keep, recordingKeepDefault), Max: min(cmp.Or(r.Keep, r.Record), cmp.Or(r.Record, r.Keep)),
		NoKeeping: c.Recording.PublishedBytes() == 0,
	}
	return r
}

// PublishedBytes returns each host's storage limit for kept replays.
func (r Recording) PublishedBytes() int64 {
	if r.PublishedMB == "" && r.Keep == "" {
		return publishedMBDefault * 1e6
	}
	n, _ := r.PublishedMB.number() // Load has checked it
	return int64(n) * 1e6
}

// Bytes returns the disk space that recordings may use.
func (r Recording) Bytes() int64 {
	if r.Space == 0 {
		return recordingSpaceDefault << 30
	}
	return int64(r.Space) << 30
}

func (c *Config) checkRecording(k *checker) {
	if _, err := c.Recording.Keep.Duration(); err != nil {
		k.fail("recording.keep", "%v", err)
	}
	if c.Recording.Space < 0 || c.Recording.Space > 1<<20 {
		k.fail("recording.space", "%d is not between 0 and %d gigabytes", c.Recording.Space, 1<<20)
	}
	if n, err := c.Recording.PublishedMB.number(); err != nil {
		k.fail("recording.published_mb", "%v", err)
	} else if n < 0 || n > 1<<30 {
		k.fail("recording.published_mb", "%d is not between 0 and %d megabytes", n, 1<<30)
	}
	c.Recording.checkStore(k)
}

func (r Recording) checkStore(k *checker) {
	if r.Store == "" {
		if r.StoreKeyID+r.StoreSecretFile+r.StoreRegion+r.StoreResidency+r.StoreCredentials+r.StoreCAFile != "" {
			k.fail("recording.store", "required when other recording.store_* keys are set")
		}
		return
	}
	if _, err := bucket.New(bucket.Config{URL: r.Store}); err != nil {
		k.fail("recording.store", "%v", err)
	}
	switch bucket.Source(r.StoreCredentials) {
	case "", bucket.SourceKey:
		if r.StoreKeyID == "" {
			k.fail("recording.store_key_id", "required when recording.store is set, unless recording.store_credentials is environment or role")
		}
		if r.StoreSecretFile == "" {
			k.fail("recording.store_secret_file", "required when recording.store is set, unless recording.store_credentials is environment or role")
		}
	case bucket.SourceEnvironment, bucket.SourceRole:
		if r.StoreKeyID+r.StoreSecretFile != "" {
			k.fail("recording.store_credentials", "%s cannot be combined with recording.store_key_id or recording.store_secret_file", r.StoreCredentials)
		}
	default:
		k.fail("recording.store_credentials", "%.40q is not key, environment or role", r.StoreCredentials)
	}
	if err := rotunda.Region(r.StoreResidency).Valid(); err != nil && r.StoreResidency != "" {
		k.fail("recording.store_residency", "%v", err)
	}
}
