package room

import (
	"fmt"
	"time"

	"rotunda"
	"rotunda/internal/zoneinfo"
)

// RepeatRule is the interval between the occurrences of a series.
type RepeatRule string

// The repeat rules.
const (
	Daily    RepeatRule = "daily"
	Weekly   RepeatRule = "weekly"
	Biweekly RepeatRule = "biweekly" // every two weeks
	Monthly  RepeatRule = "monthly"  // on the same day of the month, or on the last day of a shorter month
)

// localTimeLayout is the format of Repeat.LocalTime.
const localTimeLayout = "2006-01-02T15:04:05"

// Repeat is the schedule of a series, as seen from one of its occurrences.
type Repeat struct {
	Rule     RepeatRule `json:"rule" enum:"daily,weekly,biweekly,monthly" doc:"The interval between occurrences." example:"weekly"`
	TimeZone string     `json:"timeZone" doc:"The IANA time zone in which the start time stays the same." example:"Europe/Berlin"`
	// LocalTime is kept as text because it may not exist in the time zone. A series at 02:30 returns to 02:30 after
	// the night on which the clocks skip that time.
	LocalTime string         `json:"localTime" doc:"The regular date and time of this occurrence in the time zone. It does not change when only this occurrence is moved." example:"2027-12-24T19:00:00"`
	Day       int            `json:"day,omitempty" doc:"The day of the month of a monthly series. Shorter months use their last day." example:"31"`
	Host      rotunda.UserID `json:"host" doc:"The owner of the series: a show, or the user who hosts each new occurrence." example:"g_7h2k9m4p"`
	Since     time.Time      `json:"since" doc:"When the schedule was set." example:"2026-11-23T12:00:00Z"`
}

func loadZone(name string) (*time.Location, error) {
	if zone, err := zoneinfo.Load(name); err == nil {
		return zone, nil
	}
	return nil, fmt.Errorf("timeZone: %w: %.64q is not an IANA time zone; names are case-sensitive, such as Europe/Berlin or UTC", ErrInvalid, name)
}

// newRepeat returns a schedule that begins at start.
func newRepeat(rule RepeatRule, timeZone string, start time.Time) (Repeat, error) {
	if rule != Daily && rule != Weekly && rule != Biweekly && rule != Monthly {
		return Repeat{}, fmt.Errorf("rule: %w: must be daily, weekly, biweekly or monthly", ErrInvalid)
	}
	zone, err := loadZone(timeZone)
	if err != nil {
		return Repeat{}, err
	}
	local := start.In(zone)
	if local.Year() > 9000 { // later occurrences must also have four-digit years
		return Repeat{}, fmt.Errorf("startsAt: %w: too far in the future for a recurring room", ErrInvalid)
	}
	r := Repeat{Rule: rule, TimeZone: timeZone, LocalTime: local.Format(localTimeLayout)}
	if rule == Monthly {
		r.Day = local.Day()
	}
	return r, nil
}

// next returns the schedule and start time of the first later occurrence that starts after t.
func (r Repeat) next(t time.Time) (Repeat, time.Time, error) {
	zone, err := loadZone(r.TimeZone)
	if err != nil {
		return Repeat{}, time.Time{}, err
	}
	wall, err := time.Parse(localTimeLayout, r.LocalTime)
	if err != nil {
		return Repeat{}, time.Time{}, fmt.Errorf("localTime: %w: %v", ErrInvalid, err)
	}
	for {
		switch r.Rule {
		case Daily:
			wall = wall.AddDate(0, 0, 1)
		case Weekly:
			wall = wall.AddDate(0, 0, 7)
		case Biweekly:
			wall = wall.AddDate(0, 0, 14)
		case Monthly:
			last := time.Date(wall.Year(), wall.Month()+2, 0, wall.Hour(), wall.Minute(), wall.Second(), 0, time.UTC)
			wall = last.AddDate(0, 0, min(0, max(1, r.Day)-last.Day()))
		default: // a newer version wrote the rule
			return Repeat{}, time.Time{}, fmt.Errorf("rule: %w: %.20q is not supported by this version", ErrInvalid, r.Rule)
		}
		if start := resolveLocalTime(wall, zone); start.After(t) {
			r.LocalTime = wall.Format(localTimeLayout)
			return r, start, nil
		}
	}
}

// resolveLocalTime returns the instant at which the clocks in zone show the date and time of wall, which is in UTC. As
// in RFC 5545 §3.3.5, a repeated local time means its first occurrence, and a nonexistent one uses the offset from
// before the gap. time.Date leaves both cases unspecified.
func resolveLocalTime(wall time.Time, zone *time.Location) time.Time {
	offsetAt := func(t time.Time) time.Duration {
		_, offset := t.In(zone).Zone()
		return time.Duration(offset) * time.Second
	}
	before, after := offsetAt(wall.AddDate(0, 0, -1)), offsetAt(wall.AddDate(0, 0, 1))
	if offsetAt(wall.Add(-before)) != before && offsetAt(wall.Add(-after)) == after {
		return wall.Add(-after)
	}
	return wall.Add(-before)
}
