package rules

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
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

// The guides are the pages directly in docs, except the index. Words are counted as by wc -w.
func TestGuidesStayShort(t *testing.T) {
	const maxPages, maxWords = 28, 20_000
	guides, err := filepath.Glob("docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	guides = slices.DeleteFunc(guides, func(page string) bool { return page == "docs/index.md" })
	words := 0
	for _, guide := range guides {
		words += len(strings.Fields(pageText(t, guide)))
	}
	if len(guides) == 0 || len(guides) > maxPages || words > maxWords {
		t.Errorf("expected 1 to %d guides with at most %d words, got %d with %d; move rules and limits to docs/reference", maxPages, maxWords, len(guides), words)
	}
}

// userPages are the guides and the reference.
func userPages(t *testing.T) (pages []string) {
	t.Helper()
	for _, pattern := range []string{"docs/*.md", "docs/reference/*.md"} {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("expected pages that match %s: %v", pattern, err)
		}
		pages = append(pages, found...)
	}
	return pages
}

func TestUserManualStaysShort(t *testing.T) {
	const maxWords = 95_000
	words := 0
	for _, page := range userPages(t) {
		words += len(strings.Fields(pageText(t, page)))
	}
	if words > maxWords {
		t.Errorf("expected at most %d words in the guides and the reference, got %d; move internals to docs/develop", maxWords, words)
	}
}

func TestOnlyUpgradePagesNameOldReleases(t *testing.T) {
	dotted := regexp.MustCompile(`\d+(\.\d+)+`)
	releases := regexp.MustCompile(`(?m)^## \S+`).FindAllString(pageText(t, "CHANGELOG.md"), -1)
	for _, page := range append(userPages(t), "README.md") {
		if filepath.Base(page) == "upgrade.md" {
			continue
		}
		for _, number := range dotted.FindAllString(pageText(t, page), -1) {
			if slices.Contains(releases[1:], "## "+number) {
				t.Errorf("%s: expected %s only in the changelog and the upgrade pages", page, number)
			}
		}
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
