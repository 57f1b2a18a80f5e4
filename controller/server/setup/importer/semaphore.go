package importer

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/settings"
)

// semaphore converts a project backup of Semaphore UI. Its objects name each other.
type semaphore struct {
	*conversion
	top          *object
	keys         map[string]string // type by name
	repositories map[string]*object
	environments map[string]*object
	inventories  map[string]*object
	projects     map[string]*project   // by repository
	jobs         map[string]*converted // by template
	inUTC        []string              // schedules without a time zone
}

func newSemaphore(c *conversion, top *object) *semaphore {
	return &semaphore{
		conversion: c, top: top, keys: map[string]string{}, projects: map[string]*project{}, jobs: map[string]*converted{},
		repositories: byName(top.objects("repositories")), environments: byName(top.objects("environments")), inventories: byName(top.objects("inventories")),
	}
}

func byName(list []*object) map[string]*object {
	out := map[string]*object{}
	for _, o := range list {
		out[o.text("name")] = o
	}
	return out
}

// semaphoreParts are parts of a backup without a counterpart.
var semaphoreParts = []part{
	{"integrations", "integrations", "Start jobs through the API, or on a push with the project's webhook."},
	{"workflows", "workflows", "Workflows are not supported; a job can run several playbooks in sequence."},
	{"runners", "runners", "The server runs all jobs itself."},
	{"roles", "roles", "A backup does not list their members. Define teams and access in server.yml."},
	{"secret_storages", "secret storages", "Secrets are files on the server."},
	{"proxies", "proxies", "Jobs use the ssh_config of the server's user. Set the jump host there with ProxyJump."},
	{"host_configs", "SSH settings of hosts", "Jobs use the ssh_config of the server's user."},
	{"views", "views", "The Jobs page lists all jobs of a project together."},
}

func (s *semaphore) convert() {
	meta := s.top.object("meta")
	title := meta.text("name")
	if meta.flag("alert") || meta.text("alert_chat") != "" {
		s.note("project "+title, "Its alerts were not converted. Define their targets under notify in server.yml, and list them under notify in volant.yml.")
	}
	if meta.number("max_parallel_tasks") > 0 {
		s.note("project "+title, "To limit parallel runs, set max_concurrent_runs in server.yml. It applies to all projects together.")
	}
	s.top.text("version")
	for _, k := range s.top.objects("keys") {
		name := k.text("name")
		s.keys[name] = k.text("type")
		if owner := k.text("owner"); owner == "variable" || owner == "environment" {
			s.keys[name] = "none"
			s.note("secret "+name, "It belongs to a variable group. List it under secrets or env in the jobs that use it.")
		}
	}
	for _, t := range s.top.objects("templates") {
		if s.stop() {
			return
		}
		s.template(t)
	}
	for _, o := range s.top.objects("schedules") {
		s.schedule(o)
	}
	s.noteParts(s.top, semaphoreParts, "title")
	if len(s.top.texts("integration_aliases")) > 0 {
		s.note("integration aliases", "They were not converted. Start jobs through the API.")
	}
	s.noteNames("schedules", "%s: converted as UTC, the Semaphore default. The backup does not include the server's time zone.", s.inUTC)
	s.noteUnused("repositories", s.repositories, "git_url")
	s.noteUnused("inventories", s.inventories, "inventory")
	s.noteUnused("variable groups", s.environments, "json")
	var keys []string
	for _, name := range sortedKeys(s.keys) {
		if s.keys[name] != "none" && s.secrets["key "+name] == nil {
			keys = append(keys, name)
		}
	}
	s.noteNames("keys", unusedNote, keys)
}

