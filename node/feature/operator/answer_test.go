package operator

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/api/apitest"
	"rotunda/control/auth/token"
	"rotunda/control/eventlog"
)

func TestTwoOperatorsAnswerOneReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := new(eventlog.Memory)
		one, two := newNode(t, "us-east-1", log), newNode(t, "eu-west-1", log)
		operator := func(c *token.Claims) { c.Operator = true }
		bob, olga, omar := apitest.Bearer(t, "bob", nil), apitest.Bearer(t, "olga", operator), apitest.Bearer(t, "omar", operator)
		report := one.Want(201, "POST", one.Room(apitest.Bearer(t, "ada", nil))+"/reports", bob, `{"reason":"Spam"}`).Body["id"]
		ack := fmt.Sprintf("/v1/operator/reports/%v/ack", report)
		wantAnswer := func(want string) {
			t.Helper()
			if got := apitest.At(one.Want(200, "GET", "/v1/reports", bob, "").Body["reports"].([]any)[0], "answer"); got != want {
				t.Errorf("the reporter reads %q, want %q", got, want)
			}
		}
		first := one.Want(200, "POST", ack, olga, `{"answer":"Banned.","expect":"open"}`).Body
		time.Sleep(time.Second)
		again := one.Want(200, "POST", ack, olga, `{"answer":"Banned.","expect":"open"}`).Body
		if again["closedAt"] != first["closedAt"] || again["replaced"] != nil {
			t.Errorf("a repeated request changed the report: %v", again)
		}
		for _, late := range []string{omar, olga} { // operators can share a user
			got := two.Want(409, "POST", ack, late, `{"answer":"Harmless.","expect":"open"}`).Body["detail"]
			if want := "Another operator has answered this report in the meantime: “Banned.”"; got != want {
				t.Errorf("the refusal says %q, want %q", got, want)
			}
		}
		two.Want(422, "POST", ack, omar, `{"expect":"yesterday"}`)
		wantAnswer("Banned.")

		two.Want(200, "POST", ack, omar, fmt.Sprintf(`{"answer":"Harmless.","expect":%q}`, first["closedAt"]))
		one.Want(409, "POST", ack, olga, fmt.Sprintf(`{"answer":"Warned.","expect":%q}`, first["closedAt"]))
		wantAnswer("Harmless.")
		if last := one.Want(200, "POST", ack, olga, `{"answer":"Warned."}`); apitest.At(last.Body, "replaced", "answer") != "Harmless." ||
			apitest.At(last.Body, "replaced", "by") != "omar" {
			t.Errorf("the response does not name the replaced answer: %s", last.Raw)
		}
		wantAnswer("Warned.")
	})
}
