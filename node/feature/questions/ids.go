package questions

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"

	"rotunda"
	"rotunda/control/eventlog"
	"rotunda/control/room"
)

var idLetters = base32.NewEncoding("0123456789abcdefghjkmnpqrstvwxyz").WithPadding(base32.NoPadding)

// questionID is the same for each attempt to ask a question. removals is the number of times that the user's question with this
// text has been removed. Only core nodes can read the secret, so neither a listener nor an edge can test who asked.
func questionID(secret string, u rotunda.UserID, text string, removals int) room.QuestionID {
	mac := hmac.New(sha256.New, []byte(secret))
	fmt.Fprintf(mac, "question %s %d %s", u, removals, text)
	return room.QuestionID(idLetters.EncodeToString(mac.Sum(nil)[:10]))
}

// idSecret returns the room's secret for questionID, and creates it on first use.
func (r *replica) idSecret(ctx context.Context) (string, error) {
	r.secretMu.Lock()
	defer r.secretMu.Unlock()
	for r.secret == "" {
		row, err := r.store.Get(ctx, secretKey)
		if err != nil {
			return "", err
		}
		if row.Version != 0 && r.store.Decode(row, &r.secret) == nil && r.secret != "" {
			break
		}
		created, err := r.store.Encode(secretKey, rand.Text())
		if err == nil {
			err = r.store.Update(ctx, eventlog.Update{If: []eventlog.Row{row}, Put: []eventlog.Row{created}})
		}
		if err != nil && !errors.Is(err, eventlog.ErrConflict) {
			return "", err
		}
	}
	return r.secret, nil
}
