package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
)

// Values of closed labels that more than one package needs. A package's own drop reasons are declared beside the code
// that drops and repeated here; a test in node compares the two.
var (
	turnEnds      = []string{"time", "skipped", "left"}
	memberStates  = []string{"alive", "draining", "suspect", "left", "dead"}
	roomStates    = []string{"scheduled", "live", "ended"}
	joinResults   = []string{"ok", "refused", "unknown_room", "unauthorized", "bad_offer", "referred", "waiting", "busy", "failed"}
	ingestDrops   = []string{"muted", "not_granted", "rate", "size", "malformed", "late", "duplicate", "codec"}
	ingestRepairs = []string{"red", "nack"}
	renditions    = []string{"single", "merged", "redundant", "low"}
	directions    = []string{"in", "out"}
	cascadeDrops  = []string{
		"duplicate", "hops", "unknown_stream", "queue_full", "malformed", "late", "not_member", "silenced", "fenced", "second_path", "congested",
	}
	repairs       = []string{"redundancy", "second_path", "rerequest", "replay"}
	asked         = []string{"complete", "incomplete"}
	egressDrops   = []string{"queue_full", "closed", "unreachable", "duplicate"}
	gossipDrops   = []string{"malformed", "forged", "oversized", "wrong_label"}
	httpCodes     = []string{"1xx", "2xx", "3xx", "4xx", "5xx"}
	commandResult = []string{"ok", "refused", "conflict", "unavailable", "failed"}
	webhookTries  = []string{"accepted", "ended", "slower", "refused", "failed"}
	transports    = []string{"udp", "tcp", "turn", "http", "websocket"}
	commands      = []string{
		"create", "start", "end", "erase", "edit", "admission", "refresh", "lock", "unlock", "request", "withdraw", "approve", "deny", "deny_all", "invite", "accept",
		"decline", "repeat", "repeat_next", "move_to_show", "leave_show", "link_open", "link_close", "captions", "caption_url", "caption_language", "caption_problems", "captioning", "question_open", "language_add", "language_remove", "interpreter_assign", "interpreter_remove", "link_take", "role", "mute", "unmute", "mute_all", "warn", "remove", "unban", "report", "pin", "pin_approve", "pin_move", "unpin",
		"unsilence", "exempt", "raid_start", "raid_end",
		"question_show", "question_hide", "question_answer", "question_remove", "poll_open", "poll_count", "poll_close", "poll_hide", "poll_remove",
		"record", "record_stop", "record_drop", "record_edit", "record_keep", "record_agree", "record_refuse", "attendance_ready", "forget",
		"rotate", "rotation_next", "rotation_extend", "rotation_stop", "publish", "unpublish", "claim", "present", "report_run", "absent", "bot",
		"restart", "stand_by", "take_home", "hand_over",
		"backstage_open", "backstage_close", "handoff_request", "handoff_accept", "handoff_decline", "handoff",
		"lost", "speaking", "tick",
	}
)

// Buckets, in seconds. Each reaches from well under the goal to well over what anybody would put up with.
var (
	joinBuckets    = []float64{.01, .025, .05, .1, .15, .25, .4, .7, 1, 2, 5}
	ageBuckets     = []float64{.001, .002, .005, .01, .02, .04, .06, .08, .1, .15, .2, .3, .5, 1}
	gapBuckets     = []float64{.02, .04, .06, .1, .15, .3, .5, 1, 2, 5}
	enforceBuckets = []float64{.01, .025, .05, .075, .1, .125, .15, .175, .2, .225, .25, .3, .5, 1, 2.5}    // the goals are .1 and .25
	turnBuckets    = []float64{.1, .25, .5, .75, .9, .95, .98, .99, 1, 1.01, 1.02, 1.05, 1.1, 1.25, 1.5, 2} // of the time given
	webhookBuckets = []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60, 600, 3600, 86400}
	commandBuckets = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5}
)

