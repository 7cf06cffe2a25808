package caption

import "strings"

// EscapeVTT escapes plain text for a WebVTT cue.
func EscapeVTT(text string) string { return vttEscaper.Replace(text) }

// vttEscaper also prevents "-->" and blank lines, which would end a cue.
var vttEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "\n", " ", "\r", " ")
