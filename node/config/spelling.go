package config

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// booleans holds the spellings of true and false, in lower case.
var booleans = map[string]bool{"true": true, "yes": true, "on": true, "false": false, "no": false, "off": false}

// onOrOff returns a keyword in lower case, and a boolean as on or off.
func onOrOff(text string) string {
	text = strings.ToLower(text)
	if value, ok := booleans[text]; ok {
		return map[bool]string{true: "on", false: "off"}[value]
	}
	return text
}

// grouped matches a number with separators between its thousands. A full stop is not one, because 1.000 is ambiguous.
var grouped = regexp.MustCompile(`^[1-9]\d{0,2}([,_ ]\d{3})+$`)

func parseInt(text string) (int64, error) {
	if grouped.MatchString(text) {
		text = strings.NewReplacer(",", "", "_", "", " ", "").Replace(text)
	}
	return strconv.ParseInt(text, 10, 32)
}

// unitWord matches a unit of time that is written out. Its abbreviation is its first letter.
var unitWord = regexp.MustCompile(`(\d)(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)(?:ou)?r|(d)ay|(w)eek|(y)(?:ea)?r)s?`)

// compactDuration returns a duration in lower case, without spaces and with abbreviated units: "30 days" becomes "30d".
func compactDuration(text string) string {
	return unitWord.ReplaceAllString(strings.ToLower(strings.Join(strings.Fields(text), "")), "$1$2$3$4$5$6$7")
}

// longUnits holds the units that time.ParseDuration does not support.
var longUnits = map[string]time.Duration{"d": 24 * time.Hour, "w": 7 * 24 * time.Hour, "y": 365 * 24 * time.Hour}

// parseDuration is like time.ParseDuration, but also accepts whole days, weeks or years, and units that are written out.
func parseDuration(text string) (time.Duration, error) {
	text = compactDuration(text)
	for suffix, unit := range longUnits {
		if number, ok := strings.CutSuffix(text, suffix); ok {
			if n, err := strconv.Atoi(number); err == nil && n > 0 && n <= int(1<<62/unit) {
				return time.Duration(n) * unit, nil
			}
		}
	}
	return time.ParseDuration(text)
}
