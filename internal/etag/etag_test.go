package etag

import (
	"strconv"
	"testing"
)

func TestTagsFromAProxy(t *testing.T) {
	for _, tag := range []string{`"17"`, `17`, ` W/"17" `, `"17-gzip"`, `W/"17-zstd"`, `"17-br"`, `17-deflate`} {
		if seq, ok := Seq(tag); !ok || seq != 17 {
			t.Errorf("Seq(%s) = %d, %t, want 17", tag, seq, ok)
		}
		if !Matches(`"3", `+tag, `"17"`) || !Matches(tag, `W/"17"`) || Matches(tag, `"1"`) {
			t.Errorf("%s must match the tag 17 and no other", tag)
		}
	}
	for _, tag := range []string{``, `"q17"`, `"17-18"`, `"-gzip"`, `"99999999999999999999"`} {
		if seq, ok := Seq(tag); ok || seq != 0 || Matches(tag, `"17"`) {
			t.Errorf("%s is accepted as a room's tag", tag)
		}
	}
	if got, want := WithoutCoding(`"a-gzip", W/"b-br", "c-gz"`), `"a", W/"b", "c-gz"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzSeq(f *testing.F) {
	f.Add(`W/"17-gzip"`)
	f.Fuzz(func(t *testing.T, tag string) {
		seq, _ := Seq(tag)
		if again, ok := Seq(`"` + strconv.FormatUint(seq, 10) + `-gzip"`); !ok || again != seq {
			t.Errorf("%q gives %d, and then %d", tag, seq, again)
		}
	})
}
