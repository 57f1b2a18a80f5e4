package jobs

import "testing"

func TestNumberPromptKeepsEveryDigit(t *testing.T) {
	p := &Prompt{Type: Number}
	for text, want := range map[string]any{"9007199254740993": int64(9007199254740993), "-9007199254740993": int64(-9007199254740993), "010": int64(10), "2.0": int64(2), "-0.5": -0.5} {
		if got, err := p.Value(text); err != nil || got != want {
			t.Errorf("%s: expected %v, got %v, %v", text, want, got, err)
		}
	}
}
