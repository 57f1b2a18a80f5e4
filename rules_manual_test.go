package volant

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func pageText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The guides are the pages directly in docs. Words are counted as by wc -w.
func TestGuidesStayShort(t *testing.T) {
	const maxPages, maxWords = 28, 20_000
	guides, err := filepath.Glob("docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	words := 0
	for _, guide := range guides {
		words += len(strings.Fields(pageText(t, guide)))
	}
	if len(guides) == 0 || len(guides) > maxPages || words > maxWords {
		t.Errorf("expected 1 to %d guides with at most %d words, got %d with %d; move rules and limits to docs/reference", maxPages, maxWords, len(guides), words)
	}
}
