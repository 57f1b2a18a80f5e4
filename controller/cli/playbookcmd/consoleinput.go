package playbookcmd

import (
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"

	"volant/controller/cli"
)

// consoleInput reads the lines of a console: from a terminal with editing and a history, else
// from standard input.
type consoleInput struct {
	c    *console
	tty  *term.Terminal // nil: there is none
	file *os.File
}

func newConsoleInput(c *console) *consoleInput {
	in := &consoleInput{c: c, file: c.Stdin}
	if c.Stdin != nil && cli.IsTerminal(c.Stdin) && c.Color {
		in.tty = term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{c.Stdin, c.Direct()}, "")
		in.tty.AutoCompleteCallback = in.complete
	}
	return in
}

// line shows the prompt and reads a line.
func (in *consoleInput) line(ctx context.Context, prompt string) (string, error) {
	out := in.c.Direct() // after all that was said before
	if in.tty == nil {
		if _, err := io.WriteString(out, prompt); err != nil {
			return "", err
		}
		if in.file == nil {
			return "", io.EOF
		}
		return in.c.Passwords().Line(ctx)
	}
	before, err := term.MakeRaw(int(in.file.Fd()))
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(int(in.file.Fd()), before) }()
	if width, height, err := term.GetSize(int(in.file.Fd())); err == nil {
		_ = in.tty.SetSize(width, height)
	}
	in.tty.SetPrompt(prompt)
	return in.tty.ReadLine()
}

// complete completes a command, and the hosts and groups after cd.
func (in *consoleInput) complete(line string, pos int, key rune) (string, int, bool) {
	if key != '\t' {
		return "", 0, false
	}
	head, words := "", append(slices.Collect(maps.Keys(consoleSettings)), "help", "exit", "shell")
	if pattern, ok := strings.CutPrefix(line[:pos], "cd "); ok {
		head, words = line[:pos-len(pattern)], nil
		for _, g := range in.c.Inventory.Groups() {
			words = append(words, g.Name)
		}
		for _, h := range in.c.Inventory.Hosts() {
			words = append(words, h.Name)
		}
	}
	begun, common := line[len(head):pos], ""
	for _, w := range words {
		switch {
		case !strings.HasPrefix(w, begun):
		case common == "":
			common = w
		default:
			for !strings.HasPrefix(w, common) {
				common = common[:len(common)-1]
			}
		}
	}
	if len(common) <= len(begun) {
		return "", 0, false
	}
	return head + common + line[pos:], len(head) + len(common), true
}

// consoleHelp is what help says of each command.
var consoleHelp = map[string]string{
	"cd":            "cd PATTERN: work on these hosts; alone: on all.",
	"list":          "list: the hosts worked on. list groups: the groups there are.",
	"shell":         "shell COMMAND, or !COMMAND: run a command line, also one that is named as a module.",
	"forks":         "forks NUMBER: how many hosts are worked on at once.",
	"serial":        "serial NUMBER: as forks.",
	"verbosity":     "verbosity NUMBER: as that many -v.",
	"timeout":       "timeout SECONDS: how long a task may take; 0 for any time.",
	"remote_user":   "remote_user NAME: log in as this user.",
	"become":        "become yes|no: run tasks as another user.",
	"become_user":   "become_user NAME: which one.",
	"become_method": "become_method NAME: by sudo, su or another method.",
	"check":         "check yes|no: change nothing; say what would change.",
	"diff":          "diff yes|no: show differences of changed files.",
	"help":          "help COMMAND: what a command of the console does. help MODULE: the arguments of a module.",
	"exit":          "exit: leave, as Ctrl-D does.",
}

// help explains a command or a module.
func (c *console) help(ctx context.Context, name string) {
	switch {
	case name == "":
		for _, n := range slices.Sorted(maps.Keys(consoleHelp)) {
			c.Display.Print(consoleHelp[n], "")
		}
		c.Display.Print("MODULE ARGUMENTS: run a module. Anything else is a command line for the hosts' shell.", "")
	case consoleHelp[name] != "":
		c.Display.Print(consoleHelp[name], "")
	default:
		out := c.Direct()
		if _, err := c.RunChild(ctx, c.Dir, out, out, "ansible-doc", []string{"--snippet", "--", name}); err != nil {
			c.ShowError(err)
		}
	}
}
