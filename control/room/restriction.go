package room

import (
	"encoding/json"
	"maps"
	"reflect"
)

// restriction describes a command that only removes rights, and can therefore be decided while the log is unavailable.
// Each such command calls declareRestriction beside its decide method.
type restriction struct {
	event    EventType // the event that the command emits
	urgent   bool      // see EventType.Urgent
	recorded bool      // the event is always in the moderation record; see Event.Recorded
	// operation returns the ID of the API operation whose rules apply when an edge sends the command. If it is nil, edges may not send it.
	operation func(Command) string
	// applies reports whether the offline decision e still changes s. It copies the fields that are specific to the event to out.
	applies func(s *State, e Event, out *Event) bool
}

// These indexes do not change after initialization.
var (
	restrictionByCommand = map[reflect.Type]restriction{}
	restrictionByEvent   = map[EventType]restriction{}
	restrictionDecoders  = map[string]CommandDecoder{}
)

func declareRestriction[C Command](r restriction) {
	var cmd C
	restrictionByCommand[reflect.TypeOf(cmd)], restrictionByEvent[r.event] = r, r
	if r.operation != nil {
		restrictionDecoders[cmd.Name()] = DecodeCommand[C]
	}
}

// Restricts reports whether cmd only removes rights, so that Restrict decides it while the log is unavailable.
func Restricts(cmd Command) bool {
	_, ok := restrictionByCommand[reflect.TypeOf(cmd)]
	return ok
}

// RestrictionOperation returns the ID of the API operation of a restricting command that edges may send, and otherwise "".
func RestrictionOperation(cmd Command) string {
	if r := restrictionByCommand[reflect.TypeOf(cmd)]; r.operation != nil {
		return r.operation(cmd)
	}
	return ""
}

// RestrictionDecoders returns the decoders of the restricting commands that edges may send, by name. The caller owns the map.
func RestrictionDecoders() map[string]CommandDecoder { return maps.Clone(restrictionDecoders) }

// CommandDecoder parses a command from JSON.
type CommandDecoder func([]byte) (Command, error)

// DecodeCommand is the CommandDecoder for commands of type C.
func DecodeCommand[C Command](b []byte) (Command, error) {
	var cmd C
	err := json.Unmarshal(b, &cmd)
	return cmd, err
}
