package preview

import "testing"

func TestChineseTagsFindTheirScript(t *testing.T) {
	for want, tags := range map[string][]string{"打开房间": {"zh", "zh-CN", "zh-SG", "zh-Hans"}, "開啟房間": {"zh-TW", "zh-hk", "zh-MO", "zh-Hant"}} {
		for _, tag := range tags {
			if got := (Preview{Language: tag}).Invite(); got != want {
				t.Errorf("%s: got %q, want %q", tag, got, want)
			}
		}
	}
}
