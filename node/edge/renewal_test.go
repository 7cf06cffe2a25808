package edge

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
	"rotunda/control/api"
)

func TestTicketsOfConnectedClientsAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var v visits
		connected := func(u rotunda.UserID) bool { return u != "gone" }
		v.add("ada", api.EdgeVisit{Room: "r", Token: "old"}, admission{})
		if due := v.rooms["r"].due(connected); len(due) > 0 {
			t.Errorf("a new ticket is due: %+v", due)
		}
		time.Sleep(renewAfter)
		v.add("gone", api.EdgeVisit{Room: "r"}, admission{})
		v.replaceToken("ada", "old", "fresh")
		if due := v.rooms["r"].due(connected); len(due) != 1 || due[0].Token != "fresh" {
			t.Errorf("got %+v, want Ada's visit with her newest token", due)
		}
	})
}
