package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	// A command continues on the next line after a backslash.
	promptLine = regexp.MustCompile(`(?m)^\$ ((?:.*\\\n)*.*)\n`)
	fileName   = regexp.MustCompile(`^# (\S+)\n`)
)

// step is a command of a console block, or a file: any other block that starts with "# NAME".
type step struct {
	command, file string
	start, end    int // of the command's output, or the file's content, in the page
}

func parseSteps(text string) (steps []step) {
	for _, block := range codeBlock.FindAllStringSubmatchIndex(text, -1) {
		kind, start, end := text[block[2]:block[3]], block[4], block[5]
		body := text[start:end]
		if kind != "console" {
			if name := fileName.FindStringSubmatch(body); name != nil {
				steps = append(steps, step{file: name[1], start: start, end: end})
			}
			continue
		}
		for i, prompt := range promptLine.FindAllStringSubmatchIndex(body, -1) {
			if i > 0 {
				steps[len(steps)-1].end = start + prompt[0]
			}
			steps = append(steps, step{command: body[prompt[2]:prompt[3]], start: start + prompt[1], end: end})
		}
	}
	return steps
}

// page is a guide whose steps run in order. The test fails if it ends before the last one.
type page struct {
	*shell
	name, text string
	steps      []step          // those that have not run
	differing  map[step]string // the real output, for -update
}

// open reads a page of docs.
func (s *shell) open(name string) *page {
	s.t.Helper()
	path := filepath.Join(harness.Root(s.t), "docs", name)
	text, err := os.ReadFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	p := &page{shell: s, name: name, text: string(text), differing: map[step]string{}}
	p.steps = parseSteps(p.text)
	s.t.Cleanup(func() {
		if i := slices.IndexFunc(p.steps, func(st step) bool { return st.command != "" }); i >= 0 && !s.t.Failed() && !s.t.Skipped() {
			s.t.Errorf("%s: expected the test to run %q", name, p.steps[i].command)
		}
		if len(p.differing) == 0 {
			return
		}
		updated := p.text
		for _, st := range slices.Backward(parseSteps(p.text)) {
			if out, ok := p.differing[st]; ok {
				updated = updated[:st.start] + out + updated[st.end:]
			}
		}
		if err := os.WriteFile(path, []byte(updated), 0o644); err != nil {
			s.t.Error(err)
		}
	})
	return p
}

// only leaves out the steps that are neither before the page's first section nor in the one with
// this heading.
func (p *page) only(heading string) *page {
	p.t.Helper()
	introEnd, start := strings.Index(p.text, "\n## "), strings.Index(p.text, "\n## "+heading+"\n")
	if start < 0 {
		p.t.Fatalf("%s: expected the section %q", p.name, heading)
	}
	section, _, _ := strings.Cut(p.text[start+1:], "\n## ")
	p.steps = slices.DeleteFunc(p.steps, func(st step) bool {
		inSection := st.start > start && st.start <= start+len(section)
		return st.start > introEnd && !inSection
	})
	return p
}

// until runs the steps before the next command that starts with prefix.
func (p *page) until(prefix string) {
	p.t.Helper()
	for len(p.steps) > 0 {
		if command := p.steps[0].command; command != "" && strings.HasPrefix(command, prefix) {
			return
		}
		p.next(0)
	}
	p.t.Fatalf("%s: expected another command that starts with %q", p.name, prefix)
}

// through is until, and then runs that command, which must exit with code. It returns the output.
func (p *page) through(prefix string, code int, dialog ...string) string {
	p.t.Helper()
	p.until(prefix)
	return p.next(code, dialog...)
}

// ranElsewhere is until, and then compares output that the test obtained itself, as from a server.
func (p *page) ranElsewhere(prefix string, output func(command string) string) {
	p.t.Helper()
	p.until(prefix)
	st := p.take()
	p.compare(st, output(st.command))
}

// rest runs the remaining steps.
func (p *page) rest() {
	p.t.Helper()
	for len(p.steps) > 0 {
		p.next(0)
	}
}

