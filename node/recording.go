package node

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/people"
	"rotunda/control/room"
	"rotunda/node/opus"
	"rotunda/node/recordings"
)

// askPiecesFor bounds a question to another node for what it has recorded.
const askPiecesFor = 10 * time.Second

// recorded is the node's recordings as the API needs them.
type recorded struct {
	*recordings.Store
	allowed bool
	kept    time.Duration
}

// openRecordings opens what the node has of recorded rooms. Where recording is not allowed any more, what was kept is there until its time.
func (n *Node) openRecordings(decisions *control.Control, persons *people.Store) (r recorded, err error) {
	keep := n.cfg.Recording.Kept()
	r.allowed, r.kept = n.cfg.Recording.Allowed, keep
	away := absences{}
	r.Store, err = recordings.New(recordings.Config{
		Dir: filepath.Join(n.cfg.Data, "recordings"), Max: n.cfg.Recording.Bytes(), Codecs: opus.Codecs(), Logger: n.logger,
		Version: func(id rotunda.RoomID) string {
			_, forgotten := persons.Forgotten("")
			return recordingVersion(decisions, id, time.Now(), keep) + forgotten.String()
		},
		Room: func(ctx context.Context, id rotunda.RoomID) (recordings.Room, error) {
			kept, ended, err := n.rooms.Load().Recordable(ctx, id)
			if err != nil || !ended.IsZero() && time.Since(ended) > keep {
				return recordings.Room{}, err
			}
			return kept, nil
		},
		Ask: func(ctx context.Context, node rotunda.NodeID, question []byte) ([]byte, error) {
			ctx, cancel := context.WithTimeout(ctx, askPiecesFor)
			defer cancel()
			return n.mesh.Fetch(ctx, node, question)
		},
		Failed: func(id rotunda.RoomID, _ error) {
			n.metrics.Unrecorded.Inc()
			n.rooms.Load().StopRecording(id)
		},
		TakenOut: func(ctx context.Context, id rotunda.RoomID, voice rotunda.SSRC) {
			n.rooms.Load().TakeOut(ctx, id, voice)
		},
		Second: func(id rotunda.RoomID, r recordings.Room) rotunda.NodeID {
			return away.second(time.Now(), id, append(r.Others, n.cfg.ID), r.Fence.Within(n.mesh.Members()))
		},
		Copied: func(ctx context.Context, id rotunda.RoomID) error {
			_, err := decisions.Do(ctx, id, room.Actor{System: true}, room.KeepRecord{Node: n.cfg.ID})
			return err
		},
		Used: func(bytes int64) { n.metrics.Recorded.Set(float64(bytes)) },
	})
	if err != nil {
		return r, fmt.Errorf("recordings: %w", err)
	}
	return r, nil
}

// lostAfter is how long a node with a part of a recording may be away until another one gets a copy: an upgrade takes less.
const lostAfter = 10 * time.Minute

// absences says since when nodes are away. It belongs to the goroutine of a store's Run.
type absences map[rotunda.NodeID]time.Time

// second names the node that is to have a copy of a room's recording, "" where two others are there that have one, or nobody can. All who ask name the same.
func (a absences) second(now time.Time, id rotunda.RoomID, holders []rotunda.NodeID, members []rotunda.Member) (best rotunda.NodeID) {
	kept := 0
	for _, holder := range holders {
		if slices.ContainsFunc(members, func(m rotunda.Member) bool { return m.ID == holder && m.State.Up() }) {
			delete(a, holder)
			kept++
			continue
		}
		if _, known := a[holder]; !known {
			a[holder] = now
		}
		if now.Sub(a[holder]) < lostAfter {
			kept++
		}
	}
	if kept >= 2 {
		return ""
	}
	least := uint32(0)
	for _, m := range members {
		h := fnv.New32a()
		h.Write([]byte(string(id) + " " + string(m.ID)))
		if m.State == rotunda.Alive && !slices.Contains(holders, m.ID) && (best == "" || h.Sum32() < least) {
			best, least = m.ID, h.Sum32()
		}
	}
	return best
}

// recordingVersion changes whenever what may be kept of a room may have changed: with its log, and when its time is over. Of a room that is no
// longer listed that is not known, and it changes every minute.
func recordingVersion(c *control.Control, id rotunda.RoomID, now time.Time, keep time.Duration) string {
	s, ok := c.Room(id)
	if !ok {
		return now.Truncate(time.Minute).String()
	}
	return strconv.FormatUint(s.Seq, 10) + strconv.FormatBool(s.EndedAt != nil && now.Sub(*s.EndedAt) > keep)
}

// Allowed reports whether hosts may record.
func (r recorded) Allowed() bool { return r.allowed }

// File, MP4 and Index are those of the store; there are none where nothing is.
func (r recorded) File(ctx context.Context, id rotunda.RoomID) (api.RecordedFile, error) {
	return recordedFile(r.Store.File(ctx, id))
}

func (r recorded) MP4(ctx context.Context, id rotunda.RoomID) (api.RecordedFile, error) {
	return recordedFile(r.Store.MP4(ctx, id))
}

func recordedFile(f *os.File, err error) (api.RecordedFile, error) {
	if err != nil {
		return api.RecordedFile{}, none(err)
	}
	info, err := f.Stat()
	if err != nil {
		return api.RecordedFile{}, errors.Join(err, f.Close())
	}
	return api.RecordedFile{File: f, ETag: fmt.Sprintf("%x-%x", info.Size(), info.ModTime().UnixMilli()), Complete: true}, nil
}

func (r recorded) Index(ctx context.Context, id rotunda.RoomID) (api.RecordedIndex, error) {
	index, size, err := r.Store.Index(ctx, id)
	all := api.RecordedIndex{Began: index.Began, Length: index.Length, Size: size, Complete: true}
	for _, t := range index.Turns {
		all.Turns = append(all.Turns, api.RecordedTurn(t))
	}
	for _, p := range index.Pauses {
		all.Pauses = append(all.Pauses, api.RecordedPause(p))
	}
	return all, none(err)
}

// Kept is for how long a recording is there after its room.
func (r recorded) Kept() time.Duration { return r.kept }

func none(err error) error {
	if errors.Is(err, recordings.ErrNone) {
		return fs.ErrNotExist
	}
	return err
}
