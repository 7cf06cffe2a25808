package room

import (
	"fmt"

	"rotunda"
)

// RecordSeries sets whether later occurrences are created with recording on. It leaves this occurrence unchanged, and gives no consent.
type RecordSeries struct{ On bool }

// Name implements Command. The command needs the same right as SetRepeat.
func (RecordSeries) Name() string { return SetRepeat{}.Name() }

func (RecordSeries) subject(*State, Actor) rotunda.UserID { return "" }

func (c RecordSeries) decide(d *draft) error {
	switch {
	case !d.Series.Active():
		return fmt.Errorf("the room is not recurring: %w", ErrConflict)
	case !d.actor.Manager && !d.actor.ActsFor(d.Series.Repeat.Host):
		return errNotSeriesOwner
	case c.On != d.Setup.Record:
		d.emit(EventSeries{RecordSeries: &c.On})
	}
	return nil
}