func (p *page) take() step {
	st := p.steps[0]
	p.steps = p.steps[1:]
	return st
}

func (p *page) next(want int, dialog ...string) string {
	p.t.Helper()
	st := p.take()
	if st.file != "" {
		p.write(st.file, p.text[st.start:st.end])
		return ""
	}
	out, code := p.run(st.command, dialog...)
	p.compare(st, out)
	if code != want {
		p.t.Errorf("%s: expected %q to exit with %d, got %d", p.name, st.command, want, code)
	}
	return out
}

func (p *page) compare(st step, out string) {
	p.t.Helper()
	shown := p.text[st.start:st.end]
	out = regexp.MustCompile(`(?m)[ \t]+$`).ReplaceAllString(p.translate(out, 1), "")
	if out = strings.Trim(out, "\n"); out != "" {
		out += "\n"
	}
	p.t.Logf("%s:\n$ %s\n%s", p.name, st.command, out)
	switch {
	case matches(normalize(shown, p.varying), normalize(out, p.varying)):
	case *update:
		p.differing[st] = out
	default:
		p.t.Errorf("%s: expected %q to print:\n%s", p.name, st.command, shown)
	}
}

// alwaysVarying matches run IDs, timestamps, durations, local ports and versions of builds.
var alwaysVarying = []*regexp.Regexp{
	regexp.MustCompile(`\d+\.\d+\.\d+-\d{14}-\w+(\+\w+|-dirty)?`),
	regexp.MustCompile(`\d{8}-\d{6}-\w{4}`),
	regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d(\.\d+)?)?Z?`),
	regexp.MustCompile(`\b(\d+m)?[\d.]+ ?[mµ]?s\b`),
	regexp.MustCompile(`127\.0\.0\.1:\d+`),
}

var (
	hostResult = regexp.MustCompile(`^\w+: \[`)
	// volant compare and volant lock print their progress only if they are slow.
	progress = regexp.MustCompile(`^(\d+ of )?\d+ results$|^Still working after `)
)

// normalize removes what varies, blank lines, column widths and the order in which hosts finish a task.
func normalize(text string, varying []*regexp.Regexp) (lines []string) {
	first := 0 // of the current group of host results
	for line := range strings.Lines(text) {
		for _, pattern := range varying {
			line = pattern.ReplaceAllString(line, "X")
		}
		line = strings.Join(strings.Fields(line), " ")
		if line == "" || progress.MatchString(line) {
			continue
		}
		lines = append(lines, line)
		if !hostResult.MatchString(line) {
			first = len(lines)
		}
		slices.Sort(lines[first:])
	}
	return lines
}

// matches reports whether the lines are equal. A shown line "..." stands for any number of lines.
func matches(shown, got []string) bool {
	switch {
	case len(shown) == 0:
		return len(got) == 0
	case shown[0] == "...":
		return matches(shown[1:], got) || len(got) > 0 && matches(shown, got[1:])
	default:
		return len(got) > 0 && shown[0] == got[0] && matches(shown[1:], got[1:])
	}
}

func TestOnlyVaryingOutputMayDiffer(t *testing.T) {
	for _, c := range []struct {
		shown, got string
		want       bool
	}{
		{"Run 20261227-111059-5ff1 took  2.4 s\n", "\nRun 20270101-000000-aaaa took 80ms\n", true},
		{"ok: [a]\nok: [b]\n", "ok: [b]\nok: [a]\n", true},
		{"...\nb\n...\nd\n", "a\nb\nd\n", true},
		{"a\nb\n", "b\na\n", false},
		{"...\nb\n", "a\nb\nc\n", false},
		{"changed=1\n", "changed=2\n", false},
		{"", "a\n", false},
		{"a\n", "", false},
	} {
		if got := matches(normalize(c.shown, alwaysVarying), normalize(c.got, alwaysVarying)); got != c.want {
			t.Errorf("shown %q, printed %q: expected a match to be %t", c.shown, c.got, c.want)
		}
	}
}
