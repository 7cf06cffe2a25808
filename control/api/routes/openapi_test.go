package routes

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rotunda/control/eventlog"
)

// openAPI returns the committed document. A test in package node checks that a node with all features serves it.
func openAPI(t *testing.T) map[string]any {
	t.Helper()
	doc, err := committedDocument()
	if err != nil {
		t.Fatal(err)
	}
	return doc
}

// The document has exactly these public routes. Removing one would break clients.
func TestOpenAPIListsEveryCall(t *testing.T) {
	doc := openAPI(t)
	want := map[string]string{
		"/v1/hosts/{user}": "get", "/v1/hosts/{user}/calendar.ics": "get",
		"/v1/guests/recovery": "get post", "/v1/guests/recovery/redeem": "post", "/v1/guests/sign-out": "post", "/v1/followers": "get",
		"/v1/guests/token": "delete post", "/v1/guests/transfers": "post", "/v1/guests/transfers/redeem": "post",
		"/v1/guests": "post", "/v1/rooms": "get post", "/v1/rooms/{room}": "delete get patch", "/v1/rooms/{room}/start": "post", "/v1/rooms/{room}/end": "post",
		"/v1/rooms/{room}/mute-all": "post", "/v1/rooms/{room}/requests": "delete post", "/v1/rooms/{room}/requests/{user}/approve": "post",
		"/v1/rooms/{room}/requests/{user}/deny": "post", "/v1/rooms/{room}/deny-all": "post", "/v1/rooms/{room}/participants": "get", "/v1/rooms/{room}/participants/{user}": "delete",
		"/v1/rooms/{room}/participants/{user}/role": "put", "/v1/rooms/{room}/participants/{user}/mute": "delete post",
		"/v1/rooms/{room}/playback": "get post", "/v1/rooms/{room}/playback/summary": "get", "/v1/operator/sessions/{code}": "get",
		"/v1/rooms/{room}/whep/{session}/playback": "post", "/v1/rooms/{room}/catch-up": "get", "/v1/rooms/{room}/recording/backfill": "post",
		"/v1/rooms/{room}/events": "get", "/v1/rooms/{room}/rewind.opus": "get", "/v1/door": "get", "/v1/edges": "get", "/v1/edges/regions": "get", "/v1/regions": "get", "/v1/room-tokens": "post", "/v1/rooms/{room}/host-token": "post",
		"/v1/rooms/{room}/recording": "delete get patch post", "/v1/rooms/{room}/recording/agreement": "delete get post put", "/v1/rooms/{room}/recording.opus": "delete get", "/v1/rooms/{room}/recording.m4a": "get", "/v1/rooms/{room}/recording.vtt": "get",
		"/v1/rooms/{room}/recording/transcript": "get", "/v1/rooms/{room}/recording/transcript.vtt": "get", "/v1/rooms/{room}/recording/transcript.txt": "get", "/v1/rooms/{room}/recording/transcript/{id}": "delete patch",
		"/v1/rooms/{room}/recording/download-token": "post", "/v1/rooms/{room}/recording/files/{name}": "get",
		"/v1/rooms/{room}/recording/tracks": "get", "/v1/rooms/{room}/recording/tracks/{user}": "get",
		"/v1/rooms/{room}/recording/keep": "get put", "/v1/rooms/{room}/recording/plays": "get post",
		"/v1/rooms/{room}/whip": "post", "/v1/rooms/{room}/whip/{session}": "delete patch", "/v1/rooms/{room}/listen.opus": "get",
		"/v1/rooms/{room}/listen.m3u8": "get", "/v1/rooms/{room}/hls-reports": "post",
		"/v1/rooms/{room}/audio": "get", "/v1/rooms/{room}/whep": "post", "/v1/rooms/{room}/whep/{session}/start": "post", "/v1/rooms/{room}/whep/{session}": "delete patch",
		"/v1/rooms/{room}/backstage": "delete put", "/v1/rooms/{room}/handoff": "post", "/v1/rooms/{room}/handoff-requests": "post",
		"/v1/rooms/{room}/handoff-requests/{user}": "get", "/v1/rooms/{room}/handoff-requests/{user}/accept": "post", "/v1/rooms/{room}/handoff-requests/{user}/decline": "post",
		"/v1/hosts/{user}/announcements": "get", "/v1/hosts/{user}/announcements/{service}": "delete put", "/v1/hosts/{user}/announcements/{service}/test": "post",
		"/v1/following": "get", "/v1/following/hosts/{user}": "delete put", "/v1/following/reminders/{id}": "delete", "/v1/rooms/{room}/reminder": "put",
		"/v1/push/key": "get", "/v1/push/subscription": "put", "/v1/push/unsubscribe": "post",
		"/v1/hosts/{user}/statistics": "get", "/v1/hosts/{user}/statistics.csv": "get",
		"/v1/rooms/{room}/attendance": "get", "/v1/rooms/{room}/attendance.csv": "get",
		"/v1/rooms/{room}/languages/{lang}": "delete put", "/v1/rooms/{room}/interpreters/{user}": "delete put",
		"/v1/rooms/{room}/captions": "get post", "/v1/rooms/{room}/captions/settings": "get patch", "/v1/rooms/{room}/captions/url": "delete post",
		"/v1/rooms/{room}/captions/device": "post put",
		"/v1/rooms/{room}/closedcaption":   "post", "/v1/rooms/{room}/closedcaption/seq": "get",
		"/v1/rooms/{room}/questions": "get post", "/v1/rooms/{room}/questions.csv": "get", "/v1/rooms/{room}/questions/{question}": "delete",
		"/v1/rooms/{room}/questions/{question}/vote": "delete put", "/v1/rooms/{room}/questions/{question}/reports": "post",
		"/v1/rooms/{room}/questions/{question}/approve": "post", "/v1/rooms/{room}/questions/{question}/show": "post",
		"/v1/rooms/{room}/questions/{question}/answer": "post", "/v1/rooms/{room}/current-question": "delete", "/v1/rooms/{room}/current-poll": "delete",
		"/v1/rooms/{room}/polls": "get post", "/v1/rooms/{room}/polls.csv": "get", "/v1/rooms/{room}/polls/{poll}": "delete get",
		"/v1/rooms/{room}/polls/{poll}/vote": "put", "/v1/rooms/{room}/polls/{poll}/close": "post", "/v1/rooms/{room}/questions/{question}/invite": "post",
		"/v1/ping": "get", "/v1/openapi.json": "get",
		"/v1/rooms/{room}/repeat": "delete patch put", "/v1/rooms/{room}/next": "get",
		"/v1/rooms/{room}/admission": "patch", "/v1/rooms/{room}/refresh": "post", "/v1/rooms/{room}/lock": "delete put", "/v1/rooms/{room}/invitations": "post",
		"/v1/rooms/{room}/invitations/{user}/accept": "post", "/v1/rooms/{room}/invitations/{user}/decline": "post",
		"/v1/rooms/{room}/participants/{user}/warn": "post", "/v1/rooms/{room}/bans/{user}": "delete", "/v1/rooms/{room}/reactions": "post",
		"/v1/rooms/{room}/participants/{user}/silence": "delete put", "/v1/rooms/{room}/participants/{user}/exemption": "delete put",
		"/v1/rooms/{room}/raid": "delete put", "/v1/rooms/{room}/bans": "get",
		"/v1/rooms/{room}/speaker-link": "delete post put",
		"/v1/rooms/{room}/pins":         "post", "/v1/rooms/{room}/pins/{pin}": "delete", "/v1/rooms/{room}/pins/{pin}/approve": "post",
		"/v1/rooms/{room}/pins/{pin}/place": "put", "/v1/rooms/{room}/rotation": "delete post", "/v1/rooms/{room}/rotation/next": "post",
		"/v1/rooms/{room}/rotation/extend": "post", "/v1/rooms/{room}/reports": "post", "/v1/rooms/{room}/log": "get",
		"/v1/operator/reports/{report}/evidence": "get", "/v1/operator/reports/{report}/evidence/{id}": "get", "/v1/operator/rooms/{room}/takedown": "post",
		"/v1/operator/rooms/{room}/stats": "get", "/v1/operator/users/{user}": "delete",
		"/v1/hosts/{user}/export": "get", "/v1/operator/users/{user}/data": "get", "/v1/operator/rooms/{room}/voices/{user}": "get",
		"/v1/hosts/{user}/reports": "post", "/v1/rooms/{room}/replay/reports": "post",
		"/v1/reports": "get", "/v1/people": "get", "/v1/profile": "delete get patch", "/v1/profile/avatar": "delete put",
		"/v1/shows": "get post", "/v1/shows/{show}": "delete get patch", "/v1/shows/{show}/avatar": "delete put", "/v1/shows/{show}/move": "post",
		"/v1/shows/{show}/invitation": "delete post", "/v1/shows/{show}/team": "post", "/v1/shows/{show}/team/{user}": "delete put",
		"/v1/profile/redirect": "delete", "/v1/operator/shows": "get", "/v1/operator/shows/{show}/owners/{user}": "put",
		"/v1/profile/sign-out": "post", "/v1/avatars/{hash}": "get",
		"/v1/sign-in": "get", "/v1/sign-in/callback": "get", "/v1/sign-in/token": "post",
		"/v1/operator/webhooks": "get post", "/v1/operator/webhooks/{id}": "delete", "/v1/operator/webhooks/{id}/secret": "post",
		"/v1/operator/webhooks/{id}/test": "post", "/v1/operator/webhooks/{id}/replay": "post",
		"/v1/operator/budgets": "get", "/v1/operator/budgets/{budget}": "delete",
		"/v1/events": "get", "/v1/operator/reports": "get", "/v1/operator/reports/{report}/ack": "post", "/v1/operator/bans": "get",
		"/v1/operator/bans/{user}": "delete put", "/v1/operator/revocations": "post", "/v1/operator/profiles/{user}": "delete",
		"/v1/operator/mesh": "get", "/v1/operator/nodes/{node}": "delete", "/v1/operator/nodes/{node}/revoke": "post", "/v1/operator/nodes/{node}/drain": "delete post", "/v1/operator/audit": "get",
		"/v1/operator/rooms": "get", "/v1/operator/rooms/{room}/trace": "get", "/v1/operator/rooms/{room}/end": "post", "/v1/operator/recordings": "get", "/v1/operator/log/space": "get",
		"/v1/operator/rooms/{room}/listen": "post", "/v1/operator/rooms/{room}/listen.opus": "get", "/v1/operator/users": "get",
	}
	got := map[string]string{}
	for path, item := range doc["paths"].(map[string]any) {
		got[path] = strings.Join(slices.Sorted(maps.Keys(item.(map[string]any))), " ")
	}
	if !maps.Equal(got, want) {
		t.Errorf("paths %v\nwant %v", got, want)
	}
}

