package api

import "strings"

// CSV is a response that a browser saves as a file for spreadsheets.
type CSV struct {
	Type        string `header:"Content-Type" example:"text/csv; charset=utf-8" doc:"The media type."`
	Disposition string `header:"Content-Disposition" example:"attachment; filename=\"attendance-k3v9q7m2x4ab.csv\"" doc:"The file name."`
	Body        []byte
}

// CSVFile returns the file name.csv (RFC 4180), in which no field is read as a formula.
func CSVFile(name string, records [][]string) *CSV {
	file := []byte("\ufeff") // without a byte order mark, Excel does not read the file as UTF-8
	for _, record := range records {
		for i, field := range record {
			if i > 0 {
				file = append(file, ',')
			}
			file = append(file, quoteField(spreadsheetText(field))...)
		}
		file = append(file, "\r\n"...)
	}
	return &CSV{Type: "text/csv; charset=utf-8", Disposition: `attachment; filename="` + name + `.csv"`, Body: file}
}

var fieldEscaper = strings.NewReplacer(`"`, `""`, "\r\n", "\r\n", "\n", "\r\n")

// quoteField quotes s if it has any of the separators that spreadsheets offer. encoding/csv considers only the file's own separator,
// but LibreOffice by default also splits at semicolons and tabs.
func quoteField(s string) string {
	if !strings.ContainsAny(s, ",; \t\r\n\"") {
		return s
	}
	return `"` + fieldEscaper.Replace(s) + `"`
}

// spreadsheetText returns s with an apostrophe before each character that could start a formula. A cell can begin at the
// start of s, and also after a semicolon or a tab, because spreadsheets use those as separators in many locales.
func spreadsheetText(s string) string {
	var b strings.Builder
	start := true
	for _, r := range s {
		if start && strings.ContainsRune("=+-@＝＋－＠", r) {
			b.WriteByte('\'')
		}
		b.WriteRune(r)
		start = strings.ContainsRune(";\t\r\n", r) || start && (r == ' ' || r == '"')
	}
	return b.String()
}
