package api

import (
	"bytes"
	"encoding/csv"
	"strings"
)

// CSV is a response that a browser saves as a file for spreadsheets.
type CSV struct {
	Type        string `header:"Content-Type" example:"text/csv; charset=utf-8" doc:"The media type."`
	Disposition string `header:"Content-Disposition" example:"attachment; filename=\"attendance-k3v9q7m2x4ab.csv\"" doc:"The file name."`
	Body        []byte
}

// CSVFile returns the file name.csv, in which no field is read as a formula. It modifies records.
func CSVFile(name string, records [][]string) (*CSV, error) {
	for _, record := range records {
		for i, field := range record {
			record[i] = spreadsheetText(field)
		}
	}
	file := bytes.NewBufferString("\ufeff") // without a byte order mark, Excel does not read the file as UTF-8
	w := csv.NewWriter(file)
	w.UseCRLF = true
	if err := w.WriteAll(records); err != nil {
		return nil, err
	}
	return &CSV{Type: "text/csv; charset=utf-8", Disposition: `attachment; filename="` + name + `.csv"`, Body: file.Bytes()}, nil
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
