package node

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"rotunda/control"
	"rotunda/control/eventlog/etcd"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/feature/transcript"
	"rotunda/node/rooms"
)

// openTranscripts creates the service that stores the captions of recorded rooms.
func (n *Node) openTranscripts(log *etcd.Log, decisions *control.Control, users *people.Store) *transcript.Service {
	s := transcript.New(transcript.Config{
		Rooms: decisions, Table: log.Table, Forgotten: users.Forgotten, Keep: n.cfg.Recording.Retention(), Now: n.mesh.Now, Logger: n.logger,
		Space: log.Space,
	})
	n.transcripts.Store(s)
	return s
}

// transcribe implements rooms.Config.OnCaption.
func (n *Node) transcribe(c rooms.FinalCaption) {
	l := c.Line
	id := sha256.Sum256([]byte(l.Language + " " + l.ID)) // a caption's ID is unique only in its language, and may contain slashes
	n.transcripts.Load().Add(c.State, transcript.Line{
		ID: hex.EncodeToString(id[:8]), Language: l.Language, Speaker: l.Speaker, Text: l.Text, Machine: l.Machine,
		Start: l.Start.UnixMilli(), End: l.End.UnixMilli(), Estimated: !c.Timed,
	}, c.Speakers)
}

// transcriptLanguages returns the languages of an episode's transcript. It returns none while the log is unavailable, so
// that the feed still lists the audio.
func (n *Node) transcriptLanguages(ctx context.Context, s *room.State) []string {
	if !s.Captions.InUse() || !n.control.Load().Available() {
		return nil
	}
	languages, err := n.transcripts.Load().Languages(ctx, s)
	if err != nil && ctx.Err() == nil {
		n.logger.Warn("transcript omitted from a podcast feed", "room", s.ID, "error", err)
	}
	return languages
}
