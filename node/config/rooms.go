package config

import (
	"cmp"
	"fmt"
	"strings"
	"time"
)

// Span is a duration of at least an hour, such as 36h, 30d, 8w or 1y.
type Span string

// Duration parses s. It returns 0 if s is empty.
func (s Span) Duration() (time.Duration, error) {
	if strings.TrimSpace(string(s)) == "" {
		return 0, nil
	}
	d, err := parseDuration(string(s))
	if err != nil || d < time.Hour {
		return 0, fmt.Errorf("%.40q is not a duration of at least an hour, such as 36h, 30d, 8w or 1y", string(s))
	}
	return d, nil
}

func (c *Config) checkRooms(k *checker) {
	k.oneOf("rooms.visibility", cmp.Or(c.Rooms.Visibility, "public"), "public", "unlisted", "private")
	k.oneOf("rooms.private_at", cmp.Or(c.Rooms.PrivateAt, "all"), "all", "core")
	k.oneOf("rooms.quality", cmp.Or(c.Rooms.Quality, "standard"), "economy", "standard", "studio")
	k.oneOf("rooms.quality_max", cmp.Or(c.Rooms.QualityMax, "studio"), "economy", "standard", "studio")
	keep, err := c.Rooms.Keep.Duration()
	if err != nil {
		k.fail("rooms.keep", "%v", err)
	}
	record, err := c.Rooms.KeepRecord.Duration()
	if err != nil {
		k.fail("rooms.keep_record", "%v", err)
	}
	if keep > 0 && record > 0 && record < keep {
		k.fail("rooms.keep_record", "%s is shorter than rooms.keep (%s): erasing the moderation record erases the whole room", c.Rooms.KeepRecord, c.Rooms.Keep)
	}
}
