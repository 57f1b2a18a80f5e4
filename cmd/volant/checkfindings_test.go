package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"volant/controller/inspect/check"
	"volant/controller/inspect/check/findings"
)

func TestCheckWarnsAboutEachMistakeAndNothingElse(t *testing.T) {
	archive, err := txtar.ParseFile(filepath.Join("testdata", "check-findings.txtar"))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := txtar.Write(archive, dir); err != nil {
		t.Fatal(err)
	}
	if os.Getenv("VOLANT_ANSIBLE_CORE") == "" {
		t.Skip("the options of modules need VOLANT_ANSIBLE_CORE")
	}
	want := map[string]string{}
	for _, file := range archive.Files {
		for i, line := range strings.Split(string(file.Data), "\n") {
			if _, text, found := strings.Cut(line, " want: "); found {
				want[fmt.Sprintf("%s:%d", file.Name, i+1)] = text
			}
		}
	}
	t.Setenv("HOME", dir)

	out, code := called(t, "check", "--json", dir)
	var report check.Report
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	if code != 0 {
		t.Errorf("exit code %d, want 0 for warnings; problems: %v", code, report.Problems)
	}
	for _, warning := range report.Warnings {
		if warning.File == "" {
			continue
		}
		place := fmt.Sprintf("%s:%d", strings.TrimPrefix(warning.File, dir+"/"), warning.Line)
		got := warning.Text + "\n" + warning.Suggestion
		if text, wanted := want[place]; !wanted || !strings.Contains(got, text) {
			t.Errorf("%s: got %q, want %q", place, got, text)
		}
		delete(want, place)
	}
	for place, text := range want {
		t.Errorf("%s: no warning, want %q", place, text)
	}
	if want := (findings.Unchecked{Notifications: 3, Files: 23, Options: 6, Groups: 2}); report.Unchecked != want {
		t.Errorf("unchecked: got %+v, want %+v", report.Unchecked, want)
	}
}
