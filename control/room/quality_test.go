package room

import "testing"

func TestCeilingBindsRoomsAndMusic(t *testing.T) {
	for _, c := range []struct {
		limits QualityLimits
		asked  Quality
		want   Quality
		music  int
	}{
		{QualityLimits{}, "", Standard, 0},
		{QualityLimits{Default: Economy}, Studio, Studio, 0},
		{QualityLimits{Max: Standard}, Studio, Standard, 48_000},
		{QualityLimits{Max: Economy}, "", Economy, 16_000},
	} {
		got, e := c.limits.Apply(c.asked), c.limits.Encoding(c.asked)
		if got != c.want || e.Music != c.music || e.Music > e.ForwardMax {
			t.Errorf("%+v, %q: got %s with %+v, want %s and music at %d", c.limits, c.asked, got, e, c.want, c.music)
		}
	}
}