// What OpenAPI 3.1 asks of a document, as far as ours uses it.
func TestOpenAPIIsValid(t *testing.T) {
	doc := openAPI(t)
	if v, _ := doc["openapi"].(string); !strings.HasPrefix(v, "3.1.") {
		t.Errorf("openapi: %v", doc["openapi"])
	}
	if at(doc, "info", "title") == nil || at(doc, "info", "version") == nil {
		t.Errorf("info: %v", doc["info"])
	}
	tags := map[string]bool{}
	for _, tag := range doc["tags"].([]any) {
		tags[at(tag, "name").(string)] = true
	}
	ids := map[string]bool{}
	parameter := regexp.MustCompile(`\{([a-z]+)\}`)
	for path, item := range doc["paths"].(map[string]any) {
		for method, v := range item.(map[string]any) {
			where := method + " " + path
			op := v.(map[string]any)
			id, _ := op["operationId"].(string)
			if id == "" || ids[id] || at(op, "summary") == nil || at(op, "summary") == "" {
				t.Errorf("%s: operationId %q, summary %v", where, id, op["summary"])
			}
			ids[id] = true
			for _, tag := range op["tags"].([]any) {
				if !tags[tag.(string)] {
					t.Errorf("%s: tag %v is not declared", where, tag)
				}
			}
			declared := map[string]bool{}
			parameters, _ := op["parameters"].([]any)
			for _, p := range parameters {
				name := at(p, "name").(string)
				if in := at(p, "in"); in == "path" {
					declared[name] = at(p, "required") == true
				}
				if at(p, "schema") == nil || at(p, "description") == nil {
					t.Errorf("%s: parameter %s: %v", where, name, p)
				}
			}
			for _, m := range parameter.FindAllStringSubmatch(path, -1) {
				if !declared[m[1]] {
					t.Errorf("%s: {%s} is not declared, or not required", where, m[1])
				}
			}
			checkResponses(t, where, method, op)
		}
	}
	checkReferences(t, doc, doc)
}

