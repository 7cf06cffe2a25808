package metrics

// Recognizer holds the metrics of the speech recognizer that produces machine captions.
type Recognizer struct {
	Rooms    *GaugeVec // state
	Failures *Counter
	Skipped  *Counter
	Lines    *CounterVec // result
}

func newRecognizer(f factory) Recognizer {
	return Recognizer{
		Rooms:    f.gauges("rotunda_recognizer_rooms", "Rooms with machine captions whose home is this node, by whether they are being transcribed, wait because of captions.rooms, or cannot use this node's recognizer.", "state", []string{"running", "waiting", "unavailable"}),
		Failures: f.counter("rotunda_recognizer_failures_total", "Times that the speech recognizer failed and was scheduled to restart."),
		Skipped:  f.counter("rotunda_recognizer_skipped_seconds_total", "Speech that was not transcribed because the speech recognizer had fallen behind."),
		Lines: f.sparseCounters("rotunda_recognizer_lines_total",
			"Partial and final lines from the speech recognizer, by whether the room accepted them.", "result", []string{"posted", "dropped"}),
	}
}
