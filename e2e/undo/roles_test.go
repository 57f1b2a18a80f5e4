package undo

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/wire"
)

// wholeHost extends hostState to every file of the host, except temporary files, the journal, login
// records and Volant's own. Size and time stand for the content of the many files in /usr.
const wholeHost = `list() { find / -xdev \( -path /tmp -o -path /var/tmp -o -path /run -o -path /var/log/journal -o -path '/var/log/wtmp*' -o -path '/var/log/lastlog*' \
-o -path /var/lib/wtmpdb -o -path /var/lib/lastlog -o -name 'volant-agent*' -o -name .ansible \) -prune -o "$@"; }
list -printf '%p\t%y %m %U:%G %l\n' -type f -path '/usr/*' -printf '%p\t%s %T@\n'
list -type f ! -path '/usr/*' -exec md5sum {} + | sed -E 's/^(\S+)  (.*)/\2\t\1/'
` + hostState

// lightPackages keeps the installations short.
const lightPackages = `echo 'APT::Install-Recommends "false";' >/etc/apt/apt.conf.d/97light
echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/light
apt-get -qq update`

// probeTools are the functions that the scripts of a role may use. ask sends a text to a local
// port, and prints the first answer.
const probeTools = `ask() { bash -c 'exec 3<>/dev/tcp/127.0.0.1/$0 && printf "$1" >&3 && timeout 20 dd bs=4k count=1 status=none <&3' "$@"; }
get() { ask $1 'GET / HTTP/1.0\r\n\r\n'; }
retry() { for i in $(seq 60); do (eval "$1") && return; sleep 0.5; done; false; }
cd /
`

// generatedKey is a parameter that the kernel sets when a server first uses TCP Fast Open.
const generatedKey = "net.ipv4.tcp_fastopen_key"

// storedRow is the text that publicRole.Store writes.
const storedRow = "row-1f3a9"

var publicRolesDir = flag.String("roles", "", "a directory that has or gets the roles of TestPublicRolesAreUndone")

// publicRole is an entry of testdata/roles.yml.
type publicRole struct {
	Name, Version string
	// Vars are those of both runs. Later has the one variable that the later run changes.
	Vars, Later map[string]any
	// Services are active and the script Works succeeds while the role is in place.
	Services []string
	Works    string
	// The script Store writes a row after the later run, and Load prints it. Data is the directory
	// that has it. Without one, the service keeps its data only in memory.
	Store, Load, Data string
}

// TestPublicRolesAreUndone gives each role a new host. It applies the role, applies it again with
// one variable changed, and undoes the later run and then the first. No undo may harm the host, and
// each report must name everything that then differs.
func TestPublicRolesAreUndone(t *testing.T) {
	if *publicRolesDir == "" {
		t.Skip("needs -roles=DIR, a directory for the roles")
	}
	list, err := os.ReadFile("testdata/roles.yml")
	if err != nil {
		t.Fatal(err)
	}
	var roles []publicRole
	if err := yaml.Unmarshal(list, &roles); err != nil {
		t.Fatal(err)
	}

	collections := filepath.Join(*publicRolesDir, ".collections")
	harness.Must(t, nil, filepath.Join(harness.Root(t), "scripts/collections.sh"), harness.Reference(t), collections,
		"ansible/posix", "community/general", "community/mysql", "community/postgresql")

	counts := &roleCounts{outcomes: map[string]int{}}
	t.Cleanup(func() { t.Log(counts) })
	for _, role := range roles {
		t.Run(role.Name, func(t *testing.T) {
			harness.Must(t, nil, filepath.Join(harness.Root(t), "bench/roles.sh"), *publicRolesDir, role.Name+","+role.Version)
			l := harness.ParallelHost(t)
			l.Env = append(l.Env, "ANSIBLE_COLLECTIONS_PATH="+collections, "ANSIBLE_ROLES_PATH="+*publicRolesDir)
			(&roleTrial{Lab: l, publicRole: role, counts: counts, named: map[string]bool{}}).try()
		})
	}
}

