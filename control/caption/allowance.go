package caption

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"
	"time"
	"unicode/utf8"

	"rotunda"
)

const (
	// charHeard is the audible time that earns one character. It allows 40 a second, which is twice the rate of fast speech.
	charHeard = 25 * time.Millisecond
	// creditMax is the most audible time that a speaker can save.
	creditMax = TextMax * charHeard
	// recognitionLag is for how long after their speech a speaker may post its text. Saved time expires then.
	recognitionLag = 5 * time.Second
)

// DeviceLineID returns the ID in the room of a line from a speaker's device. Speakers cannot replace each other's lines.
func DeviceLineID(speaker rotunda.UserID, id string) string {
	sum := sha256.Sum256([]byte(string(speaker) + "\x00" + id))
	return fmt.Sprintf("%s%x", deviceIDPrefix, sum[:10])
}

const deviceIDPrefix = "device-"

func (l *Line) fromDevice() bool { return strings.HasPrefix(l.ID, deviceIDPrefix) }

// Allowance limits the text from each speaker's device in proportion to the time in which they were audible. The zero value is empty.
type Allowance struct{ accounts map[rotunda.UserID]*account }

type account struct {
	heard  time.Time     // the latest audible frame
	credit time.Duration // audible time that no text has used
	line   string        // the ID of the latest line
	paid   int           // the characters of that line
}

// Add records that u spoke in the frame at time now.
func (a *Allowance) Add(u rotunda.UserID, now time.Time) {
	c := a.accounts[u]
	if c == nil || c.expired(now) {
		if a.accounts == nil {
			a.accounts = map[rotunda.UserID]*account{}
		}
		maps.DeleteFunc(a.accounts, func(_ rotunda.UserID, c *account) bool { return c.expired(now) })
		c = new(account)
		a.accounts[u] = c
	}
	c.heard, c.credit = now, min(c.credit+rotunda.FrameDuration, creditMax)
}

func (c *account) expired(now time.Time) bool { return now.Sub(c.heard) > recognitionLag }

// Spend reports whether p's speaker may post p at time now, and charges them if so. A new version of a line costs only its growth.
func (a *Allowance) Spend(p Post, now time.Time) bool {
	c := a.accounts[p.Speaker]
	if c == nil || c.expired(now) {
		return false
	}
	paid := 0
	if p.ID == c.line {
		paid = c.paid
	}
	length := max(paid, utf8.RuneCountInString(p.Text))
	cost := time.Duration(length-paid) * charHeard
	if cost > c.credit {
		return false
	}
	c.credit, c.line, c.paid = c.credit-cost, p.ID, length
	return true
}

// Redundant reports whether a post from a speaker's device must be ignored: its line is already final, or another recognizer has
// recently captioned the speaker in that language.
func (h History) Redundant(p Post, now time.Time) bool {
	const recently = 30 * time.Second
	for _, e := range h.After(0) {
		l := &e.Line
		other := l.Machine && l.Speaker == p.Speaker && !l.fromDevice() && l.Original == nil && now.Sub(l.End) < recently
		if l.Language == p.Language && (l.ID == p.ID && l.Final || other) {
			return true
		}
	}
	return false
}
