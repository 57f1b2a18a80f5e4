// Package importer converts a project backup of Semaphore UI, or an export of AWX or Ansible
// Automation Platform, to volant.yml.
//
//	Convert  detects the format and returns the files to write, with notes
//	Note     is something that has no counterpart, with the reason
//
// Nothing is dropped without a note. The value of a variable is readable in the files only if it
// cannot be a password (plain.go). Others are encrypted with ansible-vault (encrypt.go), or become
// names of secrets, which the server's settings map to files.
//
// The command line uses this package, and a running server does not. Package jobs defines the
// format of volant.yml, and settings that of server.yml.
package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
)

// MaxSize bounds a text to convert.
const MaxSize = 64 << 20

// maxDepth bounds the nesting of lists and objects.
const maxDepth = 60

// Result holds the files that a conversion produces.
type Result struct {
	From     string // the program that wrote the text
	Projects []Project
	// Server holds the settings that server.yml needs for the projects.
	Server []byte
	// Passwords are those of the vaults, in PasswordFolder. They must not be committed.
	Passwords []File
	Notes     []Note
}

// Project is a directory or repository with its own volant.yml.
type Project struct {
	Name  string
	Jobs  int
	Files []File // the first is volant.yml; the others are inventories
}

// File is a file to write. Its path is relative to the project.
type File struct {
	Path string
	Text []byte
}

// Note names something that was not converted exactly, and why.
type Note struct {
	About string // such as: job Patch
	Text  string
}

// String formats the note as one line.
func (n Note) String() string { return n.About + ": " + n.Text }

