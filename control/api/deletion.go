package api

import (
	"context"
	"time"

	"rotunda"
)

// deletionWaitMax limits how long the deletion of a user waits for their rooms.
const deletionWaitMax = 3 * time.Second

// DeleteUser deletes the user or show u on the order of by, who is that user or an operator. Rooms, recordings and features follow from the entry in
// the user stream, on every node. Errors: those of people.Store.Delete.
func (a *Router) DeleteUser(ctx context.Context, by, u rotunda.UserID) error {
	shows := a.cfg.People.ShowsOf(u)
	if err := a.cfg.People.Delete(ctx, by, u); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, deletionWaitMax)
	defer cancel()
	a.cfg.Control.ApplyDeletion(ctx, u, shows)
	for _, show := range append([]rotunda.UserID{u}, shows...) {
		a.ApplyDepartures(ctx, show)
	}
	return nil
}
