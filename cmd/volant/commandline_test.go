package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"volant/controller/cli"
	"volant/controller/project/lang/template/difftest"
)

// refused is a command line that ansible-core refuses, and what it says.
type refused struct {
	Command string
	Args    []string
	Error   string
}

// secretOption matches an option whose value Volant hides, although ansible-core quotes it.
var secretOption = regexp.MustCompile(`^(--[a-z-]+-pass?)=(.+)$`)

// want is the recorded error with such values hidden.
func (c *refused) want() string {
	text := c.Error
	for _, arg := range c.Args {
		if m := secretOption.FindStringSubmatch(arg); m != nil {
			text = strings.NewReplacer(arg, m[1]+"=********", "explicit argument '"+m[2]+"'", "explicit argument ********").Replace(text)
		}
	}
	return text
}

// says is what a command shows on standard error under ansible-core's name.
func says(t *testing.T, command string, columns int, args ...string) (string, int) {
	t.Helper()
	name := ""
	for alias, sub := range cli.Aliases {
		if sub == command {
			name = alias
		}
	}
	var errs bytes.Buffer
	dir := t.TempDir()
	p := &cli.Process{
		App: newApp(), Name: name, Command: command, Stdout: &bytes.Buffer{}, Stderr: &errs, Dir: dir, Home: dir,
		Getenv: func(n string) (string, bool) {
			switch n {
			case "COLUMNS":
				return strconv.Itoa(columns), true
			case "ANSIBLE_DEPRECATION_WARNINGS":
				return "0", true
			}
			return "", false
		},
	}
	code := p.Finish(context.Background(), commands[command].Run(context.Background(), p, args))
	return errs.String(), code
}

// The words of a refusal, recorded from ansible-core.
func TestRefusedCommandLines(t *testing.T) {
	f, err := os.Open("testdata/refused.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	n := 0
	for lines := bufio.NewScanner(f); lines.Scan(); n++ {
		var c refused
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		want := c.want()
		got, code := says(t, c.Command, 80, c.Args...)
		if !strings.HasPrefix(got, "usage: ") || !strings.HasSuffix(got, "\n"+want+"\n") || code != 2 {
			t.Errorf("%s %q: %d %s\nwant %s", c.Command, c.Args, code, got, want)
		}
	}
	if n < 200 {
		t.Errorf("%d command lines", n)
	}
}

// The usage, folded for terminals of several widths, recorded from
// ansible-core. File names are the command and the width.
func TestUsages(t *testing.T) {
	a, err := txtar.ParseFile("testdata/usages.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range a.Files {
		words := strings.Fields(f.Name)
		columns, err := strconv.Atoi(words[len(words)-1])
		if err != nil {
			t.Fatal(err)
		}
		got, _ := says(t, cli.Aliases[words[0]], columns, append(words[1:len(words)-1], "--verbose=1")...)
		i := strings.LastIndex(strings.TrimSuffix(got, "\n"), "\n") + 1
		if got[:i] != string(f.Data) {
			t.Errorf("%s:\n%s\nwant\n%s", f.Name, got, f.Data)
		}
	}
}

// Generated command lines with the whole refusal. They are recorded, because argparse words and
// folds it differently from one patch release of Python to the next. With Python 3.11.7:
//
//	python testdata/commandlines.py 400 11 | gzip -9n >testdata/commandlines.jsonl.gz
func TestCommandLinesBesideTheReference(t *testing.T) {
	packed, err := os.ReadFile("testdata/commandlines.jsonl.gz")
	if err != nil {
		t.Fatal(err)
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	out, err := io.ReadAll(unpacked)
	if n := bytes.Count(out, []byte("\n")); err != nil || n != 400 {
		t.Fatalf("expected 400 command lines, got %d: %v", n, err)
	}
	for lines := bufio.NewScanner(bytes.NewReader(out)); lines.Scan(); {
		var c refused
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			t.Fatal(err)
		}
		want := c.want()
		if got, code := says(t, c.Command, 80, c.Args...); got != want || code != 2 {
			t.Errorf("%s %q: %d\n%s\nwant\n%s", c.Command, c.Args, code, got, want)
		}
	}
}

// referencePython is the Python of the ansible-core that VOLANT_ANSIBLE_CORE or
// PATH names, where that is ansible-core's release.
func referencePython(t *testing.T) string {
	t.Helper()
	python, err := difftest.Python()
	if errors.Is(err, difftest.ErrNoReference) {
		t.Skip("no ansible-core: set VOLANT_ANSIBLE_CORE")
	}
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), python, "-c", "import ansible.release as r; print(r.__version__)").Output()
	if err != nil {
		t.Fatalf("reading the version of ansible-core: %v", err)
	}
	if !strings.HasPrefix(string(out), "2.19.") {
		t.Skipf("needs ansible-core 2.19, found %s", bytes.TrimSpace(out))
	}
	return python
}
