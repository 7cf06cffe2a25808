package cascade

import (
	"strings"
	"testing"
	"time"
)

func TestSkewWarning(t *testing.T) {
	for skew, want := range map[time.Duration]string{
		time.Second: "", -time.Second: "", -10 * time.Second: "10s behind", 1520 * time.Millisecond: "1.5s ahead of",
	} {
		if got := skewWarning(skew); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("skewWarning(%v) = %q, want %q in it", skew, got, want)
		}
	}
}
