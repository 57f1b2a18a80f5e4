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
	"cd":            "cd PATTERN: select hosts. Without a pattern, select all hosts.",
	"list":          "list: show the selected hosts. list groups: show all groups.",
	"shell":         "shell COMMAND, or !COMMAND: run a shell command, even if a module has the same name.",
	"forks":         "forks NUMBER: set the number of hosts to process in parallel.",
	"serial":        "serial NUMBER: same as forks.",
	"verbosity":     "verbosity NUMBER: set the verbosity level.",
	"timeout":       "timeout SECONDS: set the task timeout. 0 disables it.",
	"remote_user":   "remote_user NAME: log in as this user.",
	"become":        "become yes|no: run tasks as another user.",
	"become_user":   "become_user NAME: set the user to become.",
	"become_method": "become_method NAME: set the privilege escalation method, such as sudo or su.",
	"check":         "check yes|no: preview changes without making them.",
	"diff":          "diff yes|no: show the differences in changed files.",
	"help":          "help COMMAND: describe a console command. help MODULE: list a module's arguments.",
	"exit":          "exit: exit the console, like Ctrl-D.",
}

// help explains a command or a module.
func (c *console) help(ctx context.Context, name string) {
	switch {
	case name == "":
		for _, n := range slices.Sorted(maps.Keys(consoleHelp)) {
			c.Display.Print(consoleHelp[n], "")
		}
		c.Display.Print("MODULE ARGUMENTS: run a module. Any other input runs as a shell command on the hosts.", "")
	case consoleHelp[name] != "":
		c.Display.Print(consoleHelp[name], "")
	default:
		out := c.Direct()
		if _, err := c.RunChild(ctx, c.Dir, out, out, "ansible-doc", []string{"--snippet", "--", name}); err != nil {
			c.ShowError(err)
		}
	}
}
