package config

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Span is a long time, like 36h, 30d, 8w or 1y.
type Span string

// spans are the letters that time.ParseDuration does not know.
var spans = map[byte]time.Duration{'d': 24 * time.Hour, 'w': 7 * 24 * time.Hour, 'y': 365 * 24 * time.Hour}

// Duration is how long that is; 0: not given.
func (s Span) Duration() (time.Duration, error) {
	text := strings.ToLower(strings.ReplaceAll(string(s), " ", ""))
	if text == "" {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if unit, long := spans[text[len(text)-1]]; long {
		var n int
		n, err = strconv.Atoi(text[:len(text)-1])
		if n > 0 && n <= int(1<<62/unit) {
			d = time.Duration(n) * unit
		}
	}
	if err != nil || d < time.Hour {
		return 0, fmt.Errorf("%.40q is not a time like 36h, 30d, 8w or 1y, of an hour or more", string(s))
	}
	return d, nil
}

func (c *Config) checkRooms(k *checker) {
	k.oneOf("rooms.visibility", cmp.Or(c.Rooms.Visibility, "public"), "public", "unlisted", "private")
	keep, err := c.Rooms.Keep.Duration()
	if err != nil {
		k.fail("rooms.keep", "%v", err)
	}
	record, err := c.Rooms.KeepRecord.Duration()
	if err != nil {
		k.fail("rooms.keep_record", "%v", err)
	}
	if keep > 0 && record > 0 && record < keep {
		k.fail("rooms.keep_record", "%s is shorter than rooms.keep (%s): with its record all of a room goes", c.Rooms.KeepRecord, c.Rooms.Keep)
	}
}
