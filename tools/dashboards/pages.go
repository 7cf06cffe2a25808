package main

import "fmt"

// sum adds the rates of a counter up by labels.
func sum(by, name, where string) string {
	return fmt.Sprintf(`sum by (%s) (rate(%s{job=~"$job"%s}%s))`, by, name, where, rate)
}

// quantile is a high quantile of a histogram.
func quantile(q, by, name, where string) string {
	if by != "" {
		by = ", " + by
	}
	return fmt.Sprintf(`histogram_quantile(%s, sum by (le%s) (rate(%s_bucket{job=~"$job"%s}%s)))`, q, by, name, where, rate)
}

// rttByRegion is a quantile of the round trip to listeners, for each region.
func rttByRegion(q string) string {
	return fmt.Sprintf(`histogram_quantile(%s, sum by (le, region) (rate(rotunda_egress_rtt_seconds_bucket{job=~"$job"%s}%s) * on (job, instance) group_left (region) rotunda_node_info{job=~"$job"}))`, q, node, rate)
}

const (
	node = `, instance=~"$instance"`
	// region is of the nodes that a node sees, not its own: members and links say it.
	region = `, region=~"$region"`
)

var dashboards = []dashboard{
	{
		file: "mesh.json", title: "Mesh", about: "The whole mesh: nodes, listeners, speakers and service level objectives.",
		panels: []panel{
			{title: "Nodes by state", about: "Number of nodes in each state, as the maximum reported by any node.", unit: "short", series: []series{{`max by (region, state) (rotunda_members{job=~"$job"}) > 0`, "{{region}} {{state}}"}}},
			{title: "Live rooms", about: "Number of live rooms, as the maximum reported by any node.", unit: "short", series: []series{{`max by (state) (rotunda_rooms{job=~"$job", state="live"})`, "{{state}}"}}},
			{title: "Listeners and speakers", about: "Media sessions on all nodes.", unit: "short", series: []series{{`sum(rotunda_listeners{job=~"$job"})`, "listeners"}, {`sum(rotunda_speakers{job=~"$job"})`, "speakers"}}},
			{title: "Join failure rate", about: "Share of joins that failed or were refused for lack of capacity. The monthly error budget is 0.1 %.", unit: "percentunit", series: []series{{"rotunda:joins:failed_ratio_5m", "5 minutes"}, {"rotunda:joins:failed_ratio_1h", "1 hour"}}},
			{title: "Audio lost to gaps", about: "Share of program time that was lost to gaps. The monthly error budget is 0.1 %.", unit: "percentunit", series: []series{{"rotunda:program:gap_ratio_5m", "5 minutes"}, {"rotunda:program:gap_ratio_1h", "1 hour"}}},
			{title: "Late enforcement", about: "Share of mutes, removals and bans that took more than 250 ms to take effect. The monthly error budget is 1 %.", unit: "percentunit", series: []series{{"rotunda:enforcement:late_ratio_5m", "5 minutes"}, {"rotunda:enforcement:late_ratio_1h", "1 hour"}}},
			{title: "Control log unavailability", about: "Share of time that the control log was unavailable, averaged over all nodes. The monthly error budget is 0.1 %.", unit: "percentunit", series: []series{{"rotunda:log:away_ratio_5m", "5 minutes"}, {"rotunda:log:away_ratio_1h", "1 hour"}}},
			{title: "Versions", about: "Number of nodes that run each version.", unit: "short", series: []series{{`count by (version) (rotunda_build_info{job=~"$job"})`, "{{version}}"}}},
		},
	},
	{
		file: "region.json", title: "Region", about: "The nodes in a region and the links to that region.", by: "region", from: "rotunda_members",
		panels: []panel{
			{title: "Nodes by state", about: "Number of the region's nodes in each state, as the maximum reported by any node.", unit: "short", series: []series{{`max by (region, state) (rotunda_members{job=~"$job"` + region + `}) > 0`, "{{region}} {{state}}"}}},
			{title: "Round-trip time to the region", about: "Round-trip time of each node's slowest link to the region.", unit: "s", series: []series{{`max by (instance, peer_region) (rotunda_cascade_link_rtt_seconds{job=~"$job", peer_region=~"$region"})`, "{{instance}} to {{peer_region}}"}}},
			{title: "Frames between nodes", about: "Audio frames sent and received per second, summed over all nodes in the job.", unit: "pps", series: []series{{sum("direction", "rotunda_cascade_frames_total", ""), "{{direction}}"}}},
			{title: "Frames per datagram", about: "Average number of frames in a datagram between nodes. Higher values mean better batching.", unit: "short", series: []series{{sum("direction", "rotunda_cascade_frames_total", "") + " / " + sum("direction", "rotunda_cascade_datagrams_total", ""), "{{direction}}"}}},
			{title: "Streams between nodes", about: "Streams that nodes receive from other nodes (in) and send to them (out).", unit: "short", series: []series{{`sum by (direction) (rotunda_cascade_subscriptions{job=~"$job"})`, "{{direction}}"}}},
			{title: "Copies per frame", about: "Average number of copies received of each frame. The value is 2 when every program arrives over two paths.", unit: "short", series: []series{{sum("instance", "rotunda_cascade_copies_total", "") + " / " + sum("instance", "rotunda_cascade_taken_total", ""), "{{instance}}"}}},
		},
	},
	{
		file: "node.json", title: "Node", about: "One node: its sessions, resource usage and dropped packets.", by: "instance", from: "rotunda_build_info",
		panels: []panel{
			{title: "Listeners and speakers", about: "Media sessions on this node.", unit: "short", series: []series{{`rotunda_listeners{job=~"$job"` + node + `}`, "{{instance}} listeners"}, {`rotunda_speakers{job=~"$job"` + node + `}`, "{{instance}} speakers"}}},
			{title: "CPU", about: "CPU cores in use.", unit: "short", series: []series{{sum("instance", "process_cpu_seconds_total", node), "{{instance}}"}}},
			{title: "Memory", about: "Resident memory of the process.", unit: "bytes", series: []series{{`process_resident_memory_bytes{job=~"$job"` + node + `}`, "{{instance}}"}}},
			{title: "Goroutines", about: "Number of goroutines. It should not grow with the number of listeners.", unit: "short", series: []series{{`go_goroutines{job=~"$job"` + node + `}`, "{{instance}}"}}},
			{title: "Packets", about: "Media packets received from speakers (in) and sent to clients (out).", unit: "pps", series: []series{{sum("instance", "rotunda_ingest_packets_total", node), "{{instance}} in"}, {sum("instance", "rotunda_egress_packets_total", node), "{{instance}} out"}}},
			{title: "Mixed frames", about: "Program frames produced on this node: 50 per second for each room that has its home here and has listeners.", unit: "pps", series: []series{{sum("instance", "rotunda_mixed_frames_total", node), "{{instance}}"}}},
			{title: "Dropped ingress packets", about: "Packets from speakers that were dropped, by reason. Drops with the reason muted are normal.", unit: "pps", series: []series{{sum("reason", "rotunda_ingest_dropped_total", node), "{{reason}}"}}},
			{title: "Dropped egress packets", about: "Packets to listeners that were dropped, by reason.", unit: "pps", series: []series{{sum("reason", "rotunda_egress_dropped_total", node), "{{reason}}"}}},
			{title: "Dropped between nodes", about: "Frames between nodes that were dropped, by reason. Duplicates are normal when a stream uses two paths.", unit: "pps", series: []series{{sum("reason", "rotunda_cascade_dropped_total", node), "{{reason}}"}}},
			{title: "Rejected gossip messages", about: "Gossip messages that the node rejected, by reason.", unit: "pps", series: []series{{sum("reason", "rotunda_gossip_dropped_total", node), "{{reason}}"}}},
			{title: "HTTP responses", about: "HTTP responses by status class.", unit: "reqps", series: []series{{sum("code", "rotunda_http_responses_total", node), "{{code}}"}}},
			{title: "Draining", about: "Sessions that remain on the node while it drains.", unit: "short", series: []series{{`rotunda_drain_remaining{job=~"$job"` + node + `}`, "{{instance}}"}}},
			{title: "Recordings on disk", about: "Disk space used by recordings, and the amount that is not yet uploaded to the bucket.", unit: "bytes", series: []series{
				{`rotunda_recordings_bytes{job=~"$job"` + node + `}`, "{{instance}} used"},
				{`rotunda_recordings_upload_backlog_bytes{job=~"$job"` + node + `}`, "{{instance}} not uploaded"},
			}},
			{title: "Recordings at risk", about: "Recordings without a second copy, and recordings that are unknown to the control log.", unit: "short", series: []series{
				{`rotunda_recordings_under_replicated{job=~"$job"` + node + `}`, "{{instance}} one copy"},
				{`rotunda_recordings_unknown{job=~"$job"` + node + `}`, "{{instance}} unknown"},
			}},
			{title: "Certificate expiry", about: "Time until each certificate expires.", unit: "s", series: []series{{`(rotunda_cert_expiry_timestamp_seconds{job=~"$job"` + node + `} > 0) - time()`, "{{instance}} {{cert}}"}}},
			{title: "Configuration reload", about: "1 if the last configuration reload succeeded, otherwise 0.", unit: "short", series: []series{{`rotunda_config_reload_successful{job=~"$job"` + node + `}`, "{{instance}}"}}},
		},
	},
	{
		file: "audience.json", title: "Audience quality", about: "Audio quality for listeners: join time, latency and loss.", by: "instance", from: "rotunda_build_info",
		panels: []panel{
			{title: "Join to first packet", about: "Time from a join to the first audio packet, p50 and p95. The target is 150 ms on an idle node.", unit: "s", series: []series{{quantile("0.5", "", "rotunda_join_seconds", node), "p50"}, {quantile("0.95", "", "rotunda_join_seconds", node), "p95"}}},
			{title: "Joins", about: "Join attempts by result.", unit: "reqps", series: []series{{sum("result", "rotunda_joins_total", node), "{{result}}"}}},
			{title: "Program latency", about: "Age of program frames when they reach a node, p99.", unit: "s", series: []series{{quantile("0.99", "instance", "rotunda_frame_age_seconds", node), "{{instance}}"}}},
			{title: "Audio gaps", about: "Length of gaps in programs (p99), and the number of gaps per second.", unit: "s", series: []series{{quantile("0.99", "instance", "rotunda_program_gap_seconds", node), "{{instance}} p99"}, {sum("instance", "rotunda_program_gap_seconds_count", node), "{{instance}} gaps/s"}}},
			{title: "Last-mile packet loss", about: "Share of packets that listeners report as lost.", unit: "percentunit", series: []series{{`rotunda_egress_lost_ratio{job=~"$job"` + node + `}`, "{{instance}}"}}},
			{title: "Retransmissions to listeners", about: "Packets that were retransmitted at a listener's request.", unit: "pps", series: []series{{sum("instance", "rotunda_egress_resent_total", node), "{{instance}}"}}},
			{title: "Renditions", about: "Listeners by rendition. Those with random loss receive redundant; those who are congested or save data receive low.", unit: "short", series: []series{{`sum by (rendition) (rotunda_egress_listeners{job=~"$job"` + node + `})`, "{{rendition}}"}}},
			{title: "Uplink repair", about: "Packets from speakers that were missing, and those recovered by each method.", unit: "pps", series: []series{{sum("job", "rotunda_ingest_missed_total", node), "missing"}, {sum("method", "rotunda_ingest_repaired_total", node), "{{method}}"}}},
			{title: "Frames per packet", about: "A value above 1 means that the node is overloaded. Each extra frame adds 20 ms of latency for listeners.", unit: "short", series: []series{{`rotunda_egress_packet_frames{job=~"$job"` + node + `}`, "{{instance}}"}}},
			{title: "Round-trip time to listeners", about: "Round-trip time from listeners' RTCP reports, p50 and p95.", unit: "s", series: []series{{quantile("0.5", "instance", "rotunda_egress_rtt_seconds", node), "{{instance}} p50"}, {quantile("0.95", "instance", "rotunda_egress_rtt_seconds", node), "{{instance}} p95"}}},
			{title: "Listener round trip by region", about: "p50 and p95 by the region of the serving node. A high p95 means that some listeners have no node nearby.", unit: "s", series: []series{{rttByRegion("0.5"), "{{region}} p50"}, {rttByRegion("0.95"), "{{region}} p95"}}},
			{title: "Moves", about: "Sessions that moved here from another node, by reason.", unit: "reqps", series: []series{{sum("reason", "rotunda_moves_total", node), "{{reason}}"}}},
			{title: "Transports", about: "Connected sessions by transport. A transport other than UDP indicates a restrictive network or an HTTP player.", unit: "short", series: []series{{`sum by (transport) (rotunda_sessions{job=~"$job"` + node + `})`, "{{transport}}"}}},
			{title: "Jitter at listeners", about: "Jitter from listeners' RTCP reports, p95.", unit: "s", series: []series{{quantile("0.95", "instance", "rotunda_egress_jitter_seconds", node), "{{instance}}"}}},
			{title: "Frames recovered between nodes", about: "Frames that would otherwise have been lost, by recovery method.", unit: "pps", series: []series{{sum("how", "rotunda_cascade_repaired_total", node), "{{how}}"}}},
			{title: "Retransmissions between nodes", about: "Responses to loss on a link: redundant copies, retransmission requests and parallel connections.", unit: "short", series: []series{{sum("instance", "rotunda_cascade_repeated_frames_total", node), "{{instance}} copies/s"}, {sum("direction", "rotunda_cascade_rerequested_frames_total", node), "requested frames/s {{direction}}"}, {`sum by (direction) (rotunda_cascade_lanes{job=~"$job"` + node + `})`, "connections {{direction}}"}}},
		},
	},
	{
		file: "control.json", title: "Control plane", about: "Availability, latency and enforcement of decisions.", by: "instance", from: "rotunda_build_info",
		panels: []panel{
			{title: "Control log available", about: "1 if the node can append to the control log, otherwise 0.", unit: "short", series: []series{{`rotunda_log_available{job=~"$job"` + node + `}`, "{{instance}}"}}},
			{title: "Damaged room logs", about: "Damaged room logs, by whether the node could repair them from its own copy.", unit: "reqps", series: []series{{sum("", "rotunda_log_mended_total", node), "repaired"}, {sum("", "rotunda_log_damaged_total", node), "not repaired"}}},
			{title: "Decisions", about: "Decisions per second, by command.", unit: "reqps", series: []series{{sum("command", "rotunda_command_seconds_count", node), "{{command}}"}}},
			{title: "Decisions by result", about: "Decisions per second, by result. unavailable means that the log did not respond. conflict means that a concurrent command won.", unit: "reqps", series: []series{{sum("result", "rotunda_command_seconds_count", node), "{{result}}"}}},
			{title: "Decision latency", about: "Time until a decision is committed to the log, p50 and p99.", unit: "s", series: []series{{quantile("0.5", "", "rotunda_command_seconds", node+`, result="ok"`), "p50"}, {quantile("0.99", "", "rotunda_command_seconds", node+`, result="ok"`), "p99"}}},
			{title: "Mute enforcement latency", about: "Time from the decision to the last forwarded packet, p50 and p99. The target is 100 ms on the deciding node and 250 ms on other nodes.", unit: "s", series: []series{{quantile("0.5", "", "rotunda_enforcement_seconds", node), "p50"}, {quantile("0.99", "", "rotunda_enforcement_seconds", node), "p99"}}},
			{title: "Rooms", about: "Number of rooms known to the node, by state.", unit: "short", series: []series{{`max by (state) (rotunda_rooms{job=~"$job"` + node + `})`, "{{state}}"}}},
			{title: "Open reports", about: "Reports about users and rooms that are waiting for review.", unit: "short", series: []series{{`max(rotunda_reports{job=~"$job"})`, "reports"}}},
			{title: "Oldest report", about: "Age of the oldest open report.", unit: "s", series: []series{{`max(rotunda_report_age_seconds{job=~"$job"})`, "age"}}},
			{title: "Participant queries", about: "Queries to all nodes for a room's participants, by whether every node responded.", unit: "reqps", series: []series{{sum("result", "rotunda_cascade_asked_total", node), "{{result}}"}}},
			{title: "Time since reload", about: "Time since the configuration was last loaded successfully.", unit: "s", series: []series{{`time() - rotunda_config_reload_success_timestamp_seconds{job=~"$job"` + node + `}`, "{{instance}}"}}},
		},
	},
}
