package main

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"volant/controller/project/config"
)

func TestSettingsDocument(t *testing.T) {
	var b bytes.Buffer
	settingsText(&b)
	holds(t, "../../docs/reference/settings.md", "settings", b.String())
	b.Reset()
	coreSettingsText(&b)
	holds(t, "../../docs/develop/core-settings.md", "settings", b.String())
}

// TestSettingExamples: every setting that is acted on has a meaning and an example in
// docs/reference/settings.md, and the example is a value of its own.
func TestSettingExamples(t *testing.T) {
	known := map[string]bool{}
	for _, s := range config.Settings() {
		words, ok := wordsOf[s.Name]
		acted, _, _ := config.Standing(s.Name)
		known[s.Name] = acted || s.Own()
		switch {
		case !known[s.Name]:
			continue
		case !ok || (words.example == "") != (len(s.Ini) == 0) || words.meaning == "" && s.Text == "":
			t.Errorf("%s needs an example and a meaning in settingwords.go", s.Name)
			continue
		case len(s.Ini) == 0:
			continue
		}
		dir := t.TempDir()
		file := filepath.Join(dir, "ansible.cfg")
		text := "[" + s.Ini[0].Section + "]\n" + s.Ini[0].Key + " = " + words.example + "\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		none := func(string) (string, bool) { return "", false }
		set, err := config.Load(config.Source{Getenv: none, Dir: dir, Home: dir, File: file})
		if err != nil {
			t.Errorf("%s: %v", strings.TrimSpace(text), err)
			continue
		}
		unset, err := config.Load(config.Source{Getenv: none, Dir: t.TempDir(), Home: dir})
		if err != nil {
			t.Fatal(err)
		}
		if !set.IsSet(s.Name) || reflect.DeepEqual(set.Get(s.Name), unset.Get(s.Name)) {
			t.Errorf("%s leaves %s as it is: %v", strings.TrimSpace(text), s.Name, set.Get(s.Name))
		}
	}
	for name := range wordsOf {
		if !known[name] {
			t.Errorf("settingwords.go has %s, which is no setting that is acted on", name)
		}
	}
}
