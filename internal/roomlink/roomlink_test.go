package roomlink

import (
	"testing"

	"rotunda"
)

// Links as chats, mails and thumbs change them. The page has the same table: client/web/test/core.test.ts.
func TestRoomOfALink(t *testing.T) {
	const id = "k3v9q7m2x4ab"
	for _, path := range []string{
		id, id + "/", id + ".", id + ")", id + ",", id + "/,", "K3V9Q7M2X4AB", id + `"`, id + "'", id + "\u201d", id + "\u00bb.", "<" + id + ">", id + "*", id + "_",
		id + " and", id + "\u3002", id + "\u200b", "\u201c" + id, id + ")\u00a0.", "/" + id, id + "#key=a/b", id + "%23key%3DK",
	} {
		for _, start := range []string{"/r/", "/R/"} {
			if r, ok := RoomOf(start + path); r != id || !ok {
				t.Errorf("RoomOf(%q) = %q, %v, want %s", start+path, r, ok, id)
			}
		}
	}
	for path, want := range map[string]rotunda.RoomID{"/r/in-" + id: "in-" + id, "/r/k3_-9": "k3_-9", "/r/": "", "/r/.": ""} {
		if r, ok := RoomOf(path); r != want || !ok {
			t.Errorf("RoomOf(%q) = %q, %v, want %q", path, r, ok, want)
		}
	}
	for _, path := range []string{"", "/", "/r", "/rooms/" + id, "/v1/rooms/" + id, "/r/" + id + "/card.png", "/r/a/b"} {
		if r, ok := RoomOf(path); ok {
			t.Errorf("RoomOf(%q) = %q, want none", path, r)
		}
	}
}
