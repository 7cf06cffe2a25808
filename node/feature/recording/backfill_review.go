package recording

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/node/feature/recording/segment"
)

const (
	// uploadPauseMax is the longest time without uploaded packets within one passage.
	uploadPauseMax = 5 * time.Second
	// uploadID is the format of a passage's ID.
	uploadID = "%d-%d-%d"
)

type recordingUpload struct {
	ID      string         `json:"id" doc:"Identifies the passage in an edit." example:"7-1795435262020-1795435270000"`
	User    rotunda.UserID `json:"user" doc:"The speaker's user ID." example:"g_7h2k9m4p"`
	Name    string         `json:"name,omitempty" doc:"The speaker's display name. Omitted if unknown." example:"Ada"`
	From    float64        `json:"from" doc:"Seconds from the beginning of the file." example:"61.4"`
	Length  float64        `json:"length" doc:"The passage's length in seconds." example:"7.98"`
	Dropped bool           `json:"dropped" doc:"Whether the owner has left it out." example:"false"`
}

func uploadOf(ssrc rotunda.SSRC, p segment.Packet) room.Upload {
	return room.Upload{SSRC: ssrc, From: p.Origin / 1000, Until: p.Origin/1000 + rotunda.FrameDuration.Milliseconds()}
}

// withoutDropped returns sources that omit the packets of the dropped passages. Live packets are never omitted.
func (r Room) withoutDropped(sources []segment.Source) []segment.Source {
	sources = slices.Clone(sources)
	for i, s := range sources {
		if s.Epoch != segment.Backfill {
			continue
		}
		dropped := func(p segment.Packet) bool { return slices.ContainsFunc(r.Dropped, uploadOf(s.SSRC, p).Overlaps) }
		sources[i].Read = func() ([]segment.Packet, error) {
			packets, err := s.Read()
			return slices.DeleteFunc(slices.Clone(packets), dropped), err
		}
	}
	return sources
}

// findUploads returns a function that lists the uploaded passages in order of time. It changes the sources so that each uploaded
// segment is fetched only once.
func findUploads(r Room, sources []segment.Source) func() []room.Upload {
	var uploaded []segment.Source
	for i, s := range sources {
		if s.Epoch == segment.Backfill && r.Speakers[s.SSRC] {
			sources[i].Read = sync.OnceValues(s.Read)
			uploaded = append(uploaded, sources[i])
		}
	}
	return func() []room.Upload {
		var all []room.Upload
		for _, s := range uploaded {
			packets, _ := s.Read() // a failure marks the file as incomplete
			for _, p := range packets {
				all = append(all, uploadOf(s.SSRC, p))
			}
		}
		return mergeUploads(all)
	}
}

// mergeUploads sorts uploaded packets, and joins each speaker's into passages.
func mergeUploads(all []room.Upload) (merged []room.Upload) {
	slices.SortFunc(all, func(a, b room.Upload) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.SSRC, b.SSRC)) })
	latest := map[rotunda.SSRC]int{}
	for _, u := range all {
		if i, ok := latest[u.SSRC]; ok && u.From-merged[i].Until <= uploadPauseMax.Milliseconds() {
			merged[i].Until = u.Until
		} else {
			latest[u.SSRC], merged = len(merged), append(merged, u)
		}
	}
	return merged
}

// ownUploads returns the uploaded passages that trims and cuts have left, if the caller may edit the recording.
func ownUploads(ctx context.Context, s *room.State, index RecordedIndex) (all []recordingUpload) {
	if !mayEdit(ctx, s) {
		return nil
	}
	edit, users := s.Recording.Edit, consentingUsers(s)
	for _, u := range index.Uploads {
		user, from, until := users[u.SSRC], time.UnixMilli(u.From), time.UnixMilli(u.Until)
		if user == "" || !until.After(edit.Begins) || !edit.Ends.IsZero() && !from.Before(edit.Ends) || edit.Cuts.Cover(from, until) {
			continue
		}
		all = append(all, recordingUpload{
			ID: fmt.Sprintf(uploadID, u.SSRC, u.From, u.Until), User: user, Name: s.Consents()[user].Name,
			From: min(index.Position(from), index.Length).Seconds(), Length: until.Sub(from).Seconds(),
			Dropped: slices.ContainsFunc(edit.Dropped, func(d room.Upload) bool { return d.SSRC == u.SSRC && d.From <= u.From && u.Until <= d.Until }),
		})
	}
	return all
}

// parseUploads converts IDs to passages. A malformed ID becomes an empty passage, which room.EditRecording refuses.
func parseUploads(ids []string) []room.Upload {
	all := make([]room.Upload, len(ids))
	for i, id := range ids {
		var u room.Upload
		if _, err := fmt.Sscanf(id, uploadID, &u.SSRC, &u.From, &u.Until); err == nil && id == fmt.Sprintf(uploadID, u.SSRC, u.From, u.Until) {
			all[i] = u
		}
	}
	return all
}
