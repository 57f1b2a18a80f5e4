package ui

import (
	"io/fs"
	"strings"
	"testing"
	"unicode/utf8"
)

// TestLinesAreReadable expects templates, stylesheets and scripts to have no long lines.
func TestLinesAreReadable(t *testing.T) {
	const limit = 160 // aim for 140
	names, err := fs.Glob(files, "*/*")
	if err != nil || len(names) == 0 {
		t.Fatalf("expected files, got %v", err)
	}
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for i, line := range strings.Split(string(text), "\n") {
			if n := utf8.RuneCountInString(line); n > limit {
				t.Errorf("%s:%d: expected at most %d characters, got %d", name, i+1, limit, n)
			}
		}
	}
}

func TestEveryPageTemplateParses(t *testing.T) {
	pages, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	if len(pages.templates) == 0 {
		t.Fatal("expected templates")
	}
	for name, load := range pages.templates {
		if _, err := load(); err != nil {
			t.Errorf("expected the template %s to parse, got %v", name, err)
		}
	}
}
