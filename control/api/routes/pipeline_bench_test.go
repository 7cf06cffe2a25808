package routes

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"rotunda/control/api"
	"rotunda/control/eventlog"
)

func BenchmarkPipeline(b *testing.B) {
	unlimited := api.Rate{PerSecond: 1e9, Burst: 1e9}
	n := newNode(b, "n1", new(eventlog.Memory), func(c *api.Config) {
		c.Limits = api.Limits{Reads: unlimited, Commands: unlimited, UserCommands: unlimited}
	})
	ada := bearer(b, "ada", nil)
	for _, visibility := range []string{"public", "private"} {
		room := n.want(201, "POST", "/v1/rooms", ada, `{"title":"Tides","visibility":"`+visibility+`"}`).header.Get("Location")
		for _, c := range []struct{ name, method, path string }{{"mute", "POST", "/participants/ada/mute"}, {"join", "HEAD", "/events"}} {
			b.Run(c.name+"/"+visibility, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					w, r := httptest.NewRecorder(), httptest.NewRequest(c.method, room+c.path, nil)
					r.Header.Set("Authorization", "Bearer "+ada)
					if n.handler.ServeHTTP(w, r); w.Code != http.StatusOK {
						b.Fatal(w.Code, w.Body)
					}
				}
			})
		}
	}
}
