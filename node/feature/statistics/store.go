package statistics

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/eventlog"
	"rotunda/control/lobby"
	"rotunda/control/room"
	"rotunda/node/feature"
)

// Stream names the table. The stream itself has no entries. The row episode/OWNER/RANK/ROOM holds an episode, and room/ROOM holds that row's key.
const Stream rotunda.RoomID = "_statistics"

const (
	timeout = 3 * time.Second
	// recentFor exceeds the time from a room's end to its compaction, which saves its episode. A request saves up to recentMax more recent ones itself.
	recentFor = 5 * time.Minute
	recentMax = 10
	// playReaders is the number of play counts that a request reads concurrently.
	playReaders = 8
	// rankMax exceeds every Unix time in milliseconds.
	rankMax = 999_999_999_999_999
)

// episode is the value of a row.
type episode struct {
	Room      rotunda.RoomID `json:"room"`
	Seq       uint64         `json:"seq"` // of the room's state from which it was made
	Title     string         `json:"title"`
	StartedAt time.Time      `json:"startedAt"`
	Peak      int            `json:"peak,omitempty"`
	Listeners int            `json:"listeners,omitempty"`
	Listened  room.Seconds   `json:"listened,omitempty"`
	Recorded  bool           `json:"recorded,omitempty"`
	Plays     int64          `json:"plays,omitempty"` // the last known count, which outlasts the recording
	Followers int            `json:"followers,omitempty"`
}

// place sorts the newest episode first.
func (e episode) place() api.Place {
	return api.Place{Rank: rankMax - e.StartedAt.UnixMilli(), ID: string(e.Room)}
}

func ownerPrefix(owner rotunda.UserID) string { return "episode/" + string(owner) + "/" }

func episodeKey(owner rotunda.UserID, p api.Place) string {
	return fmt.Sprintf("%s%015d/%s", ownerPrefix(owner), p.Rank, p.ID)
}

// store reads and writes the table. Its errors wrap control.ErrUnavailable if the table cannot be reached.
type store struct {
	host  *feature.Host
	table eventlog.Table
}

func unavailable(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("statistics: %w: %w", control.ErrUnavailable, err)
}

// ownerOf returns the owner of a room's episode, or "" if it must have none.
func (st *store) ownerOf(s *room.State) rotunda.UserID {
	owner, _ := s.Responsible()
	if deleted, _ := st.host.People.Forgotten(owner); !s.Erased.At.IsZero() || deleted.After(s.CreatedAt) {
		return ""
	}
	return owner
}

// save writes, moves or deletes a room's episode.
func (st *store) save(ctx context.Context, s *room.State) error {
	if s.ID.Fenced() || s.StartedAt.IsZero() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, st.host.Control.Timeout(timeout))
	defer cancel()
	for {
		if err := st.trySave(ctx, s); !errors.Is(err, eventlog.ErrConflict) || ctx.Err() != nil {
			return unavailable(err)
		}
	}
}

func (st *store) trySave(ctx context.Context, s *room.State) error {
	rows, err := st.table.Get(ctx, "room/"+string(s.ID))
	if err != nil {
		return err
	}
	index, owner := rows[0], st.ownerOf(s)
	update := eventlog.Update{If: rows}
	var old eventlog.Row
	var e episode
	if index.Version != 0 {
		if rows, err = st.table.Get(ctx, string(index.Value)); err != nil {
			return err
		}
		old, update.If = rows[0], append(update.If, rows[0])
		_ = json.Unmarshal(old.Value, &e) // a damaged row is replaced
	}
	switch {
	case owner == "" && index.Version == 0, owner != "" && e.Seq > s.Seq:
		return nil
	case owner == "":
		update.Delete = []string{index.Key, old.Key}
		return st.table.Update(ctx, update)
	}
	stats := s.Stats(0, room.Totals{})
	e.Room, e.Seq, e.Title, e.StartedAt = s.ID, s.Seq, s.ReplayTitle(), s.StartedAt
	e.Peak, e.Listeners, e.Listened, e.Recorded = stats.Peak, stats.Listeners, stats.Listened, !s.Recording.Since.IsZero()
	if err := st.updatePlays(ctx, &e); err != nil {
		return err
	}
	row := eventlog.Row{Key: episodeKey(owner, e.place())}
	if row.Value, err = json.Marshal(e); err != nil || row.Key == old.Key && bytes.Equal(row.Value, old.Value) {
		return err
	}
	update.Put = []eventlog.Row{row, {Key: index.Key, Value: []byte(row.Key)}}
	if index.Version != 0 && old.Key != row.Key {
		update.Delete = []string{old.Key}
	}
	return st.table.Update(ctx, update)
}

func (st *store) updatePlays(ctx context.Context, e *episode) error {
	counts, ok := feature.Find[feature.PlayCounts](st.host.Features)
	if !ok || !e.Recorded {
		return nil
	}
	plays, err := counts.Plays(ctx, e.Room)
	e.Plays = max(e.Plays, plays)
	return err
}

// saveRecent saves the episodes of an owner's rooms that are live or have just ended.
func (st *store) saveRecent(ctx context.Context, owner rotunda.UserID) error {
	rooms := slices.DeleteFunc(st.host.Control.Directory.RoomsWith(owner), func(e *lobby.Entry) bool {
		return e.StartedAt == nil || e.ID.Fenced() || e.EndedAt != nil && st.host.Mesh.Now().Sub(*e.EndedAt) > recentFor
	})
	slices.SortFunc(rooms, func(a, b *lobby.Entry) int { return b.StartedAt.Compare(*a.StartedAt) })
	for _, e := range rooms[:min(len(rooms), recentMax)] {
		s, err := st.host.Control.Sync(ctx, e.ID)
		if err == nil {
			err = st.save(ctx, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// list returns up to limit of an owner's episodes after the given key, newest first, with their current plays.
func (st *store) list(ctx context.Context, owner rotunda.UserID, after string, limit int) ([]episode, error) {
	ctx, cancel := context.WithTimeout(ctx, st.host.Control.Timeout(timeout))
	defer cancel()
	rows, err := st.table.Scan(ctx, ownerPrefix(owner), after, limit)
	if err != nil {
		return nil, unavailable(err)
	}
	episodes := make([]episode, len(rows))
	var readers errgroup.Group
	readers.SetLimit(playReaders)
	for i, row := range rows {
		readers.Go(func() error {
			if err := json.Unmarshal(row.Value, &episodes[i]); err != nil {
				return fmt.Errorf("statistics: row %s: %w", row.Key, err)
			}
			return st.updatePlays(ctx, &episodes[i])
		})
	}
	return episodes, readers.Wait()
}

// addFollowers adds new followers to an owner's latest episode, if there is one.
func (st *store) addFollowers(ctx context.Context, owner rotunda.UserID, n int) error {
	ctx, cancel := context.WithTimeout(ctx, st.host.Control.Timeout(timeout))
	defer cancel()
	rows, err := st.table.Scan(ctx, ownerPrefix(owner), "", 1)
	if err != nil || len(rows) == 0 {
		return err
	}
	var e episode
	if err := json.Unmarshal(rows[0].Value, &e); err != nil {
		return err
	}
	e.Followers += n
	value, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return st.table.Update(ctx, eventlog.Update{If: rows, Put: []eventlog.Row{{Key: rows[0].Key, Value: value}}})
}
