package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/setup/jobs"
)

// launchExport has the job template t, and the workflow w if a case has nodes. The placeholders are
// further fields of the template, its related objects, and the workflows.
const launchExport = `{
"projects": [{"name": "p", "scm_type": "git", "scm_url": "git@git.example.com:p.git", "scm_branch": "main"}],
"inventory": [
	{"name": "staging", "related": {"hosts": [{"name": "s1"}]}},
	{"name": "production", "related": {"hosts": [{"name": "p1"}]}},
	{"name": "range", "related": {"hosts": [{"name": "web[1:9]"}], "groups": [{"name": "g", "related": {"hosts": [{"name": "web[1:9]"}]}}]}},
	{"name": "cloud"}, {"name": "smart", "kind": "smart"},
	{"name": "reduced", "related": {"hosts": [{"name": "on"}, {"name": "off", "enabled": false}]}}],
"inventory_sources": [
	{"name": "s", "source": "ec2", "inventory": {"name": "cloud"}, "credential": $api},
	{"name": "s", "source": "ec2", "inventory": {"name": "reduced"}}],
"credential_types": [{"name": "API", "inputs": {"fields": [{"id": "site"}, {"id": "zone", "default": "eu"}]},
	"injectors": {"env": {"SITE": "{{ site }}{{ zone }}"}, "extra_vars": {"site": "{{ site }}"}}}],
"credentials": [
	{"name": "key", $ssh, "inputs": {"username": "deploy", "ssh_key_data": "$encrypted$", "become_password": "$encrypted$", "become_username": "app"}},
	{"name": "login", $ssh, "inputs": {"password": "$encrypted$"}},
	{"name": "twin", $ssh, "inputs": {"username": "ana"}}, {"name": "twin", $ssh, "inputs": {"username": "ben"}},
	{"name": "v1", $vault, "inputs": {"vault_id": "a"}}, {"name": "v2", $vault, "inputs": {"vault_id": "a"}}, {"name": "v3", $vault, "inputs": {"vault_id": "b"}},
	{"name": "api", "credential_type": {"name": "API"}, "inputs": {"site": "x"}}],
"job_templates": [
	{"name": "u", "playbook": "site.yml", "project": {"name": "p"}, "inventory": {"name": "staging"}},
	{"name": "t", "playbook": "site.yml", "project": {"name": "p"}, "inventory": {"name": "staging"}, %s "related": {%s}}],
"workflow_job_templates": [%s]}`

var launchParts = strings.NewReplacer(
	"$ssh", `"credential_type": {"name": "Machine", "kind": "ssh"}`, "$vault", `"credential_type": {"name": "Vault", "kind": "vault"}`,
	"$api", `{"name": "api", "credential_type": {"name": "API"}}`, "$daily", `"name": "s", "rrule": "DTSTART:20240101T030000Z RRULE:FREQ=DAILY"`,
	"$t", `"identifier": "t", "unified_job_template": {"name": "t"}`, "$u", `"identifier": "u", "unified_job_template": {"name": "u"}`,
	"$survey", `"survey_spec": {"spec": [{"variable": "size", "type": "multiplechoice", "choices": ["s", "l"], "default": "s"}]}`,
)