// Set is every series of one node. The fields are grouped by the package that feeds them.
type Set struct {
	registry *prometheus.Registry
	Usage
	Push       Push
	Recognizer Recognizer
	Playback   Playback

	members    *byRegion[*GaugeVec]
	linkRTT    *byRegion[*Gauge]
	id, region *prometheus.GaugeVec
	joinTotals joinTotals

	Health
	Capacity

	// control
	Rooms         *GaugeVec // state
	LogAvailable  *Gauge
	LogOthers     *Gauge
	LogDiskFull   *Gauge
	BudgetsSpent  *Gauge
	LogSize       *Gauge
	JobsFailing   *GaugeVec
	LogSizeMax    *Gauge
	Recorded      *Gauge
	Unrecorded    *Counter
	LogMended     *Counter
	LogDamaged    *Counter
	commandTime   map[string]*HistogramVec // command → result
	Enforcement   *Histogram
	Reports       *Gauge
	ReportAge     *Gauge
	ReportsDanger *Gauge
	Turns         *HistogramVec // end

	WebhookTries   *CounterVec // result
	WebhookDelay   *Histogram
	WebhookWaiting *Gauge
	WebhookFailing *Gauge

	// node
	CertExpiry        *GaugeVec // cert
	CertOverdue       *GaugeVec // cert
	CertMissing       *Gauge
	BackupSucceeded   *Gauge
	BackupInterval    *Gauge
	ConfigGood        *Gauge
	ConfigLoaded      *Gauge
	Listeners         *Gauge
	Speakers          *Gauge
	Joins             *CounterVec // result
	JoinTime          *Histogram
	IngestPackets     *Counter
	IngestDropped     *CounterVec // reason
	IngestMissed      *Counter
	IngestRepaired    *CounterVec // method
	IngestPoor        *Gauge
	FrameAge          *Histogram
	ProgramGap        *Histogram
	EgressPackets     *Counter
	EgressDropped     *CounterVec // reason
	EgressLost        *Gauge
	EgressResent      *Counter
	EgressFrames      *Gauge
	EgressListeners   *GaugeVec // rendition
	EgressTranscoders *Gauge
	EgressRTT         *Histogram
	EgressJitter      *Histogram
	MixLate           *Counter
	MixCodecFailures  *Counter
	MixedFrames       *Counter
	DrainRemaining    *Gauge
	HTTPResponses     *CounterVec // code
	Transports        *GaugeVec   // transport
	Moves             *CounterVec // reason
	Transcoded        *Gauge
	TranscodedLimit   *Gauge
	SocketsClosed     *CounterVec // reason
	SocketFrames      *CounterVec // action
	CaptionLines      *CounterVec // result
	CaptionReaders    *Gauge
	CaptionRepairs    *Counter

	CaptionTranslations *CounterVec // result

	// cascade
	CascadeFrames         *CounterVec // direction
	CascadeDropped        *CounterVec // reason
	CascadeRepaired       *CounterVec // how
	CascadeCopies         *Counter
	CascadeTaken          *Counter
	CascadeRepeatedFrames *Counter
	CascadeRepeatedBytes  *Counter
	CascadeParity         *CounterVec // kind
	CascadeRerequested    *CounterVec // direction
	CascadeLanes          *GaugeVec   // direction
	CascadeAsked          *CounterVec // result
	CascadeSubscriptions  *GaugeVec   // direction
	CascadeDatagrams      *CounterVec // direction
	GossipDropped         *CounterVec // reason

	RecordingsAtRisk  *Gauge
	RecordingsUnknown *Gauge
	UploadBacklog     *Gauge
	BucketFailing     *Gauge
	DeletionOverdue   *Gauge
	ClockSkew         *Gauge
}

