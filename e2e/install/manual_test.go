package install

import (
	"context"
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

// firstWeek are the pages that a new user reads, in this order.
var firstWeek = []string{
	"README.md", "docs/install.md", "docs/moving-from-ansible.md", "docs/upgrade.md", "docs/reference/events.md", "docs/troubleshooting.md", "docs/production.md",
}

// notRun are commands of these pages that TestManual does not run, by what they begin with,
// and why. A longer beginning counts before a shorter one.
var notRun = map[string]string{
	"apt install --allow-downgrades": "needs root: make check NAME=dist-test",
	"export PATH=$HOME/.local/bin":   "the program under test is on PATH",
	"go build ./cmd/volant":          "takes a minute: TestOneProgram",
	"gpg --dearmor":                  "needs a download: TestManualVerifiesSignedChecksums",
	"make demo":                      "builds, and starts hosts of its own",
	"make dist":                      "builds for two architectures",
	"make install":                   "builds: TestInstall has what comes after that",
	"make test":                      "this test is a part of it",
	"pip install":                    "TestWheel installs the package",
	"pip uninstall volant":           "TestWheel removes the package",
	"podman ":                        "needs the image: e2e/image",
	"rpm -U --oldpackage":            "needs root: make check NAME=dist-test",
	"sha256sum --check":              "needs a download: TestManualVerifiesSignedChecksums",
	"sudo ":                          "needs root: make check NAME=dist-test installs and removes packages",
	"sudo firewall-cmd":              "needs root and firewalld",
	"sudo cp /usr/share/doc":         "needs root and systemd: TestFailedTimer",
	"sudo systemctl":                 "needs root and systemd: TestPackages",
	"sudo vi ":                       "somebody has to type",
	"tar -tzf":                       "needs a download: TestArchiveIsRemovedAsTheManualSays",
	"tar -xzf site.tar.gz":           "TestOffline",
	"volant bench":                   "runs ansible-core for a minute: make bench",
	"volant galaxy":                  "downloads from Galaxy: TestRemedyInstallsWhatIsMissing",
	"volant playbook --resume":       "no run was interrupted: TestResumeInterrupted",
	"volant serve":                   "goes on until it is interrupted: TestServe",
	"volant setup":                   "downloads ansible-core: make demo",
	"volant setup --":                "TestOffline",
}

// command finds what looks like one in text: a line of a block marked sh, or a word of code
// that begins with a program.
var command = regexp.MustCompile("(?ms)^```sh\n(.*?)^```$|`((?:volant|make|sudo|pip|apt|dnf|rpm|tar|go) [^`\n]+)`")

// commandName matches text that names a command without its arguments.
var commandName = regexp.MustCompile(`^volant (\w+|agent doctor)$`)

// commands lists those of a page, a block being one.
func commands(t *testing.T, page string) (blocks [][]string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(harness.Root(t), page))
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range command.FindAllStringSubmatch(string(text), -1) {
		if commandName.MatchString(m[2]) {
			continue
		}
		if m[2] != "" {
			blocks = append(blocks, []string{m[2]})
			continue
		}
		blocks = append(blocks, strings.Split(strings.TrimSpace(m[1]), "\n"))
	}
	return blocks
}

// reason tells why a command is not run, and which entry says so.
func reason(line string) (why, entry string) {
	for begin, text := range notRun {
		if strings.HasPrefix(line, begin) && len(begin) > len(entry) {
			why, entry = text, begin
		}
	}
	return why, entry
}

// TestManual runs the commands of the first pages of the manual on three hosts, one after
// the other as a reader would, in a project of its own.
func TestManual(t *testing.T) {
	testneed.Programs(t, "ssh", "uptime", "jq")
	l := harness.NewLab(t, "process", "3")
	hosts, err := os.ReadFile(l.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`(?m)^h([123]) `).ReplaceAllStringFunc(string(hosts), func(h string) string {
		return map[string]string{"h1 ": "web1 ", "h2 ": "web2 ", "h3 ": "db1 "}[h]
	})
	l.File("site/inventory", named+"\n[web]\nweb1\nweb2\n")
	l.File("site/site.yml", "- hosts: all\n  tasks:\n    - copy: {content: \"{{ inventory_hostname }}\\n\", dest: '{{ ansible_env.HOME }}/managed'}\n")
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "VOLANT_") || strings.HasPrefix(v, "ANSIBLE_") || strings.HasPrefix(v, "XDG_") || strings.HasPrefix(v, "HOME=")
	})
	env = append(env, "HOME="+l.Home, "PATH="+l.Bin+":"+os.Getenv("PATH"), "VOLANT_ANSIBLE_CORE="+harness.Reference(t))

	used := map[string]bool{}
	for _, page := range firstWeek {
		for _, block := range commands(t, page) {
			script := []string{"set -euo pipefail"}
			for _, line := range block {
				why, entry := reason(line)
				if entry != "" {
					used[entry] = true
					t.Logf("%s: not run: %s (%s)", page, line, why)
					continue
				}
				if strings.HasPrefix(line, "volant agent doctor ") { // the hosts have no systemd
					line += " || [ $? = 3 ]"
				}
				if strings.HasPrefix(line, "volant compare ") { // the hosts share this machine's facts, which other tests change
					line, _, _ = strings.Cut(line, "#")
					line += "--allow-incomplete"
				}
				script = append(script, line)
			}
			if len(script) == 1 {
				continue
			}
			ctx, cancel := context.WithTimeout(t.Context(), harness.Patience*time.Minute)
			cmd := exec.CommandContext(ctx, "bash", "-c", strings.Join(script, "\n"))
			cmd.Env, cmd.Dir, cmd.WaitDelay = env, filepath.Join(l.Home, "site"), 5*time.Second
			begun := time.Now()
			out, err := cmd.CombinedOutput()
			cancel()
			if err != nil {
				t.Fatalf("%s: %v\n%s\n\n%s", page, err, strings.Join(script[1:], "\n"), out)
			}
			t.Logf("%s: %v\n%s", page, time.Since(begun).Round(time.Millisecond), strings.Join(script[1:], "\n"))
		}
	}
	for entry := range notRun {
		if !used[entry] {
			t.Errorf("no page has %q, which is named as not run", entry)
		}
	}
}
