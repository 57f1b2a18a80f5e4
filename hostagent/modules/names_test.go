package modules

import "testing"

func TestWithoutNIS(t *testing.T) {
	for text, want := range map[string]bool{"www-data:x:33:\n\n": true, "root:x:0:\n+:::": false, " -games\n": false} {
		if withoutNIS([]byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}