// New makes the series of one node and registers them in a registry of their own. version and revision go into
// rotunda_build_info.
func New(version, revision string) *Set {
	f := factory{newRegistry()}
	f.gauge("rotunda_build_info", "Always 1. The labels give the version and commit of the binary.", prometheus.Labels{"version": version, "revision": revision}).Set(1)
	s := &Set{
		registry:       f.r,
		Rooms:          f.gauges("rotunda_rooms", "Rooms in this node's view of the mesh, by state.", "state", roomStates),
		LogAvailable:   f.gauge("rotunda_log_available", "1 if the control log accepts writes, 0 if it is unavailable.", nil),
		LogMended:      f.counter("rotunda_log_mended_total", "Damaged room logs that this node repaired from its own copy."),
		LogDamaged:     f.counter("rotunda_log_damaged_total", "Damaged or diverged room logs that this node found and could not repair."),
		Enforcement:    f.histogram("rotunda_enforcement_seconds", "Time from a mute or removal to the last packet of that speaker that this node forwarded; 0 if none followed.", enforceBuckets),
		Reports:        f.gauge("rotunda_reports", "Open reports about users and rooms in the whole mesh.", nil),
		ReportsDanger:  f.gauge("rotunda_reports_danger", "Open reports in the whole mesh that say that someone is in danger.", nil),
		ReportAge:      f.gauge("rotunda_report_age_seconds", "Age of the oldest open report; 0 if there is none.", nil),
		ConfigGood:     f.gauge("rotunda_config_reload_successful", "1 if the last configuration load succeeded, 0 if it failed and changed nothing.", nil),
		ConfigLoaded:   f.gauge("rotunda_config_reload_success_timestamp_seconds", "Time of the last successful configuration load, as Unix time.", nil),
		Listeners:      f.gauge("rotunda_listeners", "Media sessions on this node that receive audio.", nil),
		Speakers:       f.gauge("rotunda_speakers", "Media sessions on this node that send audio.", nil),
		Joins:          f.counters("rotunda_joins_total", joinsHelp, "result", joinResults),
		JoinTime:       f.histogram("rotunda_join_seconds", "Time from a listener's session request to its first audio packet.", joinBuckets),
		IngestPackets:  f.counter("rotunda_ingest_packets_total", "RTP packets received from speakers."),
		IngestDropped:  f.counters("rotunda_ingest_dropped_total", "RTP packets from speakers that were dropped, by reason.", "reason", ingestDrops),
		FrameAge:       f.histogram("rotunda_frame_age_seconds", "Age of program frames on arrival at this node, measured from the mixer or the speaker's ingest node.", ageBuckets),
		ProgramGap:     f.histogram("rotunda_program_gap_seconds", "Duration of unintended gaps in the program.", gapBuckets),
		MixedFrames:    f.counter("rotunda_mixed_frames_total", "Program frames that this node mixed and encoded as a home."),
		DrainRemaining: f.gauge("rotunda_drain_remaining", "Media sessions left on this node during a drain; 0 if it is not draining.", nil),
		HTTPResponses:  f.counters("rotunda_http_responses_total", "HTTP responses, by class of status code.", "code", httpCodes),

		CascadeFrames:         f.counters("rotunda_cascade_frames_total", "Frames on the links to other nodes, by direction.", "direction", directions),
		CascadeDropped:        f.counters("rotunda_cascade_dropped_total", "Frames, datagrams and subscriptions between nodes that were dropped, by reason.", "reason", cascadeDrops),
		CascadeRepaired:       f.counters("rotunda_cascade_repaired_total", "Lost frames that were recovered, by recovery method.", "how", repairs),
		CascadeCopies:         f.counter("rotunda_cascade_copies_total", "Frames received from other nodes, including duplicates. Divide by rotunda_cascade_taken_total for the cost of redundancy."),
		CascadeTaken:          f.counter("rotunda_cascade_taken_total", "Frames received from other nodes, excluding duplicates."),
		CascadeRepeatedFrames: f.counter("rotunda_cascade_repeated_frames_total", "Redundant copies of frames sent to other nodes over lossy links."),
		CascadeRepeatedBytes:  f.counter("rotunda_cascade_repeated_bytes_total", "Bytes of redundant copies and parity sent to other nodes over lossy links."),
		CascadeRerequested:    f.counters("rotunda_cascade_rerequested_frames_total", "Missing frames that this node requested again (out), or resent at another node's request (in).", "direction", directions),
		CascadeAsked:          f.counters("rotunda_cascade_asked_total", "Queries for a room's participants that started on this node, by whether all nodes answered in time.", "result", asked),
		CascadeSubscriptions:  f.gauges("rotunda_cascade_subscriptions", "Streams that other nodes pull from this one (out) or this one from others (in).", "direction", directions),
		CascadeDatagrams:      f.counters("rotunda_cascade_datagrams_total", "Datagrams on the links to other nodes, by direction. Frames per datagram shows how well frames are batched.", "direction", directions),
		GossipDropped:         f.counters("rotunda_gossip_dropped_total", "Gossip messages that were rejected, by reason.", "reason", gossipDrops),
	}
	s.Health, s.Capacity = newHealth(f), newCapacity(f)
	s.Usage, s.Push, s.Recognizer, s.Playback = newUsage(f), newPush(f), newRecognizer(f), newPlayback(f)
	s.ofUplinks(f)
	s.ofEgress(f)
	s.ofLinks(f)
	s.ofPlacement(f)
	s.ofSockets(f)
	s.ofLiveCaptions(f)
	s.ofLog(f)
	s.ofRecordings(f)
	s.ofWebhooks(f)
	s.ofTurns(f)
	s.ofCommands(f)
	members := f.gaugeVec("rotunda_members", "Nodes in this node's view of the mesh.", "region", "state")
	s.members = &byRegion[*GaugeVec]{seen: map[string]*GaugeVec{}, make: func(region string) *GaugeVec {
		return newSparseVec(memberStates, func(state string) *Gauge { return &Gauge{members.WithLabelValues(region, state)} })
	}}
	rtt := f.gaugeVec("rotunda_cascade_link_rtt_seconds", "Smoothed round-trip time of the slowest link to each region.", "peer_region")
	s.linkRTT = &byRegion[*Gauge]{seen: map[string]*Gauge{}, make: func(region string) *Gauge {
		return &Gauge{rtt.WithLabelValues(region)}
	}}
	s.ofCertificates(f)
	s.joinTotals.follow(s)
	return s
}

