package importer

import (
	"strings"
	"sync"
	"time"

	"volant/controller/server/setup/settings"
)

// awx converts what `awx export` writes. Its objects name each other by natural keys, which
// are the name together with that of the organization.
type awx struct {
	*conversion
	top         *object
	projectOf   map[string]*object
	inventoryOf map[string]*object
	credential  map[string]*object
	sources     map[string][]*object // of inventories
	projects    map[string]*project
	jobs        map[string]*converted // templates and workflows
	ambiguous   map[string]bool       // credentials that share a name and a type
	seen        map[string]bool       // schedules, which appear in two places

	typeOf, notifierOf, organizations map[string]*object
	targets                           map[string]*settings.Notify // by notification template; nil: not converted
	targetNames                       map[string]string           // by notification template and events
	restricted                        bool                        // the export has users or teams
}

// converted is a job template or workflow with the job that it became.
type converted struct {
	*job
	project *project
	source  *object
	// applySchedule changes a clone of the job to what AWX runs for one of its schedules.
	applySchedule func(with *job, schedule *object)
}

func newAWX(c *conversion, top *object) *awx {
	a := &awx{
		conversion: c, top: top, sources: map[string][]*object{}, projects: map[string]*project{}, jobs: map[string]*converted{},
		ambiguous: map[string]bool{}, seen: map[string]bool{},
		projectOf: byKey(top.objects("projects")), inventoryOf: byKey(top.objects("inventory")), credential: map[string]*object{},
		typeOf: byKey(top.objects("credential_types")), notifierOf: byKey(top.objects("notification_templates")), organizations: byKey(top.objects("organizations")),
		targets: map[string]*settings.Notify{}, targetNames: map[string]string{},
	}
	for _, o := range top.objects("credentials") {
		id := credentialID(o)
		a.credential[id], a.ambiguous[id] = o, a.credential[id] != nil
	}
	for _, o := range top.objects("inventory_sources") {
		_, id := ref(o, "inventory")
		a.sources[id] = append(a.sources[id], o)
	}
	return a
}

// ref reads what an object refers to.
func ref(o *object, key string) (name, id string) {
	if _, ok := o.get(key).(map[string]any); !ok { // a number, or nothing
		return "", ""
	}
	return identity(o.object(key))
}

// identity returns the identity of an object, or of a key that refers to one.
func identity(k *object) (name, id string) {
	k.get("name")
	k.get("organization")
	if _, ok := k.get("natural_key").(map[string]any); ok {
		k = k.object("natural_key")
	}
	name = k.text("name")
	org := ""
	if fields, ok := k.get("organization").(map[string]any); ok {
		org, _ = fields["name"].(string)
	}
	return name, org + "\x00" + name
}

// organizationOf returns the identity of an object's organization.
func organizationOf(id string) string {
	name, _, _ := strings.Cut(id, "\x00")
	return "\x00" + name
}

// credentialID is the identity of a credential, which includes its type.
func credentialID(k *object) string {
	_, id := identity(k)
	kind, _ := ref(k, "credential_type")
	return id + "\x00" + kind
}

func byKey(list []*object) map[string]*object {
	out := map[string]*object{}
	for _, o := range list {
		_, id := identity(o)
		out[id] = o
	}
	return out
}

// awxParts are parts of an export without a counterpart.
var awxParts = []part{
	{"execution_environments", "execution environments", "Playbooks use the server's Python and collections."},
	{"applications", "applications", "Use API tokens instead."},
}

func (a *awx) convert() {
	a.readTeams()
	a.restricted = len(a.teams) > 0
	for _, t := range a.top.objects("job_templates") {
		if a.stop() {
			return
		}
		a.template(t)
	}
	for _, w := range a.top.objects("workflow_job_templates") {
		if a.stop() {
			return
		}
		a.workflow(w)
	}
	for _, s := range a.top.objects("schedules") {
		a.schedule(s, "")
	}
	a.noteParts(a.top, awxParts, "username")
	for _, id := range sortedKeys(a.sources) {
		for _, s := range a.sources[id] {
			for _, o := range s.object("related").objects("schedules") {
				a.schedule(o, "")
			}
		}
	}
	for _, p := range a.conversion.projects {
		if a.restricted && len(p.jobs) > 0 {
			a.grant(p)
		}
	}
	if len(a.jobs) > 0 {
		a.note("host keys", "AWX does not check SSH host keys, but Volant rejects unknown hosts. Add them to the known_hosts of the server's user; see docs/jobs.md.")
		a.note("inventories", "Hosts are in the order of their groups and names, which may not be that of AWX. This affects serial and run_once.")
	}
	a.noteUnused("projects", a.projectOf, "scm_type")
	a.noteUnused("inventories", a.inventoryOf, "kind")
	a.noteUnused("notifications", a.notifierOf, "notification_type")
	a.noteUnused("credentials", a.credential, "inputs")
}

