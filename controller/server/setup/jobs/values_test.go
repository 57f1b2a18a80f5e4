package jobs

import (
	"encoding/json"
	"testing"
)

func TestNumberPromptKeepsEveryDigit(t *testing.T) {
	p := &Prompt{Type: Number}
	for text, want := range map[string]any{"9007199254740993": int64(9007199254740993), "-9007199254740993": int64(-9007199254740993), "010": int64(10), "2.0": int64(2), "-0.5": -0.5} {
		if got, err := p.Value(text); err != nil || got != want {
			t.Errorf("%s: expected %v, got %v, %v", text, want, got, err)
		}
	}
	for _, text := range []string{"9223372036854775809", "-12345678901234567890123"} {
		v, err := p.Value(text)
		if got, _ := json.Marshal(v); err != nil || string(got) != text {
			t.Errorf("expected %s, got %s, %v", text, got, err)
		}
	}
}
