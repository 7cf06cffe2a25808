package expiry

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"rotunda/control/atomicfile"
	"rotunda/internal/english"
	"rotunda/internal/wait"
)

const (
	// sampleEvery is how often a reading is stored. The grace lasts up to this much longer, and so much more for each restart.
	sampleEvery = 10 * time.Minute
	// leapMin is the smallest step of the wall clock that counts as a leap.
	leapMin = time.Hour
	// downtimeMax is the longest plausible time between two runs. A longer one counts as a leap.
	downtimeMax = 7 * 24 * time.Hour
)

// Config configures a Clock. Every field is required.
type Config struct {
	Wall      func() time.Time // the date and time, which may be wrong
	Retention Retention
	File      string // holds the readings of the last day
	Disk      *atomicfile.Disk
	Logger    *slog.Logger
}

// reading is the wall clock and the settings at one moment.
type reading struct {
	Uptime time.Duration `json:"uptime"` // the total of all runs
	Horizon
}

func byTime(a, b reading) int { return a.Time.Compare(b.Time) }

// Clock remembers the wall clock and the settings over the last day of a node's uptime.
type Clock struct {
	cfg     Config
	started time.Time // only its monotonic reading is used
	earlier []reading // of earlier runs

	mu       sync.Mutex    // guards the rest
	before   time.Duration // the uptime of earlier runs
	readings []reading     // oldest first; only the first may be older than Grace
	latest   reading
	leap     time.Duration // the sum of the recent leaps
	leapedAt time.Duration // the uptime at the last one
}

// Open returns a Clock that continues the readings in cfg.File. If that is missing or damaged, the grace starts again.
func Open(cfg Config) *Clock {
	c := &Clock{cfg: cfg, started: time.Now()}
	b, err := os.ReadFile(cfg.File)
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(b))
		d.DisallowUnknownFields() // a damaged key would otherwise read as the year 1, or as a different period
		err = d.Decode(&c.readings)
	}
	if err != nil {
		if c.readings = nil; !errors.Is(err, fs.ErrNotExist) {
			cfg.Logger.Warn("cannot read the clock's history; expired data is kept for another day", "error", err)
		}
	}
	c.earlier = c.readings
	c.Resync()
	return c
}

// Resync discards the readings of this run, and takes a new one. Call it if Wall was not yet corrected when the Clock was opened.
func (c *Clock) Resync() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest, c.leap = reading{time.Since(c.started), Horizon{c.Now(), c.cfg.Retention}}, 0
	if n := len(c.earlier); n > 0 {
		last := c.earlier[n-1]
		c.before, c.latest.Uptime = last.Uptime, last.Uptime+c.latest.Uptime
		newest := slices.MaxFunc(c.earlier, byTime)
		if gap := c.latest.Time.Sub(last.Time); gap > downtimeMax {
			c.addLeap(gap)
		} else if back := c.latest.Time.Sub(newest.Time); back <= -leapMin { // its correction must not count as a leap ahead
			c.addLeap(back)
		}
	}
	c.readings = append(slices.Clone(c.earlier), c.latest)
}

// Now returns the wall clock, by which expired data is hidden.
func (c *Clock) Now() time.Time { return c.cfg.Wall().Round(0) }

// Horizon returns the earliest time and the longest periods of the last day of uptime. Its time is zero during a node's first day.
func (c *Clock) Horizon() Horizon {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.read()
	h := now.Horizon
	for _, r := range c.readings {
		if h.Retention = h.Longest(r.Retention); r.Time.Before(h.Time) {
			h.Time = r.Time
		}
	}
	if now.Uptime-c.readings[0].Uptime < Grace {
		h.Time = time.Time{}
	}
	return h
}

// Stamp returns the time at which a retention period starts that begins now. That is now, unless the clock has jumped back to before
// all stored readings. A jump that was stored lowers the horizon instead.
func (c *Clock) Stamp(now time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if earliest := slices.MinFunc(c.readings, byTime).Time; earliest.Sub(now) >= leapMin {
		return earliest
	}
	return now
}

// Leap returns how far the wall clock has jumped ahead, or 0. A leap counts until it is corrected or has lasted for Grace.
func (c *Clock) Leap() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read()
	return max(0, c.leap)
}

// Problem describes a leap for operators, or returns "".
func (c *Clock) Problem() string {
	leap := c.Leap()
	if leap == 0 {
		return ""
	}
	size := english.Count(int(leap.Round(time.Hour).Hours()), "hour")
	if leap > 2*Grace {
		size = english.Count(int(leap.Round(24*time.Hour).Hours()/24), "day")
	}
	return fmt.Sprintf("this node's clock has jumped %s ahead: if it is wrong, correct it within a day, before the data that seems expired is deleted", size)
}

// read takes a reading, detects leaps, and drops the readings that are no longer needed. The caller holds c.mu.
func (c *Clock) read() reading {
	last := c.latest
	c.latest = reading{c.before + time.Since(c.started), Horizon{c.Now(), c.cfg.Retention}}
	if c.latest.Uptime-c.leapedAt >= Grace {
		c.leap = 0
	}
	if step := c.latest.Time.Sub(last.Time.Add(c.latest.Uptime - last.Uptime)); step.Abs() >= leapMin {
		c.addLeap(step)
	}
	for len(c.readings) > 1 && c.latest.Uptime-c.readings[1].Uptime >= Grace {
		c.readings = c.readings[1:]
	}
	return c.latest
}

func (c *Clock) addLeap(step time.Duration) {
	c.cfg.Logger.Warn("the clock has jumped; data that expires because of that is kept for a day", "by", step.Round(time.Second))
	if c.leap, c.leapedAt = c.leap+step, c.latest.Uptime; c.leap.Abs() < leapMin {
		c.leap = 0
	}
}

// Run stores readings until ctx ends.
func (c *Clock) Run(ctx context.Context) error {
	for c.save(); wait.Sleep(ctx, sampleEvery); c.save() {
		c.mu.Lock()
		now := c.read()
		c.readings = append(c.readings, now)
		c.mu.Unlock()
	}
	return nil
}

// save writes the readings. A failure only lengthens the grace after the next restart.
func (c *Clock) save() {
	c.mu.Lock()
	b, err := json.Marshal(c.readings)
	c.mu.Unlock()
	if err == nil {
		err = c.cfg.Disk.Replace(c.cfg.File, b)
	}
	if err != nil {
		c.cfg.Logger.Warn("cannot store the clock's history", "error", err)
	}
}
