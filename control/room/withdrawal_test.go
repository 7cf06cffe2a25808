package room

import (
	"testing"
	"time"
)

// The time of a withdrawal is kept after the user consents again and after a snapshot. Withdrawal times strictly
// increase despite clock skew.
func TestWithdrawalsPersist(t *testing.T) {
	s, now := cast(t), time.Unix(1e9, 0)
	do := func(at time.Time, user string, cmds ...Command) {
		t.Helper()
		for _, cmd := range cmds {
			events, err := s.Decide(at, who(user), cmd)
			if err != nil {
				t.Fatal(err)
			}
			fold(s, events)
		}
	}
	do(now, "ada", Record{})
	do(now, "sue", GiveConsent{}, AddWithdrawalKey{linkKey}, WithdrawConsent{}, GiveConsent{})
	before := s.Clone()
	do(now.Add(-time.Minute), "sue", WithdrawConsent{})
	b, err := s.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if s, err = Decode(b); err != nil {
		t.Fatal(err)
	}
	first, second := before.Recording.Withdrawn[s.SSRC("sue")], s.Recording.Withdrawn[s.SSRC("sue")]
	if !first.Equal(now) || !second.After(first) {
		t.Errorf("withdrawals at %v and %v, want %v and later", first, second, now)
	}
	if !s.IsWithdrawalKey("sue", linkKey) || s.IsWithdrawalKey("sam", linkKey) || s.IsWithdrawalKey("sue", "") {
		t.Errorf("got withdrawal keys %v, want the key to be valid only for sue", s.Recording.WithdrawalKeys)
	}
	do(now, "ada", End{}, DeleteRecording{})
	if !s.Recording.DeletedAt.Equal(now) || s.IsWithdrawalKey("sue", linkKey) {
		t.Errorf("after deletion: got %+v, want DroppedAt set and no withdrawal keys", s.Recording)
	}
}
