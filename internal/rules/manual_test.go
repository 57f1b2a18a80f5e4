package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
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
