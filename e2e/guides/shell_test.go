package guides

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// shell is the terminal of a reader. Its directory and variables persist between commands.
type shell struct {
	t       *testing.T
	lab     *harness.Lab
	dir     string
	env     []string
	aliases [][2]string // what a page shows, and what it stands for
	varying []*regexp.Regexp
	// patience bounds a command, or the wait for what it has started.
	patience time.Duration
}

// newShell opens a terminal in ~/shop. Pages show the home directory, lab.Home, as /home/ana.
func newShell(t *testing.T, lab *harness.Lab) *shell {
	t.Helper()
	testneed.Programs(t, "bash", "ssh")
	s := &shell{t: t, lab: lab, dir: filepath.Join(lab.Home, "shop"), varying: slices.Clone(alwaysVarying), patience: harness.Patience * time.Minute}
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	s.env = []string{
		"HOME=" + lab.Home, "PATH=" + lab.Bin + ":" + os.Getenv("PATH"), "VOLANT_ANSIBLE_CORE=" + harness.Reference(t),
		"GOCOVERDIR=" + os.Getenv("GOCOVERDIR"), "ANSIBLE_NOCOLOR=1", "NO_COLOR=1", "LANG=C.UTF-8", "TZ=UTC",
	}
	s.alias("/home/ana", lab.Home)
	return s
}

// newShop is newShell with hosts of the kind "process" or "systemd". ~/shop/inventory lists them
// under the given names, in groups named without the digits: web1 is in web.
func newShop(t *testing.T, kind string, hosts ...string) *shell {
	t.Helper()
	s := newShell(t, harness.NewLab(t, kind, fmt.Sprint(len(hosts))))
	text, err := os.ReadFile(s.lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	inventory := string(text)
	for i, name := range hosts {
		inventory = regexp.MustCompile(fmt.Sprintf(`(?m)^h%d\b`, i+1)).ReplaceAllString(inventory, name)
		inventory += fmt.Sprintf("\n[%s]\n%s\n", strings.TrimRight(name, "0123456789"), name)
	}
	s.write("inventory", inventory)
	s.write("ansible.cfg", "[defaults]\ninterpreter_python = auto_silent\n")
	if kind == "process" {
		s.env = append(s.env, harness.RemoteTmp)
	}
	return s
}

// alias makes shown stand for actual in commands, files and output. Later aliases take precedence.
func (s *shell) alias(shown, actual string) {
	s.aliases = slices.Insert(s.aliases, 0, [2]string{shown, actual})
}

// vary excludes what matches a pattern from the comparison of output.
func (s *shell) vary(pattern string) {
	s.varying = append(s.varying, regexp.MustCompile(pattern))
}

// translate replaces the aliases in text: from side 0 (shown) to side 1 (actual), or the reverse.
func (s *shell) translate(text string, from int) string {
	var pairs []string
	for _, a := range s.aliases {
		pairs = append(pairs, a[from], a[1-from])
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// write creates a file. The name is relative to the current directory, or starts with ~/.
func (s *shell) write(name, text string) {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if rest, ok := strings.CutPrefix(name, "~/"); ok {
		path = filepath.Join(s.lab.Home, rest)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(s.translate(text, 0)), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// command returns a command with the shell's directory and variables, which the caller starts.
func (s *shell) command(ctx context.Context, line string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-a", "-o", "pipefail", "-c", s.translate(line, 0))
	cmd.Env, cmd.Dir, cmd.WaitDelay = s.env, s.dir, 5*time.Second
	return cmd
}

// run returns the output and exit code of a command. With a dialog, which alternates between
// questions and answers, the command has a terminal.
func (s *shell) run(line string, dialog ...string) (out string, code int) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), s.patience)
	defer cancel()
	if len(dialog) > 0 {
		return harness.Typed(s.t, s.command(ctx, "exec "+line), dialog...) // Volant asks only if it leads its process group
	}
	saved := filepath.Join(s.lab.Home, ".environment")
	cmd := s.command(ctx, "trap 'env -0 > "+saved+"' EXIT\n"+line)
	text, err := cmd.CombinedOutput()
	var failed *exec.ExitError
	if err != nil && !errors.As(err, &failed) || ctx.Err() != nil {
		s.t.Fatalf("expected %q to end, got %v:\n%s", line, err, text)
	}
	env, err := os.ReadFile(saved)
	if err != nil {
		s.t.Fatal(err)
	}
	s.env = strings.Split(strings.TrimSuffix(string(env), "\x00"), "\x00")
	for _, variable := range s.env {
		if dir, ok := strings.CutPrefix(variable, "PWD="); ok {
			s.dir = dir
		}
	}
	return string(text), cmd.ProcessState.ExitCode()
}

// must runs a command that the page does not show, and returns its output.
func (s *shell) must(line string) string {
	s.t.Helper()
	out, code := s.run(line)
	if code != 0 {
		s.t.Fatalf("expected %q to succeed, got exit code %d:\n%s", line, code, out)
	}
	return out
}
