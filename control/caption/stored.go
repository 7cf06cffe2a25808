package caption

const (
	// TranscriptMax is the maximum size of a room's stored lines in all languages, in bytes of JSON.
	TranscriptMax = 4 << 20
	// StoredLineBytes is the usual size of a transcript's line without its text.
	StoredLineBytes = 192
)