type roleCounts struct {
	mu       sync.Mutex
	outcomes map[string]int
}

func (c *roleCounts) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c.outcomes)) {
		fmt.Fprintf(&text, "\n%5d %s", c.outcomes[name], name)
	}
	return text.String()
}

// roleTrial is one role on its host.
type roleTrial struct {
	*harness.Lab
	publicRole
	counts *roleCounts
	named  map[string]bool // what the undos so far have reported as remaining
}

// roleRun is a run of the role, and how to judge its undo.
type roleRun struct {
	label, id string
	before    string // the output of wholeHost
	// ignored reports whether a subject may differ without being named.
	ignored func(subject string) bool
	// harm returns what the undo has broken or lost, or "".
	harm func() string
}

// The outcomes of an undo.
const (
	outcomeRestored  = "restored"
	outcomePartly    = "partly undone"
	outcomeLeftAlone = "left alone"
	outcomeFailed    = "failed"
	outcomeHarmed    = "harmed"
	// lostMemory is the harm that the manual accepts for a service without a data directory.
	lostMemory = "accepted: data only in memory"
)

func (r *roleTrial) count(outcome string) {
	r.T.Log("outcome:", outcome)
	r.counts.mu.Lock()
	defer r.counts.mu.Unlock()
	r.counts.outcomes[outcome]++
}

func (r *roleTrial) try() {
	r.MustExec("h1", lightPackages)
	applyPlay(r.Lab, asRoot("\n  - ping:")) // installs the agent

	first := r.apply("first run", nil)
	first.ignored = func(subject string) bool { return strings.HasPrefix(subject, "/var/log/") } // of its services
	first.harm = r.harmToHost

	later := r.apply("later run", r.Later)
	later.ignored = writtenByServices
	later.harm = r.harmToRole
	if r.Store != "" {
		r.MustExec("h1", probeTools+r.Store)
	}

	r.undo(later)
	r.undo(first)
}

func (r *roleTrial) apply(label string, changed map[string]any) roleRun {
	vars := map[string]any{}
	maps.Copy(vars, r.Vars)
	maps.Copy(vars, changed)
	text, err := json.Marshal(vars)
	if err != nil {
		r.T.Fatal(err)
	}
	r.File("group_vars/all.yml", string(text))

	run := roleRun{label: label, before: listHost(r.Lab, wholeHost)}
	ids := runIDs(r.Lab)
	out, code := r.Run(10*time.Minute, "volant", "playbook", "-i", r.Inventory(), r.File("site.yml", "[{hosts: all, become: true, roles: ["+r.Name+"]}]"))
	r.Want(out, code, 0)
	if strings.Contains(harness.Recap(out)["h1"], "changed=0") {
		r.T.Fatalf("expected the %s to change something", label)
	}
	if fault := r.fault(); fault != "" {
		r.T.Fatalf("expected the role to work after the %s: %s", label, fault)
	}
	run.id = newRun(r.Lab, ids)
	return run
}

// undo undoes a run without options. If the host is left alone, it does so again with an override.
func (r *roleTrial) undo(run roleRun) {
	result, outcome := r.attempt(run)
	r.count(run.label + ": " + outcome)
	if onlyPlainChanges(result) {
		r.count(fmt.Sprintf("%s with only plain changes: %s", run.label, result.State))
	}
	if result.State != record.HostLeftAlone {
		return
	}

	if !slices.ContainsFunc(result.Items, func(it wire.UndoItem) bool { return it.Cause != "" }) {
		r.T.Error("expected the refusal to name an item and its cause")
	}
	result, outcome = r.attempt(run, "--override")
	r.count(run.label + ", overridden: " + outcome)
	if result.State == record.HostLeftAlone {
		r.T.Error("expected the override to go ahead")
	}
}

