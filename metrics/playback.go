package metrics

import "github.com/prometheus/client_golang/prometheus"

// Playback holds what listeners' clients have reported. The counters are scaled from the sample to all listeners.
type Playback struct {
	Speech     *CounterVec // outcome
	Behind     *Counter
	Stalls     *Counter
	Reconnects *Counter
	FirstAudio *Histogram
	Affected   *Gauge

	seconds map[[2]string]*Counter
}

func newPlayback(f factory) Playback {
	p := Playback{
		Speech: f.counters("rotunda_playback_speech_seconds_total", "Speech that listeners' clients played (heard) or never played (missed).",
			"outcome", []string{"heard", "missed"}),
		Behind:     f.counter("rotunda_playback_behind_seconds_total", "Time that listeners spent catching up after an outage."),
		Stalls:     f.counter("rotunda_playback_stalls_total", "Times that a listener received no audio for a second or more."),
		Reconnects: f.counter("rotunda_playback_reconnects_total", "New connections that listeners' clients made during a visit."),
		FirstAudio: f.histogram("rotunda_playback_first_audio_seconds", "Time from joining to the first audio, measured by a sample of the clients.",
			[]float64{.1, .25, .5, 1, 2, 5, 10, 30}),
		Affected: f.gauge("rotunda_playback_affected_addresses", "Client addresses with a bad report in the last 5 minutes that a node or the cascade caused.", nil),
		seconds:  map[[2]string]*Counter{},
	}
	seconds := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rotunda_playback_seconds_total", Help: "Listening time that clients reported, by transport, and by verdict: good, or the cause of bad time.",
	}, []string{"transport", "verdict"})
	f.r.MustRegister(seconds)
	for _, transport := range []string{"udp", "tcp", "turn", "http"} {
		for _, verdict := range []string{"good", "speaker", "cascade", "node", "network", "unknown"} {
			p.seconds[[2]string{transport, verdict}] = &Counter{seconds.WithLabelValues(transport, verdict)}
		}
	}
	return p
}

// Seconds returns the counter of listening time with a transport and a verdict. It is nil for values that are not declared.
func (p *Playback) Seconds(transport, verdict string) *Counter {
	return p.seconds[[2]string{transport, verdict}]
}
