package rules

import (
	"io/fs"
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

func TestTableCellsStayShort(t *testing.T) {
	const maxWords = 40
	err := filepath.WalkDir("docs", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		for i, line := range strings.Split(pageText(t, path), "\n") {
			if !strings.HasPrefix(line, "|") {
				continue
			}
			for cell := range strings.SplitSeq(strings.ReplaceAll(line, `\|`, "/"), "|") {
				if words := len(strings.Fields(cell)); words > maxWords {
					t.Errorf("%s:%d: expected at most %d words in a table cell, got %d", path, i+1, maxWords, words)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
