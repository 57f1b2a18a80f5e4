package modules

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/py/value"
)

// TestLocalFactsMatchPython has both setups read the same directory of local facts.
func TestLocalFactsMatchPython(t *testing.T) {
	d := newDiffer(t)
	d.python = systemPython(t)
	var cases []diffCase
	for _, c := range []struct {
		name, file, text string
		script, handBack bool
	}{
		{name: "JSON", file: "a-b.fact", text: `{"b": [1, 2.5, true, null], "a": {"x": "é"}}`},
		{name: "JSON text", file: "a.fact", text: `"x"`},
		{name: "INI", file: "a.fact.fact", text: "[DEFAULT]\nall = 1\n[Sec]\nKey = %(all)s two\nlong = a\n b\n\n[empty]\n"},
		{name: "INI, line ends of DOS", file: "a.fact", text: "[s]\r\nk=v\r\n"},
		{name: "INI, broken reference", file: "a.fact", text: "[s]\nk=%(no)s\n", handBack: true},
		{name: "neither", file: "a.fact", text: "hello\n"},
		{name: "twice the same key", file: "a.fact", text: "[s]\na=1\na=2\n"},
		{name: "empty", file: "a.fact"},
		{name: "hidden", file: ".a.fact", text: "1"},
		{name: "not UTF-8", file: "a.fact", text: "\"\xff\"", handBack: true},
		{name: "script", file: "a.fact", text: "#!/bin/sh\necho \"{\\\"args\\\": $#}\"\n", script: true},
		{name: "script of INI", file: "a.fact", text: "#!/bin/sh\necho '[s]'; echo 'k: v'\n", script: true},
		{name: "failing script", file: "a.fact", text: "#!/bin/sh\necho '{}'; echo no >&2; exit 3\n", script: true},
		{name: "silent script", file: "a.fact", text: "#!/bin/sh\n", script: true},
		{name: "script in a path with a space", file: "a b.fact", text: "#!/bin/sh\necho 1\n", script: true, handBack: true},
		{name: "no program", file: "a.fact", text: "{}", script: true, handBack: true},
	} {
		cases = append(cases, diffCase{
			name: c.name, handBack: c.handBack,
			args: value.DictOf("gather_subset", value.ListOf("!all", "!min", "local"), "fact_path", "@D/facts"),
			setup: func(t *testing.T, dir string) {
				mode := os.FileMode(0o644)
				if c.script {
					mode = 0o755
				}
				must(t, os.MkdirAll(filepath.Join(dir, "facts"), 0o755))
				must(t, os.WriteFile(filepath.Join(dir, "facts", c.file), []byte(c.text), mode))
			},
		})
	}
	d.test(t, "setup", cases)
}
