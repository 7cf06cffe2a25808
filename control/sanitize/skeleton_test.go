package sanitize

import "testing"

func TestSkeleton(t *testing.T) {
	for name, imitations := range map[string][]string{
		"Ada Miller": {
			"ada miller", "ADA MILLER", "\u0410d\u0430 Miller", "Ada MiIIer", "Ada Mi11er", "Ada rniller", "Àda Míller", "Ada  Miller.", "Ada_Miller ✓",
			"Ａｄａ Ｍｉｌｌｅｒ", "𝐀𝐝𝐚 𝐌𝐢𝐥𝐥𝐞𝐫", "Ⓐda Miller", "A\u200dda\u3164Miller\ufe0f", "Ada Miller™",
		},
		"Bob":  {"B0b", "\u0412\u043eb", "\u0392ob"},
		"Вера": {"Bepa", "вера"},
		"محمد": {"مُحَمَّد", "محـمد"},
		"🌊":    {"🌊"},
	} {
		for _, other := range imitations {
			if got, want := Skeleton(other), Skeleton(name); got != want || got == "" {
				t.Errorf("Skeleton(%q) = %q, want %q as for %q", other, got, want, name)
			}
		}
	}
	for _, pair := range [][2]string{{"Ada", "Adam"}, {"Ada", "Ida"}, {"Guest 1", "Guest 2"}, {"राम", "रमा"}, {"田中", "山田"}, {"🌊", "🔥"}} {
		if Skeleton(pair[0]) == Skeleton(pair[1]) {
			t.Errorf("%q and %q have the same skeleton", pair[0], pair[1])
		}
	}
}