// ofCommands adds the histogram of commands. Only one of its several hundred label sets exists from the start.
func (s *Set) ofCommands(f factory) {
	s.commandTime = map[string]*HistogramVec{}
	command := f.histogramVec("rotunda_command_seconds", "Time to decide a command and commit it to the control log.", commandBuckets, "command", "result")
	for _, name := range append([]string{"other"}, commands...) {
		s.commandTime[name] = newLazyVec(commandResult, func(result string) *Histogram {
			return &Histogram{command.WithLabelValues(name, result)}
		})
	}
	s.CommandTime("create", "ok")
}

// CertKinds lists the values of the label cert.
var CertKinds = []string{"node", "web", "issuer", "ca", "join_token"}

// ofCertificates adds the metrics of the node's certificates and backups.
func (s *Set) ofCertificates(f factory) {
	s.BackupSucceeded = f.gauge("rotunda_backup_last_success_timestamp_seconds",
		"Time of the newest complete backup of this node's schedule, whichever node wrote it, as Unix time; 0 if there is none.", nil)
	s.BackupInterval = f.gauge("rotunda_backup_interval_seconds", "Interval between scheduled backups (backup.every); 0 if backup.to is not set.", nil)
	s.CertExpiry = f.gauges("rotunda_cert_expiry_timestamp_seconds", "Expiry of the certificate for other nodes (node) or for browsers (web), of an issuer, "+
		"of the CA or of a pool's join token, as Unix time; 0 if there is none. An autoscaled node reports its issuer's expiry as node.", "cert", CertKinds)
	s.CertOverdue = f.gauges("rotunda_cert_overdue_timestamp_seconds", "Time from which that certificate or token needs an operator, as Unix time: "+
		"30 days before its expiry, or when its automatic renewal is overdue; 0 if there is none.", "cert", CertKinds)
	s.CertMissing = f.gauge("rotunda_cert_missing", "Names in acme.hosts that have no certificate. Browsers cannot connect to these names.", nil)
}

