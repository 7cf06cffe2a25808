package room

import (
	"encoding/json"
	"maps"
	"reflect"
)

// These indexes do not change after initialization.
var (
	restrictions        = map[reflect.Type]bool{}
	restrictionDecoders = map[string]CommandDecoder{}
)

// edgeCommand is a restricting command that edges may send.
type edgeCommand interface {
	// operation returns the ID of the API operation whose rules apply to it.
	operation() string
}

// declareRestriction registers a command that only removes rights, and can therefore be decided while the log is unavailable. Its event
// must implement offlineDecision.
func declareRestriction[C Command]() {
	var cmd C
	restrictions[reflect.TypeOf(cmd)] = true
	if RestrictionOperation(cmd) != "" {
		restrictionDecoders[cmd.Name()] = DecodeCommand[C]
	}
}

// Restricts reports whether cmd only removes rights, so that Restrict decides it while the log is unavailable.
func Restricts(cmd Command) bool { return restrictions[reflect.TypeOf(cmd)] }

// RestrictionOperation returns the ID of the API operation of a restricting command that edges may send, and otherwise "".
func RestrictionOperation(cmd Command) string {
	c, ok := cmd.(edgeCommand)
	if !ok {
		return ""
	}
	return c.operation()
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
