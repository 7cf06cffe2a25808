package room

import (
	"reflect"

	"rotunda"
)

// EventFields lists all that feeds, webhooks and the moderation log can show of a body. A field of a body is shown only if it has the
// Go name and the type of one of these.
type EventFields struct {
	named
	cause
	Users    []rotunda.UserID `json:"users,omitempty"`
	Role     rotunda.Role     `json:"role,omitempty"`
	Ban      bool             `json:"ban,omitempty"`
	Hold     bool             `json:"hold,omitempty"`
	Public   bool             `json:"public,omitempty"`
	Count    int              `json:"count,omitempty"`
	Joined   int              `json:"joined,omitempty"`
	URL      string           `json:"url,omitempty"`
	Note     string           `json:"note,omitempty"`
	Language string           `json:"language,omitempty"`
	Details  *Details         `json:"details,omitempty"`
}

// shownField holds the index paths of a field that both a body and EventFields have.
type shownField struct{ body, view []int }

var viewFields = reflect.VisibleFields(reflect.TypeFor[EventFields]())

func shownFields(body reflect.Type) (shown []shownField) {
	for _, f := range reflect.VisibleFields(body) {
		for _, v := range viewFields {
			if !f.Anonymous && f.Name == v.Name && f.Type == v.Type {
				shown = append(shown, shownField{f.Index, v.Index})
			}
		}
	}
	return shown
}

// ViewEvent is an event of any type as a reader sees it.
type ViewEvent struct {
	Header
	Type EventType
	EventFields
}

// EventWithheld is the type of a ViewEvent that the reader may not see.
const EventWithheld EventType = "withheld"

// concealer is a public event that some readers may not see. Its user, its author, the host and the co-hosts always may.
type concealer interface {
	hiddenFrom(s *State, reader rotunda.UserID) bool
}

// View returns e as the operator sees it.
func (e Event) View() ViewEvent {
	if e.Body == nil {
		return ViewEvent{Header: e.Header}
	}
	v := ViewEvent{Header: e.Header, Type: e.Type()}
	for _, f := range e.kind().shown {
		reflect.ValueOf(&v.EventFields).Elem().FieldByIndex(f.view).Set(reflect.ValueOf(e.Body).FieldByIndex(f.body))
	}
	return v
}

// For returns e as u may see it in the state after it: whole, without its private fields, or as EventWithheld with only Seq and At.
// u is empty for an anonymous reader.
func (e Event) For(s *State, u rotunda.UserID) ViewEvent {
	t := e.kind().traits
	if u != "" && t&operatorOnly == 0 && (u == e.User() || u == e.By || s.Moderates(u)) {
		return e.View()
	}
	c, conceals := e.Body.(concealer)
	if t&public == 0 || conceals && c.hiddenFrom(s, u) {
		return ViewEvent{Seq: e.Seq, At: e.At, Type: EventWithheld}
	}
	v := e.View()
	v.Request = "" // the client may choose this text
	if t&privateReason != 0 {
		v.Reason = ""
	}
	if t&privateName != 0 {
		v.Name = ""
	}
	return v
}
