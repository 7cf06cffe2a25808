package config

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Backup schedules encrypted backups. Nodes that were started with --domain or an invitation and have the same backup.to choose one of them
// to write these. Any other node writes its own.
type Backup struct {
	// To (backup.to) is the absolute path of a directory, or `bucket` for the bucket in recording.store. Default: none; each core node
	// keeps only its local backups, without recordings.
	To string `yaml:"to" help:"directory for scheduled backups, or bucket" example:"/var/lib/rotunda/backups" reload:"true"`
	// Recipients (backup.recipients) are the age public keys for backups. `rotunda keygen backup` creates one.
	// They apply to local backups and `rotunda backup` too. Required if backup.to is set.
	Recipients []string `yaml:"recipients" help:"age keys for backups" example:"[age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]" reload:"true"`
	// Every (backup.every) is the interval between backups, at least an hour. Default: 1d.
	Every Span `yaml:"every" help:"interval between scheduled backups" example:"6h" reload:"true"`
	// Keep (backup.keep) is the number of backups that are kept. The newest complete one is never deleted. Default: 7.
	Keep int `yaml:"keep" help:"number of scheduled backups to keep" example:"14" reload:"true"`
}

// BackupToBucket is the value of backup.to that selects recording.store.
const BackupToBucket = "bucket"

// Interval returns backup.every or its default.
func (b Backup) Interval() time.Duration {
	d, _ := b.Every.Duration() // Load has checked it
	return cmp.Or(d, 24*time.Hour)
}

// Kept returns backup.keep or its default.
func (b Backup) Kept() int { return cmp.Or(b.Keep, 7) }

func (c *Config) checkBackup(k *checker) {
	b := c.Backup
	switch {
	case b.To == "":
	case b.To == BackupToBucket && c.Recording.Store == "":
		k.fail("backup.to", "bucket requires recording.store")
	case b.To != BackupToBucket && !strings.HasPrefix(b.To, "/"):
		k.fail("backup.to", "%.80q is neither an absolute path nor bucket", b.To)
	}
	if b.To != "" && len(b.Recipients) == 0 {
		k.fail("backup.recipients", "required when backup.to is set, because backups contain keys (create one with: rotunda keygen backup)")
	}
	for i, r := range b.Recipients {
		if !strings.HasPrefix(r, "age1") { // it may be the secret key, so it is not printed
			k.fail(fmt.Sprintf("backup.recipients[%d]", i), "must be a public key that begins with age1")
		}
	}
	if _, err := b.Every.Duration(); err != nil {
		k.fail("backup.every", "%v", err)
	}
	if b.Keep < 0 {
		k.fail("backup.keep", "%d is negative", b.Keep)
	}
}
