package undo

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/record"
	"volant/e2e/harness"
	"volant/wire"
)

// wholeHost extends hostState to every file of the host, except temporary files, the journal, login records and Volant's own.
const wholeHost = `list() { find / -xdev \( -path /tmp -o -path /var/tmp -o -path /run -o -path /var/log/journal -o -path '/var/log/wtmp*' -o -path '/var/log/lastlog*' \
-o -path /var/lib/wtmpdb -o -path /var/lib/lastlog -o -name 'volant-agent*' -o -name .ansible \) -prune -o "$@"; }
list -printf '%p\t%y %m %U:%G %l\n'
list -type f -exec md5sum {} + | sed -E 's/^(\S+)  (.*)/\2\t\1/'
` + hostState

var publicRolesDir = flag.String("roles", "", "a directory with roles, for TestPublicRolesAreUndone")

// TestPublicRolesAreUndone applies each role of -roles to a new host and undoes it. The report must name everything that then differs.
func TestPublicRolesAreUndone(t *testing.T) {
	roles, _ := filepath.Glob(filepath.Join(*publicRolesDir, "*", "tasks", "main.yml"))
	if len(roles) == 0 {
		t.Skip("needs -roles=DIR, a directory with roles")
	}
	for _, tasks := range roles {
		role := filepath.Dir(filepath.Dir(tasks))
		t.Run(filepath.Base(role), func(t *testing.T) {
			l := harness.ParallelHost(t)
			l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("ANSIBLE_COLLECTIONS_PATH")+":"+os.Getenv("VOLANT_TEST_COLLECTIONS"))
			applyPlay(l, asRoot("\n  - apt: {update_cache: true}"))
			before, ids := listHost(l, wholeHost), runIDs(l)
			out, code := l.Run(30*time.Minute, "volant", "playbook", "-i", l.Inventory(), l.File("site.yml", "[{hosts: all, become: true, roles: ["+role+"]}]"))
			l.Want(out, code, 0)
			out, _ = l.Run(30*time.Minute, "volant", "undo", "--json", newRun(l, ids))
			var report struct{ Hosts []record.Undone }
			_, text, _ := strings.Cut("\n"+out, "\n{")
			if err := json.NewDecoder(strings.NewReader("{" + text)).Decode(&report); err != nil || len(report.Hosts) != 1 {
				t.Fatalf("expected the JSON result of one host: %v\n%s", err, out)
			}
			differences := differingSubjects(before, listHost(l, wholeHost))
			named := remaining(t, report.Hosts[0])
			unnamed := slices.DeleteFunc(slices.Clone(differences), func(subject string) bool {
				// A new directory stands for its entries, and so does one of the package manager.
				for dir := filepath.Dir(subject); len(dir) > 1; dir = filepath.Dir(dir) {
					if named[dir+"/"] || named[dir] && !strings.Contains(before, "\n"+dir+"\t") {
						return true
					}
				}
				return named[subject]
			})
			t.Logf("%s: %d differences, %d of them not named", report.Hosts[0].State, len(differences), len(unnamed))
			if len(unnamed) > 0 {
				t.Errorf("expected the report to name %q", unnamed[:min(len(unnamed), 40)])
			}
		})
	}
}

func listHost(l *harness.Lab, script string) string { return l.MustExec("h1", script) + "\n" }

// remaining returns the subjects of hostState that a result names as not reversed.
func remaining(t *testing.T, result record.Undone) map[string]bool {
	named := map[string]bool{}
	for _, item := range result.Items {
		if item.Status == wire.UndoRestored || item.Status == wire.UndoUnchanged {
			continue
		}
		if !item.Harmless {
			t.Logf("%s: %s %s (%s): %s", item.Status, item.Change.Kind, item.Change.Name, item.Task, item.Reason)
		}
		named[item.Change.Name] = true
		if _, paths, ok := strings.Cut(item.Reason, "keeps its own files in "); ok {
			for path := range strings.SplitSeq(paths, ", ") {
				named[path], named[path+"/"] = true, true
			}
		}
		for _, file := range accountFiles[item.Change.Kind] {
			named["/etc/"+file], named["/etc/"+file+"-"] = true, true
		}
	}
	return named
}
