package compare

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/testkit/testneed"
)

// listKeywords prints the table and the name of each keyword of ansible-core.
const listKeywords = `
from ansible.playbook.block import Block
from ansible.playbook.handler import Handler
from ansible.playbook.loop_control import LoopControl
from ansible.playbook.play import Play
from ansible.playbook.role.include import RoleInclude
from ansible.playbook.role_include import IncludeRole
from ansible.playbook.task import Task

task = {name for cls in (Task, Handler, IncludeRole, Block, RoleInclude) for name in cls.fattributes} - {"block", "rescue", "always", "role"}
for table, names in ("task", task), ("loop", LoopControl.fattributes), ("play", set(Play.fattributes) - task):
    for name in names:
        print(table, "async" if name == "async_val" else name)
`

func wantAllKeywords(t *testing.T, core string) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), filepath.Join(core, "bin", "python"), "-c", listKeywords).Output()
	if err != nil || !strings.Contains(string(out), "task until\n") {
		t.Fatalf("expected the keywords of %s, got %q: %v", core, out, err)
	}
	for line := range strings.Lines(string(out)) {
		table, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if k := keywordTables[table][name]; (k.normalize == nil) == (k.through == "") {
			t.Errorf("expected the table %s to say how the keyword %s of %s is compared", table, name, core)
		}
	}
}

func TestTablesHaveEveryKeywordOfAnsibleCore(t *testing.T) {
	core := os.Getenv("VOLANT_ANSIBLE_CORE")
	if core == "" {
		t.Skip("VOLANT_ANSIBLE_CORE names no ansible-core (make reference)")
	}
	wantAllKeywords(t, core)
}

func TestTablesHaveEveryKeywordOfOldestAndNewestCore(t *testing.T) {
	testneed.SystemTier(t)
	wantAllKeywords(t, testneed.OldCore(t))
	wantAllKeywords(t, testneed.NewestCore(t))
}
