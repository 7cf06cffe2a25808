package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	// BodyMax is the longest body of a request, in bytes.
	BodyMax = 64 << 10
	// jsonDepthMax is how deep a body may nest; ours nest three deep.
	jsonDepthMax = 16
)

var errNotJSON = errors.New(`not JSON: expected one object, such as {"title": "Tides"}`)

// decodeStrict is json.Unmarshal for bodies from strangers: it refuses what two readers could understand differently. That
// is text that is not UTF-8, members that are named twice (also in another case, because encoding/json does not tell cases
// apart), and nesting past jsonDepthMax. Unknown members are refused by the schema of each call.
func decodeStrict(data []byte, v any) error {
	if !utf8.Valid(data) {
		return errors.New("not UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := scan(d, jsonDepthMax); err != nil {
		return err
	}
	return explainDecoding(json.Unmarshal(data, v)) // also refuses what follows the value
}

// explainDecoding replaces an error of encoding/json, which names Go's types and layouts, with one for API clients.
func explainDecoding(err error) error {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		problem := "has the wrong type"
		if strings.HasPrefix(e.Value, "number") {
			problem = "is out of range"
		}
		return fmt.Errorf("%s %s", cmp.Or(e.Field, "a value"), problem)
	}
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		return errNotJSON
	}
	if _, ok := errors.AsType[*time.ParseError](err); ok || err != nil && strings.HasPrefix(err.Error(), "Time.UnmarshalJSON") {
		return errors.New(wantTime)
	}
	return err
}

// scan reads one value.
func scan(d *json.Decoder, depth int) error {
	t, err := d.Token()
	if err != nil {
		return errNotJSON
	}
	delim, ok := t.(json.Delim)
	if !ok {
		return nil
	}
	if depth == 0 {
		return fmt.Errorf("nested deeper than %d", jsonDepthMax)
	}
	seen := map[string]bool{}
	for d.More() {
		if delim == '{' {
			name, err := d.Token()
			if err != nil {
				return errNotJSON
			}
			folded := strings.ToLower(name.(string)) // an object's names are strings, or Token fails
			if seen[folded] {
				return fmt.Errorf("duplicate member %.40q", name)
			}
			seen[folded] = true
		}
		if err := scan(d, depth-1); err != nil {
			return err
		}
	}
	if _, err := d.Token(); err != nil {
		return errNotJSON
	}
	return nil
}
