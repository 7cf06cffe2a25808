package token

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// depthMax is the maximum nesting depth of a payload's JSON. It leaves room for an operator's custom claims.
const depthMax = 4

// guard rejects tokens that two parsers could interpret differently: those with characters that base64 decoders skip, unknown header
// parameters or duplicate JSON members. It runs before the signature is verified, and its cost is bounded by SizeMax.
func guard(raw string) error {
	for i := range len(raw) {
		if !isTokenByte(raw[i]) { // a newline is skipped by encoding/base64, even by its strict decoder
			return fmt.Errorf("invalid byte %#02x at offset %d", raw[i], i)
		}
	}
	part := strings.SplitN(raw, ".", 4)
	if len(part) != 3 {
		return errors.New("the token must have three parts separated by dots")
	}
	header, err := object(part[0], 1)
	if err != nil {
		return fmt.Errorf("header: %w", err)
	}
	// alg is checked here as well as by the library, so that the code of other algorithms is never reached.
	for name := range header {
		if name != "alg" && name != "typ" && name != "kid" {
			return fmt.Errorf("header: %.40q is not allowed; use only alg, typ and kid", name)
		}
	}
	if typ, said := header["typ"]; said && !strings.EqualFold(typ, "JWT") { // RFC 7519 §5.1: optional, and a media type
		return fmt.Errorf(`header: typ is %.40q, not "JWT"`, typ)
	}
	if header["alg"] != "EdDSA" {
		return fmt.Errorf(`header: alg is %.40q, not "EdDSA"`, header["alg"])
	}
	if header["kid"] == "" {
		return errors.New("header: kid is missing; set it to the key's thumbprint")
	}
	if _, err := object(part[1], depthMax); err != nil {
		return fmt.Errorf("payload: %w", err)
	}
	return nil
}

func isTokenByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.'
}

// object decodes one part of a token as a JSON object without repeated names, at most depth deep, with nothing after it.
// It returns the members that are strings.
func object(part string, depth int) (map[string]string, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(part)
	if err != nil {
		return nil, errors.New("not base64url")
	}
	if !utf8.Valid(b) {
		return nil, errors.New("not UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(b))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return nil, errors.New("not a JSON object")
	}
	texts, err := members(d, depth)
	if err != nil {
		return nil, err
	}
	if d.InputOffset() != int64(len(b)) {
		return nil, errors.New("unexpected data after the JSON object")
	}
	return texts, nil
}

// members reads an object whose opening brace has been consumed, and returns its string members.
func members(d *json.Decoder, depth int) (map[string]string, error) {
	seen, texts := map[string]bool{}, map[string]string{}
	for d.More() {
		t, err := d.Token()
		if err != nil {
			return nil, errors.New("not JSON")
		}
		name, ok := t.(string)
		if !ok || seen[name] {
			return nil, fmt.Errorf("duplicate member %.40q", name)
		}
		seen[name] = true
		text, isText, err := value(d, depth)
		if err != nil {
			return nil, err
		}
		if isText {
			texts[name] = text
		}
	}
	if _, err := d.Token(); err != nil {
		return nil, errors.New("not JSON")
	}
	return texts, nil
}

// value reads one value of any kind.
func value(d *json.Decoder, depth int) (text string, isText bool, err error) {
	t, err := d.Token()
	if err != nil {
		return "", false, errors.New("not JSON")
	}
	switch t := t.(type) {
	case string:
		return t, true, nil
	case json.Delim:
		if depth <= 1 {
			return "", false, errors.New("nested too deeply")
		}
		if t == '{' {
			_, err = members(d, depth-1)
			return "", false, err
		}
		for d.More() {
			if _, _, err := value(d, depth-1); err != nil {
				return "", false, err
			}
		}
		if _, err := d.Token(); err != nil {
			return "", false, errors.New("not JSON")
		}
	}
	return "", false, nil
}