// ofUplinks adds the metrics of packet loss between speakers and this node.
func (s *Set) ofUplinks(f factory) {
	s.IngestMissed = f.counter("rotunda_ingest_missed_total", "RTP packets from speakers that were missing when a later one arrived, including those repaired afterwards.")
	s.IngestRepaired = f.counters("rotunda_ingest_repaired_total", "Missing RTP packets from speakers that were recovered from redundant audio (red) or by retransmission (nack).", "method", ingestRepairs)
	s.MixCodecFailures = f.counter("rotunda_mix_codec_failures_total", "Errors and panics of codecs in this home's mixers. Each costs a frame and replaces the codec.")
	s.MixLate = f.counter("rotunda_mix_late_frames_total", "Frames of speakers that reached this home too late to be played live. Recordings contain them.")
	s.IngestPoor = f.gauge("rotunda_ingest_poor_connections", "Microphone sessions on this node whose connection is poor.", nil)
}

// ofLinks adds the metrics of links that repair losses.
func (s *Set) ofLinks(f factory) {
	s.CascadeParity = f.counters("rotunda_cascade_parity_packets_total",
		"Parity packets sent over busy, lossy links, and lost packets rebuilt from received parity.", "kind", []string{"sent", "rebuilt"})
	s.CascadeLanes = f.gauges("rotunda_cascade_lanes",
		"Additional parallel connections to (out) or from (in) other nodes. They are opened when the congestion windows are too small.", "direction", directions)
}

// ofEgress adds the series of what a node sends to its listeners.
func (s *Set) ofEgress(f factory) {
	s.EgressPackets = f.counter("rotunda_egress_packets_total", "RTP packets sent to listeners and speakers.")
	s.EgressDropped = f.counters("rotunda_egress_dropped_total", "RTP packets not sent to a listener or speaker, by reason.", "reason", egressDrops)
	s.EgressLost = f.gauge("rotunda_egress_lost_ratio", "Share of packets lost on the way to listeners, from their latest receiver reports.", nil)
	s.EgressResent = f.counter("rotunda_egress_resent_total", "RTP packets sent again because a listener missed them.")
	s.EgressFrames = f.gauge("rotunda_egress_packet_frames", "Minimum number of frames per packet to listeners: normally 1, and 2 to 5 while the node is overloaded or almost full.", nil)
	s.EgressListeners = f.gauges("rotunda_egress_listeners", "WebRTC listeners on this node, by the rendition of the program that they receive.", "rendition", renditions)
	s.EgressTranscoders = f.gauge("rotunda_egress_transcoders", "Rooms for which this node re-encodes the program at a low bitrate.", nil)
	s.EgressRTT = f.histogram("rotunda_egress_rtt_seconds", "Round-trip time to listeners, from their receiver reports.", ageBuckets)
	s.EgressJitter = f.histogram("rotunda_egress_jitter_seconds", "Interarrival jitter at listeners, from their receiver reports.", ageBuckets)
}

// ofPlacement adds the metrics that show how clients reach this node.
func (s *Set) ofPlacement(f factory) {
	s.Transports = f.gauges("rotunda_sessions", "Connected media sessions on this node, by transport.", "transport", transports)
	s.Moves = f.counters("rotunda_moves_total", "Media sessions that moved to this node because it is nearer (nearer), the previous node sent them (sent) or failed (failed), or GeoIP redirected them (geoip).", "reason", MoveReasons())
	s.id = f.gaugeVec("rotunda_node_id", "Always 1; the label is this node's ID.", "node")
	s.region = f.gaugeVec("rotunda_node_info", "Always 1; the label is this node's region.", "region")
}

// MoveReasons returns the values of the label reason of rotunda_moves_total.
func MoveReasons() []string { return []string{"nearer", "sent", "failed", "geoip"} }

// SetPlace exports the node's own ID and region, so that queries and alerts can name them.
func (s *Set) SetPlace(id, region string) {
	s.id.WithLabelValues(id).Set(1)
	s.region.WithLabelValues(region).Set(1)
}

