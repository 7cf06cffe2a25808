package presence_test

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"rotunda"
	"rotunda/internal/fields"
	"rotunda/node/rooms/presence"
)

var golden = presence.Summary{
	Listeners: 300, Joined: 7, Waiting: 2, Questions: 3, Reactions: map[string]int{"👏": 12, "❤️": 1}, Counts: map[string]int{"n": 4},
	PoorUplinks: []rotunda.SSRC{70}, Reactors: []presence.Reactor{{User: "eve", Emoji: "❤️"}},
	Roster: []presence.Person{{User: "g_ada", Name: "Ada", Avatar: "/p/1"}, {User: "g_bob", Name: "Bob"}},
}

func checkEncoding(t *testing.T, got []byte, want string) {
	t.Helper()
	if want = strings.Join(strings.Fields(want), ""); hex.EncodeToString(got) != want {
		t.Errorf("encodes to\n %x, want\n %s", got, want)
	}
}

func checkDecoding(t *testing.T, b []byte, want presence.Summary) {
	t.Helper()
	got, err := presence.Decode(b)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v %s", err, d)
	}
}

// A change of these bytes is a change of the protocol.
func TestGolden(t *testing.T) {
	checkEncoding(t, golden.Encode(), `0801 10ac02 1807 2002 2803 320a 0a06e29da4efb88f 1001 3208 0a04f09f918f 100c 3a05 0a016e 1004 4046
		4a0d 0a03657665 1206e29da4efb88f 5212 0a05675f616461 1203416461 1a042f702f31 520c 0a05675f626f62 1203426f62`)
	checkDecoding(t, golden.Encode(), golden)
	checkDecoding(t, fields.AppendBytes(golden.Encode(), 99, "of a newer release"), golden)
}

func summaries(t *rapid.T, label string) presence.Summary {
	s := presence.Summary{Listeners: rapid.IntRange(0, 1000).Draw(t, label+" listeners"), Joined: rapid.IntRange(0, 9).Draw(t, label+" joined")}
	for range rapid.IntRange(0, 3).Draw(t, label+" kinds") {
		if s.Reactions == nil {
			s.Reactions = map[string]int{}
		}
		s.Reactions[rapid.SampledFrom([]string{"👏", "🎉", "x"}).Draw(t, label+" kind")] = rapid.IntRange(1, 99).Draw(t, label+" count")
	}
	for range rapid.IntRange(0, 4).Draw(t, label+" reactors") {
		u := rapid.SampledFrom([]rotunda.UserID{"a", "b", "c", "d", "e"}).Draw(t, label+" reactor")
		s.Reactors = append(s.Reactors, presence.Reactor{User: u, Emoji: rapid.SampledFrom([]string{"👏", "🎉"}).Draw(t, label+" emoji")})
	}
	for _, n := range rapid.SliceOfN(rapid.IntRange(1, 99), 0, 30).Draw(t, label+" poor uplinks") {
		s.PoorUplinks = append(s.PoorUplinks, rotunda.SSRC(n))
	}
	seen := map[rotunda.UserID]bool{}
	for range rapid.IntRange(0, 40).Draw(t, label+" people") {
		u := rotunda.UserID(fmt.Sprintf("u%d", rapid.IntRange(0, 200).Draw(t, label+" user")))
		if !seen[u] {
			seen[u] = true
			s.Roster = append(s.Roster, presence.Person{User: u, Name: strings.ToUpper(string(u))})
		}
	}
	s.Roster = presence.Sample(s.Roster)
	return s
}

// The shape of the tree makes no difference, and neither does the order.
func TestMergeInAnyShape(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a, b, c := summaries(t, "a"), summaries(t, "b"), summaries(t, "c")
		want := presence.Merge(a, b, c)
		for name, got := range map[string]presence.Summary{
			"c b a": presence.Merge(c, b, a), "(a b) c": presence.Merge(presence.Merge(a, b), c), "a (b c)": presence.Merge(a, presence.Merge(c, b)),
		} {
			if d := cmp.Diff(want, got); d != "" {
				t.Fatalf("%s is not a b c: %s", name, d)
			}
		}
		if want.Listeners != a.Listeners+b.Listeners+c.Listeners || len(want.Roster) > presence.RosterMax {
			t.Fatalf("merged %+v", want)
		}
	})
}

// A million listeners on ten thousand nodes make no larger sum than one; the sample is as random as the ids' hash.
func TestSumStaysSmall(t *testing.T) {
	var sum presence.Summary
	firsts := map[byte]int{}
	for n := range 10_000 {
		part := presence.Summary{Listeners: 100, Reactions: map[string]int{fmt.Sprint("kind ", n): 1}}
		for i := range 3 {
			part.Roster = append(part.Roster, presence.Person{User: rotunda.UserID(fmt.Sprintf("%c_%d_%d", 'a'+n%4, n, i)), Name: strings.Repeat("ж", 64), Avatar: strings.Repeat("/x", 60)})
		}
		sum = presence.Merge(sum, part)
	}
	if sum.Listeners != 1_000_000 || len(sum.Reactions) != presence.KindsMax || len(sum.Roster) != presence.RosterMax {
		t.Errorf("%d listeners, %d kinds, %d people", sum.Listeners, len(sum.Reactions), len(sum.Roster))
	}
	for _, p := range sum.Roster {
		firsts[p.User[0]]++
	}
	if len(firsts) < 3 {
		t.Errorf("the sample is %v by first letter, of four that are as frequent", firsts)
	}
	b := sum.Encode()
	if len(b) > presence.SizeMax {
		t.Errorf("%d octets", len(b))
	}
	if got, err := presence.Decode(b); err != nil || got.Listeners != sum.Listeners || len(got.Roster) == 0 {
		t.Errorf("decoded %+v, %v", got, err)
	}
	if got := presence.Merge(presence.Summary{Listeners: presence.CountMax}, presence.Summary{Listeners: -5}, presence.Summary{Listeners: 7}); got.Listeners != presence.CountMax {
		t.Errorf("%d listeners, want no more than can be counted", got.Listeners)
	}
}

func TestEncodeCuts(t *testing.T) {
	s := presence.Summary{
		Reactions: map[string]int{"": 1, strings.Repeat("x", 33): 1, "\xff": 1, "none": 0, "ok": 2},
		Roster: []presence.Person{
			{User: "bad id", Name: "x"}, {User: "long", Name: strings.Repeat("ж", 100), Avatar: strings.Repeat("a", 200)}, {User: "binary", Name: "\xff"},
		},
	}
	got, err := presence.Decode(s.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Reactions) != 1 || got.Reactions["ok"] != 2 {
		t.Errorf("reactions %v", got.Reactions)
	}
	i := slices.IndexFunc(got.Roster, func(p presence.Person) bool { return p.User == "long" })
	if len(got.Roster) != 2 || i < 0 || got.Roster[i].Name != strings.Repeat("ж", 64) || got.Roster[i].Avatar != "" {
		t.Errorf("roster %+v", got.Roster)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(presence.Summary{Listeners: 300, Reactions: map[string]int{"👏": 12}, Roster: []presence.Person{{User: "g_ada", Name: "Ada"}}}.Encode())
	f.Add(golden.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := presence.Decode(b)
		if err != nil {
			if !errors.Is(err, presence.ErrMalformed) {
				t.Fatalf("error %v is of no kind", err)
			}
			return
		}
		checkDecoding(t, s.Encode(), s)
	})
}