// project returns the project that a repository is converted to.
func (s *semaphore) project(name string) *project {
	if p := s.projects[name]; p != nil {
		return p
	}
	if name == "" {
		name = "project"
	}
	p := s.addProject(name, "the repository "+name)
	s.projects[name] = p
	o := s.repositories[name]
	if o == nil {
		p.settings.Path = "/srv/" + p.name
		s.note("repository "+name, "The backup does not include its location. Add its URL to server.yml.")
		return p
	}
	s.setGit(p, "repository "+name, o.text("git_url"), o.text("git_branch"))
	s.poll(p, "repository "+name, time.Minute)
	if key := o.text("ssh_key"); s.keys[key] == "ssh" && p.settings.Git != "" {
		p.settings.Key = s.key(p, key)
	} else if s.keys[key] == "login_password" && p.settings.Git != "" {
		p.settings.Token = s.key(p, key)
		s.note("repository "+name, gitUsername, key)
	}
	return p
}

// gitUsername is the note for a repository that is fetched with a password or token.
const gitUsername = "If the credential %s has a user name, set it as username of the project in server.yml."

// poll replaces the fetch before each run.
func (c *conversion) poll(p *project, about string, interval time.Duration) {
	if p.settings.Git != "" {
		p.settings.Poll = settings.Duration(interval)
		c.note(about, "It is fetched at the poll interval, not before each run. A webhook makes new commits available at once.")
	}
}

// setGit says where a project comes from.
func (c *conversion) setGit(p *project, about, address, branch string) {
	clean, secret := gitURL(address)
	path := strings.TrimPrefix(clean, "file://")
	switch {
	case strings.HasPrefix(path, "/"):
		p.settings.Path = path
	case clean == "":
		p.settings.Path = "/srv/" + p.name
		c.note(about, "It has no usable URL. Set the correct one in server.yml.")
	default:
		p.settings.Git, p.settings.Branch = clean, line(branch)
	}
	if secret {
		c.note(about, "Its URL contained a password, which was omitted.")
	}
}

// key returns the secret that a Semaphore key is converted to.
func (s *semaphore) key(p *project, name string) string {
	what := cmp.Or(map[string]string{"ssh": "the private SSH key ", "login_password": "the password of the key "}[s.keys[name]], "the key ")
	return s.secretFor(p, "key "+name, name, what+name)
}

// templateReasons explain the fields of a template that a job lacks. A field with "" gets no note.
var templateReasons = sync.OnceValue(func() map[string]string {
	return map[string]string{
		"view": "", "suppress_success_alerts": "", "project_id": "",
		"type":                        "Build and deploy versions are not supported.",
		"start_version":               "",
		"build_template":              "It deploys the build of another job. Chaining jobs is not supported.",
		"autorun":                     "It runs after another job. Chaining jobs is not supported; one playbook can import the other.",
		"runner_tag":                  "It requires a specific runner. The server runs all jobs itself.",
		"executor_image":              "It runs in a container image. The server runs all jobs itself.",
		"working_directory":           "Its working directory was ignored. Jobs run in the directory of volant.yml.",
		"allow_override_args_in_task": "Changing arguments at launch is not supported. Use prompts instead.",
		"roles":                       "It had its own permissions, which a backup does not list. Grant them under access in server.yml.",
		"jwt_params":                  "Issuing tokens for other services is not supported.",
	}
})

// paramReasons are for the options of a template for Ansible.
var paramReasons = map[string]string{
	"allow_override_limit": "", "debug": "", "debug_level": "", // a limit and check mode can be chosen at each start
	"skip_galaxy_install":                "",
	"allow_override_skip_galaxy_install": "",
}

