package audiosocket

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"rotunda"
)

// nameMax is the longest mark name and ping ID in bytes.
const nameMax = 256

// The bodies of the node's events. Each is sent under a key that has the event's name.
type (
	startBody struct {
		StreamSid   string         `json:"streamSid"`
		Session     string         `json:"session,omitempty"`
		Room        rotunda.RoomID `json:"room"`
		User        rotunda.UserID `json:"user"`
		Receive     Receive        `json:"receive"`
		MediaFormat formatBody     `json:"mediaFormat"`
		SendFormat  formatBody     `json:"sendFormat"`
		State       stateBody      `json:"state"`
		Speakers    []Speaker      `json:"speakers"`
		URLs        []string       `json:"urls"`
	}
	formatBody struct {
		Encoding   string `json:"encoding"`
		SampleRate int    `json:"sampleRate"`
		Channels   int    `json:"channels"`
	}
	stateBody struct {
		Role     rotunda.Role `json:"role"`
		Muted    bool         `json:"muted"`
		CanSpeak bool         `json:"canSpeak"`
	}
	errorBody struct {
		Code    string `json:"code"`
		Message string `json:"message"`
	}
	reconnectBody struct {
		URL string `json:"url"`
	}
	stopBody struct {
		Reason  Reason `json:"reason"`
		Message string `json:"message"`
		Retry   bool   `json:"retry"`
	}
)

var mediaTypes = map[Encoding]string{PCM16: "audio/l16", MuLaw: "audio/x-mulaw", Opus: "audio/opus"}

func (f Format) body() formatBody { return formatBody{mediaTypes[f.Encoding], f.Rate, 1} }

// The errors that leave the socket open.
var (
	errorMuted        = errorBody{"muted", "audio was dropped because the client is muted"}
	errorNotOnStage   = errorBody{"not_on_stage", "audio was dropped because the client is not on stage"}
	errorNoMicrophone = errorBody{"no_microphone", "audio was dropped because the socket was opened without speak=true"}
	errorTooLoud      = errorBody{"too_loud", "the audio is too loud and is being turned down; send speech at -23 LUFS, or ask a host for an exemption"}
)

func errorUnknownEvent(event string) errorBody {
	return errorBody{"unknown_event", fmt.Sprintf("the event %.40q was ignored; the events are media, mark, clear, stop and ping", event)}
}

// request is a message from the client.
type request struct {
	event string
	audio []byte          // of media
	name  string          // of mark
	id    json.RawMessage // of ping; nil if absent
}

// parseRequest parses a text message. The result does not alias b.
func parseRequest(b []byte) (request, error) {
	var m struct {
		Event string
		Media struct{ Payload *string }
		Mark  struct{ Name *string }
		ID    json.RawMessage
	}
	err := json.Unmarshal(bytes.TrimPrefix(b, []byte("\ufeff")), &m)
	var wrongType *json.UnmarshalTypeError
	if err != nil && (!errors.As(err, &wrongType) || wrongType.Field == "") {
		return request{}, errors.New("a text message must be one JSON object; send raw audio as a binary message")
	}
	r := request{event: strings.ToLower(m.Event)}
	if wrongType != nil && strings.HasPrefix(strings.ToLower(wrongType.Field), r.event) {
		return request{}, fmt.Errorf("%s has the wrong type: %.20s", strings.ToLower(wrongType.Field), wrongType.Value)
	}
	switch r.event {
	case "":
		return request{}, errors.New("the message has no event")
	case "media":
		if m.Media.Payload == nil {
			return request{}, errors.New("media.payload is missing")
		}
		if r.audio, err = decodeBase64(*m.Media.Payload); err != nil {
			return request{}, errors.New("media.payload is not base64")
		}
	case "mark":
		if m.Mark.Name == nil {
			return request{}, errors.New("mark.name is missing")
		}
		r.name = *m.Mark.Name
	case "ping":
		r.id = m.ID
	}
	if len(r.name) > nameMax || len(r.id) > nameMax {
		return request{}, fmt.Errorf("a mark's name or a ping's id exceeds %d bytes", nameMax)
	}
	return r, nil
}

// isJSON reports whether a binary message is a JSON object. Some libraries send JSON as binary if it is passed as bytes.
func isJSON(b []byte) bool {
	return bytes.HasPrefix(b, []byte(`{"`)) && bytes.Contains(b, []byte(`"event"`)) && json.Valid(b)
}

// decodeBase64 accepts both alphabets, optional padding, white space and concatenated pieces.
func decodeBase64(s string) ([]byte, error) {
	b, err := base64.StdEncoding.DecodeString(s)
	if err == nil {
		return b, nil
	}
	s = strings.Map(func(r rune) rune {
		switch r {
		case '-':
			return '+'
		case '_':
			return '/'
		case ' ', '\t', '\r', '\n':
			return -1
		}
		return r
	}, s)
	b = b[:0]
	for piece := range strings.SplitSeq(s, "=") {
		if b, err = base64.RawStdEncoding.AppendDecode(b, []byte(piece)); err != nil {
			return nil, err
		}
	}
	return b, nil
}
