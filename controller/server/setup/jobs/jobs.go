// Package jobs reads volant.yml, the project file that defines what the server runs and when. The
// file is stored next to the playbooks, so that it changes with them.
//
//	Read      parses the file and reports every error with its position
//	Job       defines what runs
//	Schedule  defines when it runs
//	Window    restricts when it may run
//	Schema    describes the file to editors
//
// Package yamlfile decodes the file, so an unknown key is an error. Package projects reads it for
// each project, runspec derives the spec of a run from a Job, and scheduler fires its schedules.
package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/lock"
	"volant/controller/project/yamlfile"
)

// Name is the file's name in a project.
const Name = "volant.yml"

// Enrolled is the inventory of the hosts whose agents call the server. The others are files
// of the project.
const Enrolled = "volant.enrolled"

// MaxSize bounds the file.
const MaxSize = 4 << 20

// Job is a playbook with all its run settings.
type Job struct {
	Name  string `yaml:"-"`
	Line  int    `yaml:"-"` // its position in the file
	Adhoc *Adhoc `yaml:"-"` // if not nil, the job runs ad hoc commands

	Description string                `yaml:"description" doc:"A description of the job"`
	Playbook    []yamlfile.At[string] `yaml:"playbook" doc:"One or more playbooks, relative to this file"`
	Inventory   []yamlfile.At[string] `yaml:"inventory" doc:"Inventories; default: the inventory in ansible.cfg. volant.enrolled contains the enrolled hosts"`
	Limit       string                `yaml:"limit" doc:"A host pattern, as for --limit"`
	Tags        []string              `yaml:"tags" doc:"Run only tasks with one of these tags"`
	SkipTags    []string              `yaml:"skip_tags" doc:"Skip tasks with one of these tags"`
	Check       bool                  `yaml:"check" doc:"Always run in check mode"`
	StrictCheck bool                  `yaml:"strict_check" doc:"Check runs and plans run no command, even if its task says that it only reads"`
	Diff        bool                  `yaml:"diff" doc:"Show differences"`
	Forks       int                   `yaml:"forks" doc:"The number of hosts to run on in parallel"`
	Vars        map[string]any        `yaml:"vars" doc:"Extra variables, as with -e"`
	Prompts     map[string]Prompt     `yaml:"prompts" doc:"Variables that the requester can set"`
	Launch      Launch                `yaml:"launch" doc:"Options that the requester may choose: ref, tags, skip_tags, verbosity, {inventory: [...]}"`
	SSHKey      string                `yaml:"ssh_key" doc:"The secret that holds the SSH private key"`
	Vault       []string              `yaml:"vault" doc:"Secrets that hold ansible-vault passwords"`
	Secrets     map[string]string     `yaml:"secrets" doc:"Variables whose values come from server secrets"`
	Env         map[string]EnvVar     `yaml:"env" doc:"Environment variables: values or secrets, also as temporary files"`
	Push        string                `yaml:"push" doc:"Run on each push to this branch or tag, which the project must track"`
	Schedules   []Schedule            `yaml:"schedules" doc:"Schedules that run the job automatically"`
	Windows     []yamlfile.At[Window] `yaml:"windows" doc:"Maintenance windows in which the job can change hosts, such as \"sat,sun 01:00-05:00 Europe/Berlin\""`
	Approve     string                `yaml:"approve" doc:"Require approval by another member of this group for each run that changes hosts"`
	StopAbove   Share                 `yaml:"max_failures" alias:"stop_above" doc:"Stop the run when more than this number or percentage of hosts have failed, such as \"2%\""`
	Timeout     yamlfile.Duration     `yaml:"timeout" doc:"Stop a run after this duration, such as 2h"`
	Parallel    bool                  `yaml:"parallel" doc:"Allow the job to run on a host at the same time as other jobs"`
	Retry       bool                  `yaml:"retry" doc:"Retry a run that was interrupted by a server failure"`
	Notify      []string              `yaml:"notify" doc:"Notification targets, as named in server.yml"`

	Concurrent      bool              `yaml:"concurrent" doc:"Runs of this job whose limits select no common host may run at the same time"`
	ApprovalTimeout yamlfile.Duration `yaml:"approval_timeout" doc:"A request expires if it is not approved within this time; default: 7d"`
	RevertOnLockout Lockout           `yaml:"revert_on_lockout" doc:"Each host undoes a run if no new login succeeds for this long, such as 90s"`

	Plan      bool                `yaml:"plan" doc:"Make a plan before each run that changes hosts, show it to the approver, and hold the run to it"`
	Rollout   *Rollout            `yaml:"rollout" doc:"Apply the plan in waves"`
	Steps     []yamlfile.At[Step] `yaml:"steps" doc:"In place of playbook: jobs to run in sequence, and approvals as {approve: TEAM}"`
	OnFailure yamlfile.At[string] `yaml:"on_failure" doc:"The job that runs after a step has failed"`
	Slices    int                 `yaml:"slices" doc:"Split the hosts into this many runs, which servers execute side by side"`
	SliceSize int                 `yaml:"slice_size" doc:"Split the hosts into runs of at most this many, which servers execute side by side; 0 turns it off"`

	Verify  yamlfile.At[string] `yaml:"verify" doc:"A playbook that checks the hosts after each change"`
	Drain   yamlfile.At[string] `yaml:"drain" doc:"A playbook that takes a host out of service before it changes"`
	Undrain yamlfile.At[string] `yaml:"undrain" doc:"A playbook that returns a drained host to service once it has passed"`

	PlanPrivateDiffs bool `yaml:"plan_private_diffs" doc:"Show the diffs of private files in a plan to those who may approve it, with secrets masked"`

	Watch     Watch                 `yaml:"watch" doc:"Agents watch what the last run managed, and a change starts a check: true, or {root: true}"`
	Updates   Updates               `yaml:"updates" doc:"Each run asks its hosts for pending updates, required reboots and outdated services: true, or {max_age: 8d}"`
	Remediate Remediate             `yaml:"remediate" doc:"Repair drift with the commit that was last applied to the host: true, or options such as {grace: 10m}"`
	Converge  Converge              `yaml:"converge" doc:"New and returning hosts get the released revision: true, or options such as {skip_tags: [migrate]}"`
	After     []yamlfile.At[string] `yaml:"after" doc:"On each host, converge only after these jobs have"`
	Alerts    *Alerts               `yaml:"alerts" doc:"Run the job on the hosts of matching alerts from Alertmanager"`
}