// Convert reads a backup or an export. now determines which schedules have ended. public
// are the names of the variables that are no secrets, as patterns of path.Match.
func Convert(text []byte, now time.Time, public ...string) (*Result, error) {
	for _, pattern := range public {
		if _, err := path.Match(pattern, ""); err != nil {
			return nil, fmt.Errorf("the pattern %q of --public is not valid: %w", pattern, err)
		}
	}
	if len(text) > MaxSize {
		return nil, fmt.Errorf("it is larger than %d MiB", MaxSize>>20)
	}
	if len(bytes.TrimSpace(text)) == 0 {
		return nil, errors.New("it is empty")
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, fmt.Errorf("it is not valid JSON: %w", err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("it is not valid JSON: unexpected data after the end")
	}
	fields, ok := v.(map[string]any)
	if !ok {
		return nil, errUnknown
	}
	if tooDeep(v, maxDepth) {
		return nil, fmt.Errorf("it is nested more than %d levels deep", maxDepth)
	}
	c := &conversion{now: now, public: public, secrets: map[string]*secret{}, taken: taken{}, groups: map[string]bool{}, values: maxValues}
	c.teamNames, c.notify, c.noted = taken{}, map[string]settings.Notify{}, map[Note]bool{}
	top := &object{first: &c.wrong, fields: fields, read: map[string]bool{}}
	switch {
	case has(fields, "templates") && (has(fields, "repositories") || has(fields, "meta")):
		c.from = "Semaphore"
		newSemaphore(c, top).convert()
	case has(fields, "job_templates") || has(fields, "workflow_job_templates"):
		c.from = "AWX"
		newAWX(c, top).convert()
	default:
		return nil, errUnknown
	}
	for _, key := range top.left() {
		c.note(key, "Volant has no equivalent.")
	}
	if errors.Is(c.wrong, errMany) {
		return nil, errMany
	}
	if c.wrong != nil {
		return nil, fmt.Errorf("it is not a valid %s export: %w", c.from, c.wrong)
	}
	passwords, err := c.encryptProjects()
	if err != nil {
		return nil, err
	}
	result, err := c.result()
	if err != nil {
		return nil, err
	}
	result.Passwords = passwords
	return result, nil
}

var errUnknown = errors.New("it is neither a Semaphore project backup (with templates and repositories) nor an AWX export (with job_templates)")

// maxJobs is far above real installations. It bounds memory and time.
const maxJobs = 5000

var errMany = fmt.Errorf("it would produce more than %d jobs", maxJobs)

func has(fields map[string]any, key string) bool {
	_, ok := fields[key]
	return ok
}

func tooDeep(v any, most int) bool {
	if most < 0 {
		return true
	}
	items, _ := v.([]any)
	if fields, ok := v.(map[string]any); ok {
		items = slices.Collect(maps.Values(fields))
	}
	return slices.ContainsFunc(items, func(e any) bool { return tooDeep(e, most-1) })
}

// conversion is what is known so far of the files to write.
type conversion struct {
	now      time.Time
	from     string
	wrong    error // the first error in the input
	projects []*project
	taken    taken // names of projects and secrets
	count    int   // of jobs
	values   int   // how many variables may still be read
	secrets  map[string]*secret
	order    []*secret
	groups   map[string]bool // of approvers
	notes    []Note
	noted    map[Note]bool // by noteOnce

	public    []string // patterns
	encrypted int      // the number of values so far

	teams     []*team
	teamNames taken
	notify    map[string]settings.Notify
	smtp      *settings.SMTP
}

// project becomes a volant.yml, and an entry of the server's settings.
type project struct {
	name     string
	about    string // what it was, such as: repository Infra
	settings settings.Project
	jobs     []*job
	names    taken // of jobs
	files    []File
	paths    map[string]string // of inventories, by their keys
	private  map[string]bool   // the paths of the files to encrypt
	folder   taken             // names in the folder of inventories

	branches map[string]*project // the projects for other branches of its repository
	anyRef   bool                // its branch may be a tag
	access   map[string]grants   // by job, and "" for all; nil: roles decide
}

// secret is a file that the user has to fill in.
type secret struct {
	name, what string
	projects   []string
}

// schedule is a schedule of a job.
type schedule struct {
	Name  string         `yaml:"name,omitempty"`
	At    string         `yaml:"at,omitempty"`
	Every string         `yaml:"every,omitempty"`
	Cron  string         `yaml:"cron,omitempty"`
	Days  jobs.Days      `yaml:"days,omitempty"`
	Zone  string         `yaml:"zone,omitempty"`
	Check bool           `yaml:"check,omitempty"`
	Limit string         `yaml:"limit,omitempty"`
	Vars  map[string]any `yaml:"vars,omitempty"`

	differs string // how its times differ from the original's
}

// run is the part of a job that decides what runs, where, and with which credentials.
type run struct {
	playbook, inventory    []string
	inventoryID            string // in AWX
	limit                  string
	tags, skipTags         []string
	check, diff            bool
	forks, seconds, slices int
	vars                   map[string]any
	prompts                map[string]jobs.Prompt
	sshKey                 string
	vault                  []string
	secrets                map[string]string
	env                    map[string]envVar
	lacks                  bool // something of the above is missing, so the job gets no schedules
}

// job is a job of volant.yml.
type job struct {
	run
	name, description string
	push, approve     string
	schedules         []schedule
	notes             []string
	launch, choices   []string // options, and inventories that may be chosen
	notify            []string
	concurrent        bool
	approvalSeconds   int
	kind, id          string // of its AWX template
	scheduled         bool   // it was made for a schedule or a step

	steps                    []any // names of jobs, and approvals
	onFailure, stepApprovers string
}

// stop counts a job, and reports whether the conversion must stop.
func (c *conversion) stop() bool {
	if c.count++; c.count > maxJobs && c.wrong == nil {
		c.wrong = errMany
	}
	return c.wrong != nil
}

func (c *conversion) note(about, format string, args ...any) {
	c.notes = append(c.notes, Note{About: line(about), Text: line(fmt.Sprintf(format, args...))})
}

// noteOnce is note for what several jobs have in common.
func (c *conversion) noteOnce(about, format string, args ...any) {
	if n := (Note{About: line(about), Text: line(fmt.Sprintf(format, args...))}); !c.noted[n] {
		c.notes, c.noted[n] = append(c.notes, n), true
	}
}

// part is a list in an export that has no counterpart.
type part struct{ key, what, why string }

// noteParts names the objects in these lists. Each has a name, or else the key other.
func (c *conversion) noteParts(top *object, parts []part, other string) {
	for _, p := range parts {
		var names []string
		for _, o := range top.objects(p.key) {
			names = append(names, o.text("name")+o.text(other))
		}
		c.noteNames(p.what, "%s: not converted. "+p.why, names)
	}
}

// noteUnused names the objects that no job has read a key of.
func (c *conversion) noteUnused(what string, list map[string]*object, key string) {
	var names []string
	for _, id := range sortedKeys(list) {
		if !list[id].read[key] {
			names = append(names, list[id].text("name"))
		}
	}
	c.noteNames(what, unusedNote, names)
}

const unusedNote = "%s: not converted, because no job uses them."

// noteNames adds a note about some names, unless there are none.
func (c *conversion) noteNames(about, format string, names []string) {
	if len(names) > 0 {
		c.note(about, format, quoted(names))
	}
}

// noteNames is conversion.noteNames for a job.
func (j *job) noteNames(format string, names []string) {
	if len(names) > 0 {
		j.note(format, quoted(names))
	}
}

func (j *job) note(format string, args ...any) {
	j.notes = append(j.notes, line(fmt.Sprintf(format, args...)))
}

// dropNotes removes the notes that the job which j was made from has too.
func (j *job) dropNotes(original *job) {
	j.notes = slices.DeleteFunc(j.notes, func(text string) bool { return slices.Contains(original.notes, text) })
}

// lack adds a note about something without which a job should not run.
func (j *job) lack(format string, args ...any) {
	j.note(format, args...)
	j.lacks = true
}

// rest adds notes for the unread keys of an object. reasons say why they have no counterpart.
func (j *job) rest(o *object, reasons map[string]string) {
	for _, key := range o.left() {
		if why, ok := reasons[key]; !ok {
			j.note("%s is not supported.", key)
		} else if why != "" {
			j.note("%s", why)
		}
	}
}

// addProject adds a project with a unique name.
func (c *conversion) addProject(title, about string) *project {
	p := &project{name: c.taken.free(slug(title), "-"), about: line(about), names: taken{}, paths: map[string]string{}, folder: taken{}, branches: map[string]*project{}}
	c.projects = append(c.projects, p)
	return p
}

// add adds a job to the project. Job names allow fewer characters than the source does.
func (p *project) add(j *job, title string) {
	j.name = p.names.free(jobName(title), " ")
	if j.name != title {
		j.note("Its name was %q.", line(title))
	}
	p.jobs = append(p.jobs, j)
}

// secretFor returns the name of a secret that a project uses. key distinguishes secrets with the same title,
// and what describes the content of the file. p is nil for a secret of the server.
func (c *conversion) secretFor(p *project, key, title, what string) string {
	s := c.secrets[key]
	if s == nil {
		s = &secret{name: c.taken.free(slug(title), "-"), what: line(what)}
		c.secrets[key] = s
		c.order = append(c.order, s)
	}
	if p != nil && !slices.Contains(s.projects, p.name) {
		s.projects = append(s.projects, p.name)
	}
	return s.name
}

// setVars gives variables to a job. Passwords among them become secrets, one for each value.
// owner names what has the variables.
func (c *conversion) setVars(p *project, j *job, vars map[string]any, owner string) {
	values := maps.Clone(vars)
	for _, name := range strip(vars, "") {
		if name.nested {
			j.note("The variable %s looks like a secret and was omitted. Move it to a file encrypted with ansible-vault.", name.path)
			continue
		}
		key := fmt.Sprint("variable ", name.path, "\x00", values[name.path])
		delete(j.vars, name.path)
		put(&j.secrets, name.path, c.secretFor(p, key, name.path, "the value of the variable "+name.path+" of "+owner))
	}
	for _, name := range sortedKeys(vars) {
		v := vars[name]
		if !c.isPublic(name) && !everyScalar(name, v, canEncrypt) {
			j.lack(templateOmitted, name)
			delete(j.vars, name)
			continue
		}
		put(&j.vars, name, v)
		delete(j.secrets, name)
	}
}

// put sets a key of a map that may be nil.
func put[V any](m *map[string]V, key string, v V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = v
}
