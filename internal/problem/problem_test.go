package problem

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestListOrdersByKind(t *testing.T) {
	var l List
	l.Register(Settings, func() []string { return []string{"behind", "restart"} })
	l.RegisterOne(Clock, func() string { return "" })
	l.RegisterOne(Audio, func() string { return "gaps" })
	if got, want := l.All(), []Problem{{Audio, "gaps"}, {Settings, "behind"}, {Settings, "restart"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestStalledNodeCallsNoOtherSource(t *testing.T) {
	var l List
	l.RegisterOne(Audio, func() string { t.Error("a source was called that may block"); return "" })
	l.RegisterOne(Stalled, func() string { return "mixer" })
	if got, want := l.All(), []Problem{{Stalled, "mixer"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestKindsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/runbooks/RotundaProblem.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range Kinds {
		if !strings.Contains(string(page), "\n## "+string(kind)+"\n") {
			t.Errorf("RotundaProblem.md has no section for %s", kind)
		}
	}
}