// file is the structure of volant.yml.
type file struct {
	Defaults yaml.Node            `yaml:"defaults" doc:"Default values for all jobs"`
	Jobs     map[string]yaml.Node `yaml:"jobs" doc:"Jobs by name"`
	Adhoc    yaml.Node            `yaml:"adhoc" doc:"Settings for ad hoc commands"`
	// Requirements are nil where the file does not name them.
	Requirements []yamlfile.At[string] `yaml:"requirements" doc:"Requirements files for roles, collections and Python packages"`
}

// File is a parsed volant.yml.
type File struct {
	Path string
	Text []byte
	Jobs []*Job // by name
	// Requirements are files that name what is to be installed for the jobs.
	Requirements []string
}

// Read reads the volant.yml of a project, and returns all errors in it. err means that the file cannot be read.
func Read(dir string) (_ *File, mistakes []error, err error) {
	path := filepath.Join(dir, Name)
	st, err := os.Stat(path)
	if err != nil {
		return nil, nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > MaxSize {
		return nil, nil, errors.New(path + " is not a regular file or is too large")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	out, mistakes := Parse(dir, text)
	return out, mistakes, nil
}

// Parse is Read for the text of the file. The jobs are incomplete if the text itself has errors.
func Parse(dir string, text []byte) (_ *File, mistakes []error) {
	path := filepath.Join(dir, Name)
	f := &yamlfile.File{Path: path, Noun: "key"}
	var top file
	f.Read(text, &top)
	asAnsible(&top.Defaults)
	out := &File{Path: path, Text: text, Requirements: requirements(f, dir, top.Requirements)}
	refuseDefaultAfter(f, &top.Defaults)
	if len(f.Mistakes()) == 0 && len(top.Jobs) == 0 && top.Adhoc.Kind == 0 {
		f.Wrong(1, 1, "The file defines no jobs.")
	}
	for _, name := range slices.Sorted(maps.Keys(top.Jobs)) {
		n := top.Jobs[name]
		asAnsible(&n)
		j := &Job{Name: name, Line: n.Line}
		if top.Defaults.Kind != 0 {
			before := len(f.Mistakes())
			f.ReadNode(&top.Defaults, j, "defaults")
			if len(f.Mistakes()) > before { // once is enough
				break
			}
		}
		before := len(f.Mistakes())
		f.ReadNode(&n, j, "jobs."+name)
		if !nameForm(name) {
			f.Wrong(n.Line, n.Column, "Invalid job name %q: use at most 100 letters, digits, spaces and . _ -", name)
		}
		if len(f.Mistakes()) == before {
			j.placePrompts(&top.Defaults, &n)
			j.check(f, dir, &n)
		}
		out.Jobs = append(out.Jobs, j)
	}
	if top.Adhoc.Kind != 0 {
		out.Jobs = append(out.Jobs, readAdhoc(f, dir, &top))
		slices.SortFunc(out.Jobs, func(a, b *Job) int { return strings.Compare(a.Name, b.Name) })
	}
	if len(f.Mistakes()) == 0 {
		checkSteps(f, out.Jobs)
		checkAfter(f, out.Jobs)
	}
	mistakes = f.Mistakes()
	slices.SortStableFunc(mistakes, byPosition)
	return out, mistakes
}

// requirements returns the files that are named, or else those with a conventional name.
func requirements(f *yamlfile.File, dir string, named []yamlfile.At[string]) []string {
	var out []string
	for _, p := range named {
		if why := inside(dir, p.Value); why != "" {
			f.Wrong(p.Line, p.Column, "The requirements file %s %s.", p.Value, why)
		}
		out = append(out, p.Value)
	}
	if named != nil {
		return out
	}
	for _, name := range lock.UsualFiles {
		if st, err := os.Stat(filepath.Join(dir, name)); err == nil && st.Mode().IsRegular() && inside(dir, name) == "" {
			out = append(out, name)
		}
	}
	return out
}

func nameForm(name string) bool {
	return name != "" && strings.Trim(name, ".") != "" && // which would change the path of a URL
		len(name) <= 100 && utf8.ValidString(name) && strings.Trim(name, " ") == name &&
		!strings.ContainsFunc(name, func(r rune) bool {
			return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune(" ._-", r)
		})
}

// check finds the errors that decoding does not detect.
func (j *Job) check(f *yamlfile.File, dir string, n *yaml.Node) {
	wrong := func(format string, args ...any) {
		f.Wrong(n.Line, n.Column, "The job "+j.Name+" "+format, args...)
	}
	if len(j.Playbook) == 0 && j.Adhoc == nil && j.Steps == nil {
		wrong("has no playbook.")
	}
	j.checkPipeline(f, n)
	j.checkHealth(f, dir, n)
	for kind, list := range map[string][]yamlfile.At[string]{"playbook": j.Playbook, "inventory": slices.Concat(j.Inventory, j.Launch.Inventories)} {
		for _, p := range list {
			if kind == "inventory" && (strings.Contains(p.Value, ",") || p.Value == Enrolled) { // a list of hosts
				continue
			}
			if why := inside(dir, p.Value); why != "" {
				f.Wrong(p.Line, p.Column, "The %s %s of the job %s %s.", kind, p.Value, j.Name, why)
			}
		}
	}
	for name, p := range j.Prompts {
		if why := p.Mistake(); why != "" {
			f.Wrong(p.key.Line, p.key.Column, "Job %s, prompt %s: %s.", j.Name, name, why)
		}
		p.secureByName(name)
		j.Prompts[name] = p // with its default type
		if _, both := j.Vars[name]; both {
			wrong("has the variable %s under both vars and prompts.", name)
		}
	}
	if _, err := json.Marshal(j.Vars); err != nil {
		wrong("has a variable that cannot be passed to a run: %s.", err)
	}
	j.checkEnv(f)
	if j.Forks < 0 {
		wrong("has a negative number of forks.")
	}
	j.checkSchedules(f)
	j.checkAlerts(f, n)
}

// inside says why a path cannot be used: it must exist within the project.
func inside(dir, path string) string {
	if filepath.IsAbs(path) || !filepath.IsLocal(path) {
		return "is outside the project"
	}
	real, err := filepath.EvalSymlinks(filepath.Join(dir, path))
	if errors.Is(err, fs.ErrNotExist) {
		return "does not exist"
	}
	if err != nil {
		return "cannot be read"
	}
	top, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return "cannot be read"
	}
	if rel, err := filepath.Rel(top, real); err != nil || !filepath.IsLocal(rel) {
		return "links to a path outside the project"
	}
	return ""
}

// CheckPaths returns an error if one of a job's files is missing in a directory, or leads out of it.
// It skips inventories that are lists of hosts.
func CheckPaths(dir string, paths []string) error {
	for _, path := range paths {
		if why := inside(dir, path); why != "" && !strings.Contains(path, ",") && path != Enrolled {
			return fmt.Errorf("%s %s", path, why)
		}
	}
	return nil
}