// ofRecordings adds what a node says of the recordings that it has.
func (s *Set) ofRecordings(f factory) {
	s.Recorded = f.gauge("rotunda_recordings_bytes", "Disk space that recordings use on this node.", nil)
	s.RecordingsAtRisk = f.gauge("rotunda_recordings_under_replicated", "Recordings on this node that have no complete copy on another live node or in the bucket.", nil)
	s.RecordingsUnknown = f.gauge("rotunda_recordings_unknown", "Recordings on this node whose room or consent the control log does not know. They are kept and not served.", nil)
	s.UploadBacklog = f.gauge("rotunda_recordings_upload_backlog_bytes", "Recorded audio on this node that is not in the bucket yet.", nil)
	s.BucketFailing = f.gauge("rotunda_recordings_store_failing", "1 while uploads to the bucket or deletions in it fail.", nil)
	s.DeletionOverdue = f.gauge("rotunda_recordings_deletion_overdue_seconds", "How long this node has been unable to delete withdrawn, erased or expired audio from its disk or the bucket.", nil)
	s.ClockSkew = f.gauge("rotunda_clock_skew_seconds", "How far this node's clock is ahead of the median of the other nodes' clocks; negative if it is behind.", nil)
	s.Unrecorded = f.counter("rotunda_recordings_failed_total", "Rooms that this node stopped recording because recording.space or the disk was full, or the disk was too slow.")
}

// ofWebhooks adds what a node says of the endpoints that it sends to.
func (s *Set) ofWebhooks(f factory) {
	s.WebhookTries = f.sparseCounters("rotunda_webhook_tries_total",
		"Webhook delivery attempts, by result.", "result", webhookTries)
	s.WebhookDelay = f.histogram("rotunda_webhook_delay_seconds", "Time from an event to its acceptance by a webhook endpoint.", webhookBuckets)
	s.WebhookWaiting = f.gauge("rotunda_webhook_waiting_rooms", "Rooms with events that this node has yet to deliver to webhook endpoints.", nil)
	s.WebhookFailing = f.gauge("rotunda_webhook_failing_seconds", "Longest time for which a webhook endpoint has been failing deliveries from this node; 0 if none is failing.", nil)
}

// ofTurns adds how long people have spoken in rotation.
func (s *Set) ofTurns(f factory) {
	turns := f.histogramVec("rotunda_turn_ratio", "Length of a speaking turn divided by its allotted time, by how the turn ended. Counted once, at the room's home.", turnBuckets, "end")
	s.Turns = newSparseVec(turnEnds, func(end string) *Histogram { return &Histogram{turns.WithLabelValues(end)} })
}

// ofLog adds what a node says of the control log that it has.
func (s *Set) ofLog(f factory) {
	s.LogOthers = f.gauge("rotunda_log_others", "Nodes in the mesh that use a different control log than this node. Should be 0.", nil)
	s.LogSize = f.gauge("rotunda_log_size_bytes", "Size of the control log's file on this node or in the external etcd; 0 on the clients of a control node.", nil)
	s.LogSizeMax = f.gauge("rotunda_log_size_max_bytes", "Size at which the control log stops accepting writes; 0 on the clients of a control node.", nil)
	s.JobsFailing = f.gauges("rotunda_maintenance_failing", "1 if a kind of maintenance keeps failing on this node, otherwise 0.", "kind", jobNames())
	s.LogDiskFull = f.gauge("rotunda_log_disk_full", "1 if this node cannot store the control log because its disk is full or failing, otherwise 0.", nil)
	s.BudgetsSpent = f.gauge("rotunda_budgets_spent", "Storage budgets in the mesh that are spent. Every core node reports the same number.", nil)
}

// Members is the gauge of members of one region and state.
func (s *Set) Members(region, state string) *Gauge {
	if s == nil {
		return nil
	}
	return s.members.with(region).With(state)
}

// LinkRTT is the gauge of the round trip to one region.
func (s *Set) LinkRTT(region string) *Gauge {
	if s == nil {
		return nil
	}
	return s.linkRTT.with(region)
}

// CommandTime is the histogram of one command and result.
func (s *Set) CommandTime(command, result string) *Histogram {
	if s == nil {
		return nil
	}
	v, ok := s.commandTime[command]
	if !ok {
		v = s.commandTime["other"]
	}
	return v.With(result)
}

// Discard returns a set that no one scrapes, for tests and for the command-line clients: everything works, nothing is
// exported.
func Discard() *Set { return New("", "") }
