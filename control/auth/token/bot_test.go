package token_test

import (
	"strings"
	"testing"
	"time"

	"rotunda/control/auth/token"
)

func TestBotClaim(t *testing.T) {
	k := ring(t)
	for value, want := range map[string]bool{
		`true`: true, `"true"`: true, `1`: true, `false`: false, `null`: false, `0`: false, `"no"`: false, `{"id":7}`: false, `[true]`: false,
	} {
		raw := signed(goodHeader, strings.Replace(payload(nil), "{", `{"bot":`+value+",", 1))
		if c, err := k.Check(now, raw); err != nil || c.Bot != want {
			t.Errorf("bot %s: Bot = %t, %v; want %t", value, c.Bot, err, want)
		}
	}
	// Renewal mints the claims that Check returned.
	bot := token.Claims{User: "scribe", ID: "t5", KeyID: "k1", Issued: now, Expires: now.Add(time.Hour), Bot: true}
	if got, err := k.Check(now, mint(t, bot)); err != nil || got != bot {
		t.Errorf("Check(Mint(%+v)) = %+v, %v", bot, got, err)
	}
}
