package inventory

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/compat"
	"volant/controller/project/config"
	"volant/controller/project/lang/yaml"
)

func TestINIFileThatAnOldBehaviorIgnoresGivesAWarning(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"db": "db1\n", "web.ini": "web1\n", "cloud.ini": "[cloud]\n", "cloud.py": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for behavior, want := range map[string]int{"2.16": 1, "2.19": 0} {
		cfg, err := config.Load(config.Source{Getenv: func(string) (string, bool) { return "", false }, Dir: dir, Home: dir})
		if err != nil {
			t.Fatal(err)
		}
		cfg.SetBehavior(compat.Named(behavior))
		m := &messages{}
		if _, err := Load(t.Context(), []string{dir}, Options{Dir: dir, Config: cfg, Sink: m, Files: &yaml.Files{Sink: m}}); err != nil {
			t.Fatal(err)
		}

		text := strings.Join(m.text, "\n")
		if strings.Count(text, "Ignoring") != want || strings.Count(text, "web.ini") != want {
			t.Errorf("%s: want %d warnings about web.ini and no others, got %q", behavior, want, text)
		}
	}
}
