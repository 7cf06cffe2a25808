package metrics

// ofLiveCaptions adds the metrics of live captions.
func (s *Set) ofLiveCaptions(f factory) {
	s.CaptionLines = f.sparseCounters("rotunda_caption_lines_total",
		"Caption lines posted at this node: accepted, refused as invalid or too frequent, or failed because the room's home did not respond.",
		"result", []string{"accepted", "refused", "failed"})
	s.CaptionTranslations = f.sparseCounters("rotunda_caption_translations_total",
		"Translations of one line into one language at a room's home: translated, failed at the server, rejected as implausible, "+
			"unsupported by the server, or skipped because the line was outdated or the server was too slow.",
		"result", []string{"translated", "failed", "rejected", "unsupported", "skipped"})
	s.CaptionReaders = f.gauge("rotunda_caption_readers", "Open caption streams on this node.", nil)
	s.CaptionRepairs = f.counter("rotunda_caption_repairs_total", "Requests to a room's home for caption lines that this node lacked, after a loss or for its first reader.")
}