// summary describes what a job runs, in the fields that are set.
func summary(j *jobs.Job) string {
	if j == nil {
		return "no job"
	}
	var parts []string
	add := func(name string, v any) {
		if text := fmt.Sprint(v); !slices.Contains([]string{"", "[]", "map[]", "false"}, text) {
			parts = append(parts, name+"="+text)
		}
	}
	for _, i := range j.Inventory {
		add("inventory", strings.TrimPrefix(i.Value, folder+"/"))
	}
	add("limit", j.Limit)
	add("diff", j.Diff)
	add("vars", j.Vars)
	add("prompts", j.PromptNames())
	allowed := map[string]bool{
		"ref": j.Launch.Ref, "tags": j.Launch.Tags, "skip_tags": j.Launch.SkipTags, "verbosity": j.Launch.Verbosity, "inventory": len(j.Launch.Inventories) > 0,
	}
	maps.DeleteFunc(allowed, func(_ string, allows bool) bool { return !allows })
	add("launch", slices.Sorted(maps.Keys(allowed)))
	add("key", j.SSHKey)
	add("vault", j.Vault)
	add("secrets", j.Secrets)
	for _, name := range slices.Sorted(maps.Keys(j.Env)) {
		if v := j.Env[name]; v.Value != nil {
			add(strings.TrimPrefix(name, "ANSIBLE_"), *v.Value)
		} else {
			add(strings.TrimPrefix(name, "ANSIBLE_"), fmt.Sprintf("%s,file:%v", v.Secret, v.File))
		}
	}
	for _, s := range j.Schedules {
		add("schedule", fmt.Sprint("limit:", s.Limit.Value, ",check:", s.Check, ",", s.Vars))
	}
	return strings.Join(parts, " ")
}

