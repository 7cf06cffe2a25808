package control

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rotunda"
	"rotunda/control/room"
	"rotunda/internal/jobstatus"
	"rotunda/internal/wait"
)

const (
	// seriesEvery is the interval between scans for series that a failed node left unfinished or that have lost their
	// host. Each scan handles at most seriesScanMax rooms.
	seriesEvery   = 15 * time.Second
	seriesScanMax = 50
	// seriesQueueMax is how many ended occurrences may wait for their successor. The scan finds any others.
	seriesQueueMax = 256
)

// wantNext requests the next occurrence if s is a recurring room that has ended. It does not block.
func (m *maintenance) wantNext(s *room.State) {
	if s.AwaitsNext() {
		m.enqueueSeries(s.ID)
	}
}

func (m *maintenance) enqueueSeries(id rotunda.RoomID) {
	wait.TrySend(m.seriesQueue, id)
}

// runSeries maintains recurring rooms until ctx ends. The node that ends an occurrence creates the next one at once.
// Every node also scans the directory, in case that node has failed.
func (m *maintenance) runSeries(ctx context.Context) error {
	tick := time.NewTicker(seriesEvery + m.c.share("series", seriesEvery/3))
	defer tick.Stop()
	for {
		var due []rotunda.RoomID
		select {
		case <-ctx.Done():
			return ctx.Err()
		case id := <-m.seriesQueue:
			due = append(due, id)
		case <-tick.C:
			due = m.dueSeries()
		}
		for _, id := range due {
			m.report(ctx, jobstatus.RecurringRooms, id, m.advanceSeries(ctx, id))
		}
	}
}

// dueSeries returns the recurring rooms in the directory that have ended or whose owner is gone.
func (m *maintenance) dueSeries() []rotunda.RoomID {
	if !m.c.Available() {
		return nil
	}
	var due []rotunda.RoomID
	all := m.c.Directory.List("")
	for _, e := range all.Entries() {
		if e.Repeat.Rule != "" && len(due) < seriesScanMax && (e.State == room.Ended || e.State == room.Scheduled && m.ownerGone(e.Repeat)) {
			due = append(due, e.ID)
		}
	}
	return due
}

func (m *maintenance) ownerGone(r room.Repeat) bool {
	return m.cfg.UserGone != nil && m.cfg.UserGone(r.Host, r.Since)
}

// advanceSeries creates the occurrence after an ended room, or stops its series. It cancels a scheduled occurrence
// whose owner is gone. It also ends the room's former links in the other occurrences, so a failure to do so is retried when the
// room ends. Any number of nodes may call it for the same room, concurrently or after a failure.
func (m *maintenance) advanceSeries(ctx context.Context, id rotunda.RoomID) error {
	node := room.Actor{System: true}
	s, err := m.c.Sync(ctx, id)
	if err != nil {
		return err
	}
	linksErr := m.c.EndLinks(ctx, s) // an unreadable earlier room must not stop the series
	if !s.Series.Active() {
		return linksErr
	}
	gone := m.ownerGone(s.Series.Repeat)
	switch {
	case s.Phase == room.Scheduled && gone && cmp.Or(s.Show, s.Host) == s.Series.Repeat.Host:
		_, err = m.c.Do(ctx, id, node, room.End{Reason: room.EndedHostRemoved}) // queues the room again, which stops the series
	case s.AwaitsNext():
		var next rotunda.RoomID
		if !gone {
			next, err = m.createNext(ctx, s)
		}
		if err == nil {
			_, err = m.c.Do(ctx, id, node, room.CompleteOccurrence{Next: next})
		}
	}
	return errors.Join(err, linksErr)
}

// createNext creates the occurrence after s and returns its ID, or "" if the series is abandoned. The idempotency key
// determines the ID, so the log accepts only one node's attempt and the others get the existing room.
func (m *maintenance) createNext(ctx context.Context, s *room.State) (rotunda.RoomID, error) {
	next := m.c.nextHost(ctx, s)
	if next == "" {
		return "", nil
	}
	host, cmd, ok, err := s.NextOccurrenceOf(next, m.cfg.Now(), func(u rotunda.UserID, since time.Time) bool {
		return s.Show != "" && m.cfg.Teams != nil && m.cfg.Teams.Left(s.Show, u).After(since) ||
			m.c.Directory.Barred(s.Series.Repeat.Host, u) || m.cfg.UserGone != nil && m.cfg.UserGone(u, since)
	})
	if err != nil || !ok {
		return "", err
	}
	if m.cfg.CurrentName != nil {
		err := cmd.UpdateNames(&host, func(u rotunda.UserID, known string) (string, error) {
			return m.cfg.CurrentName(ctx, u, known, s.CreatedAt)
		})
		if err != nil {
			return "", err
		}
	}
	cmd.OlderNodes = m.c.someNodeLacks(rotunda.CapabilitySeriesBans)
	if host.Name == "" && s.Show != "" && m.cfg.Teams != nil { // the host was not in the previous occurrence
		if host.Name, err = m.cfg.Teams.MemberName(ctx, s.Show, host.User); err != nil {
			return "", err
		}
	}
	cmd.Record = cmd.Record && m.cfg.RecordingAllowed
	id, _, err := m.c.Create(WithKey(ctx, "series "+s.Series.Seed+" after "+string(s.ID)), host, cmd)
	return id, err
}

// CurrentOccurrence returns the scheduled or live room that has succeeded s in its series, however many occurrences lie
// between them. It returns nil if there is none. Its errors are those of Get.
func (c *Control) CurrentOccurrence(ctx context.Context, s *room.State) (*room.State, error) {
	id, series := s.Series.Next, s.Series.ID()
	if id == "" {
		return nil, nil
	}
	for _, phase := range []room.Phase{room.Scheduled, room.Live} {
		for _, e := range c.Directory.Occurrences(series) {
			if e.State == phase && e.ID != s.ID {
				id = e.ID
			}
		}
	}
	// The directory may lag behind the log, so follow a few links from there.
	for range 4 {
		next, err := c.Get(ctx, id)
		if err != nil || next.Phase != room.Ended {
			return next, err
		}
		if id = next.Series.Next; id == "" {
			break
		}
	}
	return nil, nil
}