func checkResponses(t *testing.T, where, method string, op map[string]any) {
	t.Helper()
	status := regexp.MustCompile(`^[1-5][0-9][0-9]$`)
	good := 0
	for code, r := range op["responses"].(map[string]any) {
		if !status.MatchString(code) || at(r, "description") == nil || at(r, "description") == "" {
			t.Errorf("%s: response %s: %v", where, code, r)
		}
		if code[0] == '2' && code != "206" && !(code == "204" && strings.HasSuffix(where, "{session}")) || code == "303" || code == "101" { // a trickled candidate has no answer
			good++
		}
		if code[0] >= '4' && at(r, "content", "application/problem+json", "schema", "$ref") != "#/components/schemas/Problem" {
			t.Errorf("%s: response %s is no problem: %v", where, code, r)
		}
	}
	if good != 1 || at(op, "responses", "429") == nil {
		t.Errorf("%s: %d good answers, 429: %v", where, good, at(op, "responses", "429"))
	}
	changes := method != "get" && !strings.Contains(where, "/v1/guests") && !strings.Contains(where, "/v1/sign-in") && !strings.Contains(where, "/whep")
	changes = changes && !strings.HasSuffix(where, "/closedcaption")   // its credential is the key in the URL
	changes = changes && !strings.HasSuffix(where, "/recording/plays") // replays have anonymous listeners
	changes = changes && !strings.HasSuffix(where, "/hls-reports")     // and so do CDNs

	changes = changes && !strings.HasSuffix(where, "/replay/reports") && !strings.HasSuffix(where, "/hosts/{user}/reports") // anyone can report public content
	security, secured := op["security"].([]any)
	needed := len(security) == 1 // else without a token too
	if !secured || changes && !needed || (len(security) > 0) != (at(op, "responses", "401") != nil) {
		t.Errorf("%s: security %v, 401 %v", where, op["security"], at(op, "responses", "401"))
	}
}

