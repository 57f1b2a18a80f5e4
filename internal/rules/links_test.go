package rules

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	mdLink    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	mdHeading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	mdCode    = regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	mdMarks   = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
	docName   = regexp.MustCompile(`\bdocs/[\w./-]+\.md\b`)
)

// anchors are the names that headings of a page have in links, as GitHub makes them.
func anchors(text string) map[string]bool {
	out := map[string]bool{}
	for _, h := range mdHeading.FindAllStringSubmatch(text, -1) {
		out[strings.ReplaceAll(mdMarks.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
	}
	return out
}

// TestLinks: what pages link to is there, headings too, and so are the pages that code and
// scripts name.
func TestLinks(t *testing.T) {
	listed, err := exec.Command("git", "ls-files", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Skipf("the files of the tree cannot be listed: %v", err)
	}
	for file := range strings.FieldsSeq(string(listed)) {
		b, err := os.ReadFile(file)
		if err != nil {
			continue // removed, or a link to a directory
		}
		text := string(b)
		for _, name := range docName.FindAllString(text, -1) {
			if _, err := os.Stat(name); err != nil && !strings.Contains(file, "testdata") {
				t.Errorf("%s names %s, which is not there", file, name)
			}
		}
		if !strings.HasSuffix(file, ".md") {
			continue
		}
		for _, l := range mdLink.FindAllStringSubmatch(mdCode.ReplaceAllString(text, ""), -1) {
			if strings.Contains(l[1], "://") {
				continue
			}
			path, anchor, _ := strings.Cut(l[1], "#")
			to := file
			if path != "" {
				to = filepath.Join(filepath.Dir(file), path)
			}
			st, err := os.Stat(to)
			switch {
			case err != nil:
				t.Errorf("%s links to %s, which is not there", file, l[1])
			case anchor == "" || st.IsDir():
			default:
				if page, err := os.ReadFile(to); err != nil || !anchors(string(page))[anchor] {
					t.Errorf("%s links to %s, which has no such heading", file, l[1])
				}
			}
		}
	}
}
