package transcript

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
)

func TestSlowRoomDelaysNoOtherTranscript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, start := newCache(), time.Now()
		read := func(id rotunda.RoomID, takes time.Duration) {
			release, err := c.acquire(t.Context(), id)
			if err != nil {
				t.Error(err)
				return
			}
			time.Sleep(takes)
			release()
		}
		var readers sync.WaitGroup
		for range 2 * loadsMax {
			readers.Go(func() { read("slow", 10*time.Second) })
		}
		synctest.Wait()
		if read("other", 0); time.Since(start) != 0 {
			t.Errorf("another room waited %v", time.Since(start))
		}
		readers.Wait()
	})
}