// attempt runs one undo, and returns its report and what it has done to the host.
func (r *roleTrial) attempt(run roleRun, options ...string) (result record.Undone, outcome string) {
	start := listHost(r.Lab, wholeHost)
	out, _ := r.Run(10*time.Minute, "volant", append([]string{"undo", "--json", run.id}, options...)...)
	var report struct{ Hosts []record.Undone }
	_, text, _ := strings.Cut("\n"+out, "\n{")
	if err := json.NewDecoder(strings.NewReader("{" + text)).Decode(&report); err != nil || len(report.Hosts) != 1 {
		r.T.Fatalf("expected the JSON result of one host: %v\n%s", err, out)
	}
	result = report.Hosts[0]
	r.T.Logf("undo of the %s %q: %s %s", run.label, options, result.State, result.Reason)
	named := remaining(r.T, result)

	end := listHost(r.Lab, wholeHost)
	changed := slices.DeleteFunc(differingSubjects(start, end), writtenByServices)
	if result.State == record.HostLeftAlone {
		if len(changed) > 0 {
			r.T.Errorf("expected a host that is left alone to be unchanged, but these differ: %q", changed[:min(len(changed), 40)])
			return result, outcomePartly
		}
		return result, outcomeLeftAlone
	}

	maps.Copy(r.named, named)
	unnamed := slices.DeleteFunc(differingSubjects(run.before, end), func(subject string) bool {
		return subject == generatedKey || run.ignored(subject) || isNamed(subject, r.named, run.before)
	})
	// A listed command stands for what it did outside /etc.
	unexplained := slices.DeleteFunc(slices.Clone(unnamed), func(subject string) bool {
		isParameter := strings.HasPrefix(subject, "net.")
		isOtherFile := filepath.IsAbs(subject) && !strings.HasPrefix(subject, "/etc/")
		return result.UnknownEffects && (isParameter || isOtherFile)
	})
	if len(unexplained) > 0 {
		r.T.Errorf("expected the report on the %s to name %q", run.label, unexplained[:min(len(unexplained), 40)])
	} else if len(unnamed) > 0 {
		r.T.Logf("commands have left %q", unnamed[:min(len(unnamed), 10)])
	}

	switch harm := run.harm(); {
	case harm == lostMemory:
		return result, lostMemory
	case harm != "":
		r.T.Errorf("expected the undo of the %s to do no harm: %s", run.label, harm)
		return result, outcomeHarmed
	case result.State == record.HostUndoFailed:
		r.T.Errorf("expected the undo of the %s not to fail", run.label)
		return result, outcomeFailed
	case !result.ChangesRemain && len(unnamed) == 0:
		return result, outcomeRestored
	case len(changed) == 0:
		return result, outcomeLeftAlone
	}
	return result, outcomePartly
}

// failure returns the output of a script that does not succeed within 30 seconds, or "".
func (r *roleTrial) failure(script string) string {
	out, code := r.Exec("h1", probeTools+"retry '"+strings.ReplaceAll(script, "'", `'\''`)+"'")
	if code == 0 {
		return ""
	}
	return fmt.Sprintf("%s fails: %s", script, out[max(0, len(out)-200):])
}

// fault returns why the role's services do not work, or "".
func (r *roleTrial) fault() string {
	checks := []string{"true"}
	for _, name := range r.Services {
		checks = append(checks, "systemctl is-active "+name)
	}
	if r.Works != "" {
		checks = append(checks, r.Works)
	}
	return r.failure(strings.Join(checks, " && "))
}

// loginFault returns why a new login cannot become root, or "".
func (r *roleTrial) loginFault() string {
	out, code := r.Run(time.Minute, "/usr/bin/ssh", "-F", filepath.Join(r.Dir, "ssh_config"), "h1", "sudo -n true")
	if code != 0 {
		return "a new login fails: " + out
	}
	return ""
}

