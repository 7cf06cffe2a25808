package preview

import (
	"net/url"
	"strconv"
	"time"
)

// secondsMax is the latest time in a link, in Unix seconds. It is in the year 2242, so differences fit into a time.Duration.
const secondsMax = 1 << 33

// Passage is the part of a replay that a link names with ?t=START&end=END, in Unix seconds of wall-clock time.
type Passage struct{ Start, End time.Time }

// PassageOf returns the passage in a link's query. It reports false unless both times are whole, positive numbers and
// the end is after the start.
func PassageOf(query url.Values) (Passage, bool) {
	start, err1 := strconv.ParseInt(query.Get("t"), 10, 64)
	end, err2 := strconv.ParseInt(query.Get("end"), 10, 64)
	if err1 != nil || err2 != nil || start <= 0 || end <= start || end > secondsMax {
		return Passage{}, false
	}
	return Passage{time.Unix(start, 0), time.Unix(end, 0)}, true
}

// Query returns the passage's query string, which has none of the link's other parameters.
func (p Passage) Query() string {
	return "?t=" + strconv.FormatInt(p.Start.Unix(), 10) + "&end=" + strconv.FormatInt(p.End.Unix(), 10)
}

// AsPassage returns the preview of a passage of c's replay. length is 0 if it is unknown.
func (c Preview) AsPassage(length time.Duration) Preview {
	c.Replay = Replay{Playable: true, Length: length}
	c.passage = true
	return c
}

// pageOfPassage returns the page of a passage. Its image omits the length, so all passages of a room share one image and
// links cannot fill the cache.
func pageOfPassage(base string, c Preview, passage Passage, length time.Duration) page {
	p := pageOf(base, c.AsPassage(0))
	p.url += passage.Query()
	p.picture += "&passage=1"
	p.description = c.AsPassage(length).Describe()
	return p
}

// passageLabel returns a label such as "Passage · 1 min 30 s".
func passageLabel(w words, length time.Duration) string {
	if length == 0 {
		return w.passage
	}
	label, seconds := w.passage+" ·", max(1, int(length.Round(time.Second)/time.Second))
	if seconds >= 60 {
		label += " " + with(w.minutes, strconv.Itoa(seconds/60))
	}
	if seconds%60 > 0 {
		label += " " + with(w.seconds, strconv.Itoa(seconds%60))
	}
	return label
}