// project returns the project that an AWX project is converted to.
func (a *awx) project(name, id string) *project {
	if p := a.projects[id]; p != nil {
		return p
	}
	p := a.addProject(name, "the project "+name)
	a.projects[id] = p
	o := a.projectOf[id]
	if o == nil {
		p.settings.Path = "/srv/" + p.name
		a.note("project "+name, "The export does not include its location. Add its URL to server.yml, or include projects in the export.")
		return p
	}
	about := "project " + name
	switch kind := o.text("scm_type"); kind {
	case "git":
		a.setGit(p, about, o.text("scm_url"), o.text("scm_branch"))
		p.anyRef = true
		if o.flag("scm_update_on_launch") {
			a.poll(p, about, max(time.Duration(o.number("scm_update_cache_timeout"))*time.Second, time.Minute))
		}
		if title, id := ref(o, "credential"); id != "" && p.settings.Git != "" {
			id = credentialID(o.object("credential"))
			if c := a.credential[id]; c != nil {
				c.get("inputs") // it is in use
			}
			if strings.HasPrefix(p.settings.Git, "http") {
				p.settings.Token = a.secretFor(p, "credential "+id, title, "the password or token of the credential "+title)
				if p.settings.Username = gitUser(a.credential[id]); p.settings.Username == "" {
					a.note(about, gitUsername, title)
				}
			} else {
				p.settings.Key = a.secretFor(p, "credential "+id, title, "the private SSH key of the credential "+title)
			}
		}
	case "":
		p.settings.Path = "/srv/" + p.name
		a.note(about, "Its directory in AWX was /var/lib/awx/projects/%s. Copy it to the server, and set the new path in server.yml.", o.text("local_path"))
	default:
		p.settings.Path = "/srv/" + p.name
		a.note(about, "Its source type is %s. Only git repositories and directories are supported.", kind)
	}
	if !empty(o.get("scm_refspec")) {
		a.note(about, "Its refspec is not supported; only branches and tags are fetched.")
	}
	if !empty(o.get("signature_validation_credential")) {
		a.note(about, "Commit signatures are not verified.")
	}
	return p
}

// awxReasons explain the fields of a job template that a job lacks. A field with "" gets no note.
var awxReasons = sync.OnceValue(func() map[string]string {
	return map[string]string{
		"natural_key": "", "related": "", "organization": "", "ask_limit_on_launch": "", "ask_diff_mode_on_launch": "", "ask_job_type_on_launch": "",
		"ask_labels_on_launch": "", "ask_instance_groups_on_launch": "", "ask_execution_environment_on_launch": "", "ask_job_slice_count_on_launch": "",
		"ask_forks_on_launch": "", "ask_timeout_on_launch": "", "prevent_instance_group_fallback": "", "unified_job_template": "",
		"instance_id":              "",
		"instance_groups":          "Instance groups are not supported. The server runs all jobs itself.",
		"execution_environment":    "Execution environments are not supported. Playbooks use the server's Python and collections.",
		"verbosity":                "It has a fixed verbosity. With verbosity under launch, the requester can choose one.",
		"use_fact_cache":           "It used the fact cache. Set fact_caching in ansible.cfg.",
		"host_config_key":          "It had provisioning callbacks. Set converge: true instead: each new or returning host then gets the released revision, without a callback or a shared key. See docs/reference/converge.md.",
		"webhook_service":          "It was triggered by a webhook. Set a branch under push, and a secret under webhook in server.yml.",
		"webhook_credential":       "",
		"ask_variables_on_launch":  "It accepted arbitrary variables at launch. Define the required ones under prompts.",
		"ask_credential_on_launch": "Choosing credentials at launch is not supported. Each job has fixed credentials.",
		"custom_virtualenv":        "Custom virtual environments are not supported. Playbooks use the server's Python.",
		"labels":                   "",
		"opa_query_path":           "OPA policies are not supported.",
	}
})

func (a *awx) template(t *object) {
	title, id := identity(t)
	projectName, projectID := ref(t, "project")
	if projectName == "" || local(t.text("playbook")) == "" {
		a.note("job template "+title, "It has no project or no playbook.")
		return
	}
	p := a.onBranch(a.project(projectName, projectID), t.text("scm_branch"))
	j := &job{kind: awxTemplate, id: id}
	j.describe(t.text("description"))
	p.add(j, title)
	a.jobs[id] = &converted{job: j, project: p, source: t, applySchedule: func(with *job, s *object) { a.configure(p, with, t, s) }}
	a.configure(p, j, t)
	a.launchOptions(p, j, t, t)
	related := t.object("related")
	related.get("credentials") // configure has read them
	if len(related.object("survey_spec").list("spec")) > 0 && !t.flag("survey_enabled") {
		j.note("Its survey is disabled.")
	}
	a.others(j, related, a.projectOf[projectID])
	j.rest(t, awxReasons())
	for _, s := range related.objects("schedules") {
		a.schedule(s, id)
	}
	j.rest(related, awxReasons())
}

// others converts the notifications of a template, with those of its project and organization, and notes its labels.
func (a *awx) others(j *job, related, project *object) {
	owners := []*object{related}
	for _, o := range []*object{project, a.organizations[organizationOf(j.id)]} {
		if o != nil {
			owners = append(owners, o.object("related"))
		}
	}
	a.notifications(j, owners...)
	var labels []string
	for _, l := range related.objects("labels") {
		labels = append(labels, l.text("name"))
	}
	j.noteNames("Its labels were not converted: %s.", labels)
}
