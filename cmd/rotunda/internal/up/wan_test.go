package up

import (
	"fmt"
	"testing"
	"time"

	"rotunda"
)

// Delays between regions match the simulator's table, and there is no delay within a region.
func TestWAN(t *testing.T) {
	for _, c := range []struct {
		a, b rotunda.Region
		want string
	}{{"us-east", "eu-west", "37.5ms true"}, {"eu-west", "us-east", "37.5ms true"}, {"ap-south", "ap-south", "0s true"}, {"eu-west", "mars", "0s false"}} {
		d, ok := OneWay(c.a, c.b)
		if got := fmt.Sprint(d, " ", ok); got != c.want {
			t.Errorf("oneWay(%s, %s) = %s, want %s", c.a, c.b, got, c.want)
		}
	}
	if got := wanFrom("eu-west", []rotunda.Region{"eu-west", "us-east", "mars"}); len(got) != 1 || got["us-east"] != 37500*time.Microsecond {
		t.Errorf("wanFrom = %v", got)
	}
}
