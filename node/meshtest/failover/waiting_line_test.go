package failover_test

import (
	"testing"
	"testing/synctest"
	"time"

	"rotunda/client/rtc"
	"rotunda/node/config"
	"rotunda/node/meshtest"
)

func TestTheCommandLineListenerWaitsInLine(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := meshtest.StartWith(t, meshtest.Options{Configure: func(c *config.Config) { c.Limits.Listeners = 1 }}, "us-east", "eu-west")
		us, eu := m.Node("us-east"), m.Node("eu-west")
		ada := us.Guest("ada")
		id := ada.CreateRoom()
		ada.Speak(id, 440)
		us.Guest("bob").Play(id, "?pin", func(rtc.Received) {})
		leaves := eu.Guest("cyd").Play(id, "?pin", func(rtc.Received) {})

		var here, there float64
		left := make(chan error, 1)
		time.AfterFunc(30*time.Second, func() {
			here, there = us.Metric("rotunda_listeners_waiting"), eu.Metric("rotunda_listeners_waiting")
			left <- leaves.Close(t.Context())
		})
		began := time.Now()
		dee := us.Guest("dee").ListenWithFailover(id)
		meshtest.WantAtMost(t, "the wait for a place that is free after 30 s", time.Since(began), 35*time.Second)
		noError(t, <-left)
		if told := dee.Logged("position=1"); here != 0 || there != 1 || told != 1 {
			t.Errorf("%v listeners waited at the first node and %v at the other, and the position was logged %d times; want 0, 1 and 1", here, there, told)
		}
		time.Sleep(10 * time.Second)
		if dee.Stop(); eu.Metric("rotunda_listeners_waiting") != 0 {
			t.Error("a listener who has entered still counts as waiting")
		}
	})
}
