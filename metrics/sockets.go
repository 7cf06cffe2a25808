package metrics

// socketReasons are the values of audiosocket.Reason.
var socketReasons = []string{
	"over", "draining", "unavailable", "expired", "replaced", "removed", "stopped", "disconnected", "too_large", "malformed", "queue_full", "too_slow", "timeout",
}

// ofSockets adds the metrics of audio sockets.
func (s *Set) ofSockets(f factory) {
	s.Transcoded = f.gauge("rotunda_audio_sockets_transcoded", "Audio sockets on this node that need a codec and count against limits.transcoded_sockets.", nil)
	s.TranscodedLimit = f.gauge("rotunda_audio_sockets_transcoded_limit", "The value of limits.transcoded_sockets.", nil)
	s.SocketsClosed = f.sparseCounters("rotunda_audio_sockets_closed_total",
		"Audio sockets that have ended, by reason.", "reason", socketReasons)
	s.SocketFrames = f.sparseCounters("rotunda_audio_socket_frames_total", "Frames that were decoded for audio sockets, converted to a PCM format, or dropped because decoding fell behind. Sockets share this work.", "action", []string{"decoded", "converted", "dropped"})
}