// harmToRole judges the undo of the later run: the role works and has its row, also after a
// restart of its services.
func (r *roleTrial) harmToRole() string {
	hasRow := func() bool {
		out, _ := r.Exec("h1", probeTools+r.Load)
		return r.Store == "" || strings.Contains(out, storedRow)
	}
	if fault := r.fault() + r.loginFault(); fault != "" {
		return fault
	}
	hadRow := hasRow()

	if len(r.Services) > 0 {
		names := strings.Join(r.Services, " ")
		r.Exec("h1", "systemctl reset-failed "+names+"; systemctl restart "+names) // fault has the result
	}
	switch fault := r.fault() + r.loginFault(); {
	case fault != "":
		return "after a restart, " + fault
	case r.Data == "" && !hadRow:
		return lostMemory
	case r.Data != "" && (!hadRow || !hasRow()):
		return "the row is lost"
	}
	return ""
}

// harmToHost judges the undo of the first run: logins work, the row is still on disk, and what runs
// of the role and of the system also runs after a reboot.
func (r *roleTrial) harmToHost() string {
	services := []string{"dbus", "ssh", "systemd-journald", "systemd-logind", "systemd-networkd"}
	for _, name := range r.Services {
		if _, code := r.Exec("h1", "systemctl is-active "+name); code == 0 {
			services = append(services, name)
		}
	}
	allActive := "systemctl is-active " + strings.Join(services, " && systemctl is-active ")
	if fault := r.loginFault() + r.failure(allActive); fault != "" {
		return fault
	}

	if out, code := r.Run(2*time.Minute, "volant-lab", "reboot", "--dir", r.Dir, "h1"); code != 0 {
		return "the host does not boot: " + out
	}
	if fault := r.loginFault() + r.failure(allActive); fault != "" {
		return "after a reboot, " + fault
	}
	if r.Data != "" {
		return r.failure("grep -rqF " + storedRow + " " + r.Data)
	}
	return ""
}

// writtenByServices reports whether a subject is among the files that running services change.
func writtenByServices(subject string) bool {
	below := func(dir string) bool { return strings.HasPrefix(subject, dir) }
	return slices.ContainsFunc([]string{"/var/cache/", "/var/lib/", "/var/log/", "/var/spool/"}, below)
}

// onlyPlainChanges reports whether a run changed only files, links, units, accounts and new
// packages. Such a run should be undone without an option.
func onlyPlainChanges(result record.Undone) bool {
	return !slices.ContainsFunc(result.Items, func(it wire.UndoItem) bool {
		replacesPackage := it.Change.Kind == wire.ChangePackage && it.Change.Before != ""
		return replacesPackage || record.Effect(it)
	})
}

func listHost(l *harness.Lab, script string) string { return l.MustExec("h1", script) + "\n" }

// isNamed reports whether a report names a subject. A new directory stands for its entries, and so
// does one of the package manager.
func isNamed(subject string, named map[string]bool, before string) bool {
	for dir := filepath.Dir(subject); len(dir) > 1; dir = filepath.Dir(dir) {
		if named[dir+"/"] || (named[dir] && !strings.Contains(before, "\n"+dir+"\t")) {
			return true
		}
	}
	return named[subject]
}

// remaining returns the subjects of hostState that a result names as not reversed.
func remaining(t *testing.T, result record.Undone) map[string]bool {
	named := map[string]bool{}
	for _, item := range result.Items {
		if item.Cause != "" || (!record.Succeeded(item) && !item.Harmless) {
			t.Logf("%s %s: %s %s (%s): %s", item.Status, item.Cause, item.Change.Kind, item.Change.Name, item.Task, item.Reason)
		}
		if record.Succeeded(item) {
			continue
		}
		named[item.Change.Name] = true
		if _, paths, ok := strings.Cut(item.Reason, "keeps its own files in "); ok {
			for path := range strings.SplitSeq(paths, ", ") {
				named[path], named[path+"/"] = true, true
			}
		}
		files := accountFiles[item.Change.Kind]
		if item.Change.Kind == wire.ChangeUser {
			files = slices.Concat(files, []string{"subuid", "subgid"})
		}
		for _, file := range files {
			named["/etc/"+file], named["/etc/"+file+"-"] = true, true
		}
	}
	return named
}