func (s *semaphore) template(t *object) {
	title := t.text("name")
	if app := t.text("app"); app != "" && app != "ansible" {
		s.note("template "+title, "It runs %s. Only Ansible playbooks are supported.", app)
		return
	}
	book := local(t.text("playbook"))
	if book == "" {
		s.note("template "+title, "Its playbook is outside the repository.")
		return
	}
	p := s.onBranch(s.project(t.text("repository")), t.text("git_branch"))
	j := &job{run: run{playbook: []string{book}}, concurrent: t.flag("allow_parallel_tasks")}
	j.describe(t.text("description"))
	p.add(j, title)
	s.jobs[title] = &converted{job: j, project: p}

	groups := t.texts("environments")
	if name := t.text("environment"); name != "" {
		groups = append(groups, name)
	}
	for _, name := range groups {
		s.environment(p, j, name)
	}
	if name := t.text("inventory"); name != "" {
		s.inventory(p, j, name)
	}
	params := t.object("task_params")
	if t.flag("allow_override_branch_in_task") {
		s.allowRef(p, j)
	}
	j.allow(params, "allow_override_tags", "tags")
	j.allow(params, "allow_override_skip_tags", "skip_tags")
	j.allow(params, "allow_debug", "verbosity")
	if params.flag("allow_override_inventory") {
		s.inventoryChoices(p, j, t.text("inventory"))
	}
	s.params(j, params)
	s.texts(p, j, t.get("arguments"))
	decodeList(t, "survey_vars")
	for _, v := range t.objects("survey_vars") {
		s.survey(j, v)
	}
	if name := t.text("vault_key"); name != "" {
		j.vault = append(j.vault, s.key(p, name))
	}
	for _, v := range t.objects("vaults") {
		if name := v.text("vault_key"); name != "" {
			j.vault = append(j.vault, s.key(p, name))
		} else if v.text("script") != "" {
			j.note("It gets a vault password from a script. Define a secret for it in server.yml.")
		}
	}
	if branch := t.text("git_branch"); branch != "" && branch != p.settings.Branch {
		j.lack("It uses the branch %s. Add a second project for this branch to server.yml.", branch)
	}
	if text := t.text("cron"); text != "" {
		s.cron(p, j, "cron", text, true, j.clone())
	}
	j.rest(t, templateReasons())
}

// inventoryChoices lets the requester choose the inventories that have the keys of the job's own.
func (s *semaphore) inventoryChoices(p *project, j *job, own string) {
	for _, name := range sortedKeys(s.inventories) {
		o, other := s.inventories[name], &job{}
		sameKeys := s.inventories[own] != nil && !slices.ContainsFunc([]string{"ssh_key", "become_key"}, func(key string) bool { return o.text(key) != s.inventories[own].text(key) })
		if sameKeys {
			s.inventory(p, other, name)
		}
		if !sameKeys || other.lacks {
			j.note("The inventory %s is not under launch: it has other keys, or cannot be converted.", name)
		} else if name != own {
			j.choices = append(j.choices, other.inventory...)
		}
	}
}

// decodeList decodes a list that is stored as a string, as in Semaphore up to 2.12.
func decodeList(o *object, key string) {
	text, ok := o.fields[key].(string)
	if !ok || text == "" {
		return
	}
	var list []any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&list) == nil { // otherwise it is not a list
		o.fields[key] = list
	}
}

// texts reads arguments, which are a list encoded as a string.
func (s *semaphore) texts(p *project, j *job, v any) {
	text, ok := v.(string)
	if !ok || text == "" {
		return
	}
	var args []string
	if json.Unmarshal([]byte(text), &args) != nil {
		j.lack("Its arguments could not be parsed and were omitted.")
		return
	}
	s.arguments(p, j, args)
}

func (s *semaphore) params(j *job, o *object) {
	if limit := o.texts("limit"); len(limit) > 0 {
		j.limit = strings.Join(limit, ",")
	}
	if tags := o.texts("tags"); len(tags) > 0 {
		j.tags = tags
	}
	if tags := o.texts("skip_tags"); len(tags) > 0 {
		j.skipTags = tags
	}
	j.check = j.check || o.flag("dry_run")
	j.diff = j.diff || o.flag("diff")
	j.rest(o, paramReasons)
}

func (s *semaphore) environment(p *project, j *job, name string) {
	o := s.environments[name]
	if o == nil {
		j.lack("Its variable group %s is not in the backup.", name)
		return
	}
	vars, err := s.variables(o.get("json"))
	if err != nil {
		j.lack("The variables of %s were omitted: %s.", name, err)
	} else {
		s.setVars(p, j, vars, name)
	}
	if environ, err := s.variables(o.get("env")); err != nil {
		j.lack("The environment variables of %s were omitted: %s.", name, err)
	} else {
		s.environ(p, j, name, environ)
	}
	if o.text("password") != "" {
		j.note("The variable group %s has a vault password. Store it as a secret and list it under vault.", name)
	}
}

