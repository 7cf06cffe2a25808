package metrics

// Push holds the metrics of Web Push notifications.
type Push struct {
	Tries    *CounterVec // result
	Delay    *Histogram
	Jobs     *Gauge
	Rejected *Counter
}

func newPush(f factory) Push {
	return Push{
		Tries: f.sparseCounters("rotunda_push_tries_total",
			"Attempts to deliver a notification to a push service, by result.", "result", []string{"accepted", "gone", "throttled", "refused", "failed"}),
		Delay:    f.histogram("rotunda_push_delay_seconds", "Time from a room's start until a push service accepts a notification about it.", []float64{1, 2.5, 5, 10, 30, 60, 120, 600}),
		Jobs:     f.gauge("rotunda_push_jobs", "Notifications and cleanups of followers that this node is working on.", nil),
		Rejected: f.counter("rotunda_push_storage_rejections_total", "Follows, reminders and subscriptions that were rejected because push.storage_mib was reached."),
	}
}