// checkReferences follows every $ref, and asks a description of every member of every schema.
func checkReferences(t *testing.T, doc, v any) {
	t.Helper()
	switch v := v.(type) {
	case map[string]any:
		if ref, ok := v["$ref"].(string); ok {
			if at(doc, strings.Split(strings.TrimPrefix(ref, "#/"), "/")...) == nil {
				t.Errorf("%s leads nowhere", ref)
			}
		}
		if properties, ok := v["properties"].(map[string]any); ok {
			for name, p := range properties {
				if at(p, "description") == nil && at(p, "$ref") == nil {
					t.Errorf("member %s is not described: %v", name, p)
				}
			}
		}
		for name, inner := range v {
			if name == "$schema" {
				t.Error("a $schema member")
			}
			checkReferences(t, doc, inner)
		}
	case []any:
		for _, inner := range v {
			checkReferences(t, doc, inner)
		}
	}
}

// Whatever is sent to us is closed, all the way down; whatever we send is open, so that it may grow.
func TestOpenAPIBodiesAreClosed(t *testing.T) {
	doc := openAPI(t)
	closed := map[string]bool{}
	var walk func(v any)
	walk = func(v any) {
		switch v := v.(type) {
		case map[string]any:
			if ref, ok := v["$ref"].(string); ok {
				name := strings.TrimPrefix(ref, "#/components/schemas/")
				if !closed[name] {
					closed[name] = true
					walk(at(doc, "components", "schemas", name))
				}
			}
			for _, inner := range v {
				walk(inner)
			}
		case []any:
			for _, inner := range v {
				walk(inner)
			}
		}
	}
	for _, item := range doc["paths"].(map[string]any) {
		for _, op := range item.(map[string]any) {
			walk(at(op, "requestBody"))
		}
	}
	for name, s := range at(doc, "components", "schemas").(map[string]any) {
		if is := at(s, "additionalProperties") == false; is != closed[name] {
			t.Errorf("schema %s: closed %v, want %v", name, is, closed[name])
		}
	}
	if !closed["CreateBody"] || !closed["PolicyBody"] {
		t.Errorf("bodies found: %v", closed)
	}
}

// The examples are what the schemas allow: a body made of them is taken.
func TestOpenAPIExamplesWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC))) // the present of the examples
		n := newNode(t, "us-east-1", new(eventlog.Memory), nil)
		ada := bearer(t, "ada", nil)
		doc := n.want(200, "GET", "/v1/openapi.json", "", "").body
		example := func(schema string) string {
			body := map[string]any{}
			for name, p := range at(doc, "components", "schemas", schema, "properties").(map[string]any) {
				if examples, ok := at(p, "examples").([]any); ok {
					body[name] = examples[0]
				}
			}
			b, err := json.Marshal(body)
			if err != nil {
				t.Fatal(err)
			}
			return string(b)
		}
		room := n.want(201, "POST", "/v1/rooms", ada, example("CreateBody")).header.Get("Location")
		n.want(200, "PATCH", room, ada, example("EditBody"))
		n.want(201, "POST", "/v1/guests", "", example("GuestBody"))
		n.want(200, "POST", room+"/requests", bearer(t, "bob", nil), example("RequestBody"))
		n.want(200, "POST", room+"/end", ada, example("ReasonBody"))
	})
}