func (s *semaphore) inventory(p *project, j *job, name string) {
	o := s.inventories[name]
	if o == nil {
		j.lack("Its inventory %s is not in the backup.", name)
		return
	}
	text := o.text("inventory")
	switch kind := o.text("type"); kind {
	case "file":
		path := local(text)
		if other := o.text("repository"); other != "" && !s.projects[other].includes(p) || path == "" {
			j.lack("Its inventory %s is outside the repository. Set another one under inventory.", name)
			break
		}
		j.inventory = []string{path}
	case "static", "static-yaml", "":
		key := "inventory " + name
		if path, ok := p.paths[key]; ok {
			j.inventory = []string{path}
			break
		}
		var left []string
		if kind == "static-yaml" {
			vars, err := s.variables(text)
			var clean []byte
			if err == nil {
				clean, left, err = structured(vars)
			}
			if err != nil {
				j.lack("Its inventory %s was omitted: %s.", name, err)
				break
			}
			j.inventory = []string{p.file(key, name, ".yml", clean, s.isPlainInventory(vars))}
		} else {
			var clean string
			var plain bool
			clean, left, plain = s.iniInventory(text)
			j.inventory = []string{p.file(key, name, ".ini", []byte(clean), plain)}
		}
		s.noteNames("inventory "+name, "%s: omitted because they look like secrets. Move them to files encrypted with ansible-vault.", left)
	default:
		j.lack("Its inventory %s has the unsupported type %s.", name, kind)
	}
	if proxy := o.text("proxy"); proxy != "" {
		j.lack("The hosts of its inventory %s use the proxy %s. Set it with ProxyJump in the ssh_config of the server's user.", name, proxy)
	}
	j.sshKey = "" // a schedule's inventory replaces the keys of the template's
	delete(j.env, connectionPassword)
	delete(j.env, becomePassword)
	switch key := o.text("ssh_key"); s.keys[key] {
	case "ssh":
		j.sshKey = s.key(p, key)
		j.note("If the key %s has a user name, which backups omit, set it in the inventory as ansible_user.", key)
	case "login_password":
		j.setEnv(connectionPassword, envVar{Secret: s.key(p, key), File: true})
		j.note("The key %s also has a login name. Set it in the inventory as ansible_user.", key)
	}
	if key := o.text("become_key"); s.keys[key] == "login_password" {
		j.setEnv(becomePassword, envVar{Secret: s.key(p, key), File: true})
		j.note("If the key %s has a user name, which backups omit, set it in the inventory as ansible_become_user.", key)
	}
}

var semaphoreTypes = map[string]jobs.Kind{"": jobs.Text, "text": jobs.Textarea, "int": jobs.Number, "enum": jobs.Choice, "secret": jobs.Secret}

func (s *semaphore) survey(j *job, o *object) {
	p := jobs.Prompt{Text: o.text("title"), Needed: o.flag("required")}
	if about := o.text("description"); about != "" {
		p.Text = strings.TrimSpace(p.Text + " (" + about + ")")
	}
	name := o.text("name")
	for _, v := range o.objects("values") {
		p.Choices = append(p.Choices, v.text("value"))
	}
	switch def := o.get("default_value").(type) {
	case nil:
	case map[string]any: // as backups have it
		j.note("The default of the prompt %s is not in the backup. Set it under default.", name)
	default:
		if list := o.texts("default_value"); len(list) > 0 && def != "" {
			p.Default = list[0]
		}
	}
	kind := o.text("type")
	if p.Type = semaphoreTypes[kind]; p.Type == "" {
		j.note("The prompt %s has the unsupported type %s.", name, kind)
		return
	}
	if p.Type != jobs.Choice {
		p.Choices = nil
	}
	if o.text("target") == "env" {
		j.note("The prompt %s was an environment variable. It is now an Ansible variable.", name)
	}
	j.ask(name, p)
}
