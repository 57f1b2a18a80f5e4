package model

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

func TestStoredFormatsKeepAllFields(t *testing.T) {
	for name, decoded := range map[string]any{"visible-1.json": new(VisibleHosts), "new-hosts-1.json": new(Pipeline)} {
		stored, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal(stored, decoded); err != nil {
			t.Fatalf("expected %s to open, got %v", name, err)
		}

		again, err := json.Marshal(decoded)
		if err != nil || string(again) != strings.TrimSpace(string(stored)) {
			t.Errorf("expected %s to keep all its fields, got %s, %v", name, again, err)
		}
	}
}
