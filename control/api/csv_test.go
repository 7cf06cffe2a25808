package api

import "testing"

func TestCSVFileQuotesEverySeparator(t *testing.T) {
	for field, want := range map[string]string{
		"": "", "Ada": "Ada", "2026-11-23T12:07:00Z": "2026-11-23T12:07:00Z", "a;b": `"a;b"`, "a\tb": "\"a\tb\"", "a,b": `"a,b"`, "a b": `"a b"`,
		`a"b`: `"a""b"`, "a\nb\r\nc": "\"a\r\nb\r\nc\"", "=1": "'=1", "a;=1": `"a;'=1"`,
	} {
		if got := string(CSVFile("f", [][]string{{field, "7"}}).Body); got != "\ufeff"+want+",7\r\n" {
			t.Errorf("the file with %q is %q, want the field %q", field, got, want)
		}
	}
}
