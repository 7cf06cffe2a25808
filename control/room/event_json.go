package room

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"slices"
	"strings"
)

// keyOrder is the order of the keys in an entry of the log, where the header and the body are one flat object. Keys that are not listed
// come last, so new ones need no entry.
var keyOrder = strings.Fields(`seq id at by type user users name role former ssrc node edge epoch ban bar public bot fact count joined pin place url
	turn warn from until talk totals note reason request details fence hitless externalId origin edition operator room source language device hold
	byName avatar network guestSince confined titleScope recordSeries unchanged duration keptBytes cutOut keep withdrawnAt counted session run
	position newGuest question poll pollTotals admission entrants series captions setup owner hostName`)

// decodeOptions are those of json.Unmarshal, without its separate pass for validation.
var decodeOptions = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false))

// entry is an event with a body of the type B, as one flat object.
type entry[B Body] struct {
	Header
	Type EventType `json:"type"`
	Body B         `json:",embed"`
}

func entryOf[B Body](e Event, name EventType) any {
	body, _ := e.Body.(B)
	return &entry[B]{e.Header, name, body}
}

func decodeEntry[B Body](data []byte, strict bool) (Event, error) {
	var in entry[B]
	err := jsonv2.Unmarshal(data, &in, decodeOptions, jsonv2.RejectUnknownMembers(strict))
	unknown, ok := any(&in.Body).(*EventUnknown)
	if ok {
		unknown.Kind = in.Type
	}
	return Event{in.Header, in.Body}, err
}

// MarshalJSON returns e as an entry of the log.
func (e Event) MarshalJSON() ([]byte, error) {
	data, err := json.Marshal(e.kind().entry(e, e.Type()))
	if err != nil {
		return nil, err
	}
	type member struct {
		place uint // in keyOrder; -1 becomes the highest
		text  []byte
	}
	var members []member
	d := jsontext.NewDecoder(bytes.NewBuffer(data), decodeOptions)
	_, err = d.ReadToken()                                                                    // the opening brace
	for from := int64(1); err == nil && from < int64(len(data)); from = d.InputOffset() + 1 { // skip the comma or the closing brace
		key, _ := d.ReadToken()
		place := slices.Index(keyOrder, key.String())
		err = d.SkipValue()
		members = append(members, member{uint(place), data[from:d.InputOffset()]})
	}
	slices.SortStableFunc(members, func(a, b member) int { return cmp.Compare(a.place, b.place) })
	out := append(make([]byte, 0, len(data)), '{')
	for _, m := range members {
		out = append(append(out, m.text...), ',')
	}
	out[len(out)-1] = '}'
	return out, err
}

// UnmarshalJSON parses an entry of the log. It ignores unknown fields, and an unknown type becomes an EventUnknown.
func (e *Event) UnmarshalJSON(data []byte) (err error) {
	*e, err = cmp.Or(kindByName[peekType(data)], unknownKind).decode(data, false)
	return err
}

// DecodeEvent parses an entry of the log. understood reports whether this version knows its type and all of its fields. An entry that
// does not parse was written by a newer version, and becomes an EventUnknown with the type "unknown".
func DecodeEvent(data []byte) (e Event, understood bool) {
	k := cmp.Or(kindByName[peekType(data)], unknownKind)
	e, err := k.decode(data, true)
	understood = err == nil && k != unknownKind
	if err != nil {
		e, err = k.decode(data, false)
	}
	if !understood && (err != nil || e.Type() == "") {
		return Event{Body: EventUnknown{Kind: "unknown"}}, false
	}
	return e, understood
}

// peekType reads an entry only as far as its type. It leaves it to the caller to detect malformed JSON.
func peekType(data []byte) EventType {
	d := jsontext.NewDecoder(bytes.NewBuffer(data), decodeOptions)
	_, err := d.ReadToken() // the opening brace
	for err == nil {
		key, _ := d.ReadValue()
		if string(key) == `"type"` {
			name, _ := d.ReadToken()
			return EventType(name.String())
		}
		err = d.SkipValue()
	}
	return ""
}
