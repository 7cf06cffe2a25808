package node

import (
	"context"
	"errors"

	"rotunda/control/api"
	"rotunda/control/room"
	"rotunda/node/podcast"
)

// Export implements api.Recordings. The store caches the files.
func (r recorded) Export(ctx context.Context, s *room.State, format api.AudioFormat) (f api.RecordedFile, name string, err error) {
	tags, err := r.tags(ctx, s)
	if err != nil {
		return f, "", err
	}
	f, err = r.export(ctx, s, tags, format)
	return f, tags.FileName(s.ID) + string(format), err
}

// tags returns the metadata of a room's recording. It depends only on the log and the audio, so it is the same on every node.
func (r recorded) tags(ctx context.Context, s *room.State) (podcast.Tags, error) {
	index, err := r.Index(ctx, s.ID)
	if err != nil {
		return podcast.Tags{}, err
	}
	tags := podcast.Tags{Title: s.Details.Title, Date: s.EndedAt.UTC(), Length: index.Length}
	_, tags.Author = s.RecordingOwner()
	for _, c := range index.Chapters(s.Chapters()) {
		tags.Chapters = append(tags.Chapters, podcast.Chapter{From: c.From, Title: c.Title})
	}
	return tags, nil
}

func (r recorded) export(ctx context.Context, s *room.State, _ podcast.Tags, format api.AudioFormat) (api.RecordedFile, error) {
	switch format {
	case api.FormatOpus:
		return recordedFile(r.Store.File(ctx, s.ID))
	case api.FormatM4A:
		return recordedFile(r.Store.MP4(ctx, s.ID))
	}
	return api.RecordedFile{}, errors.ErrUnsupported
}
