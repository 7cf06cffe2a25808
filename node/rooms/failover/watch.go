package failover

import "time"

const (
	// speechMax is how long the program may be late while somebody talks: then a frame comes every 20 ms.
	speechMax = 240 * time.Millisecond
	// silenceMax is the same in silence, when one comes every 400 ms.
	silenceMax = 400*time.Millisecond + speechMax
	// brokenMax is the same where the cascade says that no way to home works, which it knows by silence too: a home whose
	// process was not run for StallMax is none that died.
	brokenMax = StallMax + 60*time.Millisecond
	// unheardMax is how long home may take to be heard at all, by a standby that has just begun to listen.
	unheardMax = 3 * time.Second
	// lookMax is how much of the time between two looks counts against home: where this process looks late, it reads late
	// too. Looks are 25 ms apart; whoever gets one only every StallMax believes home dead after twice as long, half a second.
	lookMax = 50 * time.Millisecond
	// StallMax is a pause in a loop of this process after which it trusts its own clocks and queues no more.
	StallMax = 100 * time.Millisecond
)

// Watch says when a program that is listened to has stopped. It is for one goroutine at a time; call Begin first.
type Watch struct {
	last   time.Time // when the last frame came, or the watch began
	looked time.Time // last asked
	heard  bool      // any frame
	speech bool      // the last one held a voice
	broken bool      // no way works
}

// Begin forgets everything.
func (w *Watch) Begin(now time.Time) { *w = Watch{last: now, looked: now} }

// Frame says that a frame came. speech is whether it names a source.
func (w *Watch) Frame(now time.Time, speech bool) { w.last, w.heard, w.speech = now, true, speech }

// Path says whether there is a way on which frames can come.
func (w *Watch) Path(working bool) { w.broken = !working }

// Stopped reports whether the program has stopped. It is to be asked at least every lookMax: of a longer pause only so much
// counts against home, since this process was short of time itself and may not have read what came. Where it was not asked for
// StallMax, this process stood still, and waits anew.
func (w *Watch) Stopped(now time.Time) bool {
	switch pause := now.Sub(w.looked); {
	case pause > StallMax:
		w.last = now
	case pause > lookMax:
		w.last = w.last.Add(min(pause-lookMax, now.Sub(w.last)))
	}
	w.looked = now
	limit := silenceMax
	switch {
	case !w.heard:
		limit = unheardMax
	case w.broken:
		limit = brokenMax
	case w.speech:
		limit = speechMax
	}
	return now.Sub(w.last) > limit
}

const (
	// strainMax is within what time a home's process has stood still twice when it gives the room away.
	strainMax = 2 * time.Second
	// termMin and termMax bound how long a home keeps a room at least before it gives the room away: see Terms.
	termMin = 5 * time.Second
	termMax = 5 * time.Minute
)

// Terms says how long this node keeps a room at least, as its home, before it gives the room away for want of time. Each term is twice as long as the
// one before: where every node is short of time, a room that goes round costs more of it. The zero value has given nothing away.
type Terms struct {
	least time.Duration
	gave  time.Time
}

// Least returns the length of a term that begins now.
func (t *Terms) Least(now time.Time) time.Duration {
	if t.gave.IsZero() || now.Sub(t.gave) > termMax {
		return termMin
	}
	return min(2*t.least, termMax)
}

// Gave records that this node has given the room away.
func (t *Terms) Gave(now time.Time) { t.least, t.gave = t.Least(now), now }

// Strain says when a home is too short of time to be one. It still writes between two pauses, so its standby waits, but what has to
// come from elsewhere, a speaker's stream above all, may not be back before the next pause. It is for one goroutine at a time; call
// Begin first.
type Strain struct {
	began, stood time.Time
	least        time.Duration // the home keeps the room for so long
}

// Begin says that this node is home from now on, for least at least.
func (s *Strain) Begin(now time.Time, least time.Duration) { *s = Strain{began: now, least: least} }

// Stood says that the process has stood still for StallMax, and reports whether the room is better off with the standby.
func (s *Strain) Stood(now time.Time) bool {
	again := !s.stood.IsZero() && now.Sub(s.stood) < strainMax
	s.stood = now
	return again && now.Sub(s.began) >= s.least
}