func TestImportedJobRunsWhatAWXRuns(t *testing.T) {
	const (
		root    = "REMOTE_USER=root"
		staging = "inventory=staging.yml "
		daily   = " schedule=limit:,check:false,map[]"
	)
	one := func(workflow, node, related string) string {
		return `{"name": "w", ` + workflow + ` "related": {` + related + ` "workflow_nodes": [{` + node + ` $t}]}}`
	}
	two := func(workflow, node, related string) string {
		return `{"name": "w", ` + workflow + ` "related": {` + related + ` "workflow_nodes": [{$u, "related": {"success_nodes": [{$t}]}}, {` + node + ` $t}]}}`
	}
	for name, c := range map[string]struct{ template, related, workflow, job, want, note string }{
		"the default user is root": {job: "t", want: staging + root, note: "AWX does not check SSH host keys"},
		"passwords are connection defaults": {
			related: `"credentials": [{"name": "login", $ssh}]`,
			job:     "t", want: staging + "CONNECTION_PASSWORD_FILE=login-password,file:true " + root,
		},
		"an absent credential has no known user": {
			related: `"credentials": [{"name": "absent", $ssh}], "schedules": [{$daily}]`,
			job:     "t", want: staging + "key=absent", note: "The credential absent is not in the export",
		},
		"credentials of one name stop schedules": {
			related: `"credentials": [{"name": "twin", $ssh}], "schedules": [{$daily}]`,
			job:     "t", want: staging + "REMOTE_USER=ben", note: "several credentials named twin",
		},
		"a node's credential replaces all of the old one": {
			template: `"ask_credential_on_launch": true,`, related: `"credentials": [{"name": "key", $ssh}]`,
			workflow: one("", `"related": {"credentials": [{"name": "login", $ssh}]},`, ""),
			job:      "w", want: staging + "CONNECTION_PASSWORD_FILE=login-password,file:true " + root,
		},
		"a vault credential replaces the one with its ID": {
			template: `"ask_credential_on_launch": true,`,
			related:  `"credentials": [{"name": "v1", $vault}, {"name": "v3", $vault}], "schedules": [{$daily, "related": {"credentials": [{"name": "v2", $vault}]}}]`,
			job:      "t s", want: staging + "vault=[v3 v2] " + root + daily,
		},
		"a schedule's options need prompts": {
			related: `"schedules": [{$daily, "inventory": {"name": "production"}, "extra_data": {"x": 1}, "related": {"credentials": [{"name": "key", $ssh}]}}]`,
			job:     "t", want: staging + root + daily, note: "the inventory of s does not apply to t",
		},
		"empty and false options replace the template's": {
			template: `"limit": "web", "diff_mode": true, "ask_limit_on_launch": true, "ask_diff_mode_on_launch": true,`,
			related:  `"schedules": [{$daily, "limit": "", "diff_mode": false}]`,
			job:      "t s", want: staging + root + daily, note: "the empty limit of s replaces web",
		},
		"another branch needs the project's consent": {
			template: `"ask_scm_branch_on_launch": true,`, related: `"schedules": [{$daily, "scm_branch": "next"}]`,
			job: "t", want: staging + root + daily, note: "the scm_branch of s does not apply",
		},
		"a node answers only the survey": {
			template: `"survey_enabled": true,`, related: "$survey", workflow: one("", `"extra_data": {"size": "l", "x": 1},`, ""),
			job: "w", want: staging + "vars=map[size:l] " + root, note: "the variable x of the node t does not apply",
		},
		"a workflow does not ask its template's questions": {
			template: `"survey_enabled": true,`, related: "$survey", workflow: one("", "", `"schedules": [{$daily}],`),
			job: "w", want: staging + "vars=map[size:s] " + root + daily,
		},
		"an invalid answer is ignored": {
			template: `"survey_enabled": true, "ask_variables_on_launch": true,`, related: "$survey", workflow: two("", `"extra_data": {"size": "xl", "x": 1},`, ""),
			job: "w t", want: staging + "vars=map[x:1] prompts=[size] " + root, note: "the variable size of the node t does not apply",
		},
		"a workflow's variables always apply, and were literal": {
			workflow: one(`"extra_vars": "x: '{{ y }}'",`, "", ""),
			job:      "w", want: staging + "vars=map[x:{{ y }}] " + root, note: "The variable x is evaluated as a template",
		},
		"a workflow's schedule needs the prompt of the workflow": {
			template: `"ask_inventory_on_launch": true,`, workflow: one("", "", `"schedules": [{$daily, "inventory": {"name": "production"}}],`),
			job: "w", want: staging + root + daily, note: "the inventory of s does not apply to w",
		},
		"a workflow's schedule passes both prompts": {
			template: `"ask_limit_on_launch": true,`, workflow: one(`"ask_limit_on_launch": true,`, "", `"schedules": [{$daily, "limit": "web"}],`),
			job: "w", want: staging + root + " schedule=limit:web,check:false,map[]",
		},
		"a schedule's limit does not narrow every step": {
			workflow: two(`"ask_limit_on_launch": true,`, "", `"schedules": [{$daily, "limit": "web"}],`),
			job:      "w", note: "The schedule s changes options that only the jobs of the steps can have",
		},
		"a workflow offers only what its template accepts": {
			template: `"ask_tags_on_launch": true,`, workflow: one(`"ask_inventory_on_launch": true, "ask_tags_on_launch": true,`, "", ""),
			job: "w", want: staging + "launch=[tags] " + root,
		},
		"a workflow's password overrides the template's": {
			template: `"extra_vars": "db_password: a",`,
			workflow: two(`"survey_enabled": true,`, "", `"survey_spec": {"spec": [{"variable": "db_password", "type": "password", "required": true}]},`),
			job:      "w t", want: staging + root, note: "Results of set_stats do not override",
		},
		"different passwords are different secrets": {
			template: `"extra_vars": "db_password: a",`, workflow: one(`"extra_vars": "db_password: b",`, "", ""),
			job: "w", want: staging + "secrets=map[db_password:db_password-2] " + root,
		},
		"hidden passwords are different secrets": {
			template: `"extra_vars": "pin: $encrypted$",`, workflow: one(`"extra_vars": "pin: $encrypted$",`, "", ""),
			job: "w", want: staging + "secrets=map[pin:pin-2] " + root,
		},
		"a template's variable overrides a credential's, which has no defaults": {
			template: `"extra_vars": "site: own",`, related: `"credentials": [$api]`,
			job: "t", want: staging + "vars=map[site:own] " + root + " SITE=x",
		},
		"a source's credential sets no variables": {
			template: `"inventory": {"name": "cloud"},`, job: "t", want: "inventory=cloud-s.aws_ec2.yml " + root + " SITE=x",
		},
		"a replaced inventory takes its credential along": {
			template: `"inventory": {"name": "cloud"}, "ask_inventory_on_launch": true,`, workflow: one("", `"inventory": {"name": "staging"},`, ""),
			job: "w", want: staging + root,
		},
		"no inventory is not that of ansible.cfg": {
			template: `"inventory": null,`, related: `"schedules": [{$daily}]`, job: "t", want: "inventory=empty.yml " + root, note: "It has no inventory",
		},
		"a smart inventory is not that of ansible.cfg": {template: `"inventory": {"name": "smart"},`, job: "t", want: "inventory=empty.yml " + root},
		"a schedule supplies the missing inventory": {
			template: `"inventory": null, "ask_inventory_on_launch": true,`, related: `"schedules": [{$daily, "inventory": {"name": "staging"}}]`,
			job: "t s", want: staging + "launch=[inventory] " + root + daily,
		},
		"disabled hosts do not return with a source": {
			template: `"inventory": {"name": "reduced"},`, job: "t", want: "inventory=reduced.yml " + root, note: "Disabled hosts were omitted: off",
		},
		"a host's name is no range": {template: `"inventory": {"name": "range"},`, job: "t", want: "inventory=range.yml " + root, note: "g: {}\n  hosts: {}"},
		"an empty default overrides the template's variable": {
			template: `"extra_vars": "x: all", "survey_enabled": true,`, related: `"survey_spec": {"spec": [{"variable": "x", "type": "text", "default": ""}]}`,
			job: "t", want: staging + "prompts=[x] " + root, note: "x: {type: text}",
		},
		"an unanswered question was undefined": {
			template: `"survey_enabled": true,`, related: `"survey_spec": {"spec": [{"variable": "x", "type": "text"}]}`,
			job: "t", want: staging + "prompts=[x] " + root, note: "the variable x is empty. In AWX it was not set",
		},
		"on_failure after other nodes stops schedules": {
			workflow: `{"name": "w", "related": {"schedules": [{$daily}], "workflow_nodes": [
				{$u, "related": {"success_nodes": [{$t}], "failure_nodes": [{"identifier": "f"}]}}, {$t}, {$u, "identifier": "f"}]}}`,
			job: "w", note: "on_failure runs after any job fails",
		},
		"a failure node that waits for all parents is refused": {
			workflow: `{"name": "w", "related": {"workflow_nodes": [{$u, "related": {"success_nodes": [{$t}], "failure_nodes": [{"identifier": "f"}]}},
				{$t, "related": {"failure_nodes": [{"identifier": "f"}]}}, {$u, "identifier": "f", "all_parents_must_converge": true}]}}`,
			job: "w", want: "no job", note: "workflow w: It was not converted",
		},
	} {
		r := convert(t, launchParts.Replace(fmt.Sprintf(launchExport, c.template, c.related, c.workflow)))
		if got := summary(read(t, r)[c.job]); got != c.want || !strings.Contains(all(r), c.note) {
			t.Errorf("%s: expected %q with the text %q, got %q:\n%s", name, c.want, c.note, got, all(r))
		}
	}
}

func TestSemaphoreScheduleReplacesTheKeysWithTheInventory(t *testing.T) {
	r := convert(t, `{"meta": {}, "keys": [{"name": "key", "type": "ssh"}, {"name": "login", "type": "login_password"}],
		"inventories": [{"name": "a", "ssh_key": "key", "become_key": "login"}, {"name": "b", "ssh_key": "login"}],
		"templates": [{"name": "t", "playbook": "site.yml", "repository": "r", "inventory": "a"}],
		"schedules": [{"name": "s", "template": "t", "cron_format": "0 3 * * *", "task_params": {"inventory": "b"}}]}`)
	const want = "inventory=b.ini CONNECTION_PASSWORD_FILE=login,file:true schedule=limit:,check:false,map[]"
	if got := summary(read(t, r)["t s"]); got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}
