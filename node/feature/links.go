package feature

import (
	"context"
	"encoding/json"
	"time"

	"rotunda"
	"rotunda/control/caption"
	"rotunda/control/room"
)

// A feature offers these interfaces in Feature.Provides, and others look them up with Find. The provider may be absent from
// a node, so every caller handles that case. The core looks up the interfaces of packages drain and webserver in the same way.

// Recordings gives access to the recordings of ended rooms.
type Recordings interface {
	// Playable returns the room if the caller in ctx may play its recording. Its errors are meant for that caller.
	Playable(ctx context.Context, id rotunda.RoomID) (*room.State, error)
	// Timeline returns the length of a room's recording, and a function that converts a wall-clock time to a position in it.
	Timeline(ctx context.Context, s *room.State) (position func(time.Time) time.Duration, length time.Duration, err error)
}

// PlayCounts gives access to the number of plays of replays.
type PlayCounts interface {
	// Plays returns the number of plays of a room's replay, or 0 once that has been deleted. A room that is restricted to regions must be loaded.
	Plays(ctx context.Context, id rotunda.RoomID) (int64, error)
}

// FollowerCounter counts the new followers of hosts and shows.
type FollowerCounter interface {
	// CountFollower is called when a user has begun to follow. It does not block.
	CountFollower(owner, follower rotunda.UserID)
}

// Attachments stores one file with each recording. The file is replicated, uploaded, confined to regions and deleted like the audio.
type Attachments interface {
	// PutAttachment stores a version on two nodes or in the bucket. It has no effect until it is committed.
	PutAttachment(ctx context.Context, id rotunda.RoomID, version int64, data []byte) error
	// CommitAttachment makes a stored version the current one, and deletes all lower versions.
	CommitAttachment(ctx context.Context, id rotunda.RoomID, version int64) error
	// Attachment returns the version atLeast, or a higher one that is committed. If atLeast is 0 and no reachable holder knows of
	// a version, it returns the zero value.
	Attachment(ctx context.Context, id rotunda.RoomID, atLeast int64) (Attachment, error)
}

// Attachment is one version of a recording's attachment.
type Attachment struct {
	Version int64
	Data    []byte
}

// Transcripts stores the captions of recorded rooms.
type Transcripts interface {
	// AddCaption is called at a room's home with each final line, in order. It must not block.
	AddCaption(Caption)
	// Languages returns the languages of a recording's transcript.
	Languages(ctx context.Context, s *room.State) ([]string, error)
}

// Caption is a final caption line.
type Caption struct {
	State *room.State // the room when the line was accepted
	Line  caption.Line
	// Speakers lists every user whose speech the line may contain. It includes Line.Speaker, if that is set.
	Speakers []rotunda.UserID
	// Timed is false if Line.Start is an estimate, in which case the speech may be up to caption.CaptionerLag older.
	Timed bool
}

// LiveCaptions gives access to the captions of live rooms.
type LiveCaptions interface {
	// FollowCaptions calls fn with a room's state and recent lines, at once and after each change to either. A slow fn skips
	// intermediate versions. It returns when fn fails or ctx ends.
	FollowCaptions(ctx context.Context, id rotunda.RoomID, fn func(*room.State, caption.History) error) error
}

// Questions gives access to the written questions of rooms.
type Questions interface {
	// PublicQuestions returns the first page of a room's approved questions, as the API sends it to an anonymous listener.
	PublicQuestions(ctx context.Context, s *room.State) (json.RawMessage, error)
}

// Listening summarizes the clients' playback reports.
type Listening interface {
	// LastHour returns this node's listening time in the last hour, for each transport that was used.
	LastHour() []TransportMinutes
}

// TransportMinutes holds the listener-minutes of one transport: the good ones, and the bad ones by cause.
type TransportMinutes struct {
	Transport                                      string
	Good, Speaker, Cascade, Node, Network, Unknown float64
}

// Losses reports the recordings that have lost audio.
type Losses interface {
	// LossProblem returns a problem for the health checks, or "". It does no I/O, and names no room, because anyone may read them.
	LossProblem() string
}
