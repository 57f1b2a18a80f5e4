package relay

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/runspec"
)

// Limits of the variables of a host. Every run reads those of all hosts.
const (
	mostVariables     = 50
	maxVariablesSize  = 4 << 10 // bytes of JSON
	maxVariablesDepth = 8
)

// magicVariables are the names without the prefix ansible_ that Ansible sets itself, or takes as
// settings of the connection, of become or of templates.
var magicVariables = strings.Fields(`environment group_names groups hostvars inventory_dir inventory_file inventory_hostname
	inventory_hostname_short item lookup now omit play_hosts playbook_dir q query role_name role_names role_path role_uuid undef vars
	True False None true false none not`)

func checkVariables(variables model.HostVariables) error {
	if len(variables) > mostVariables {
		return model.AtField("variables", invalid("a host can have at most %d variables", mostVariables))
	}
	for _, name := range variables.Names() {
		lower := strings.ToLower(name)
		switch {
		case !groupForm.MatchString(name) || strings.HasPrefix(name, "_"):
			return model.AtField("variables", invalid("invalid variable name %.120q: use letters, digits and _, and start with a letter", name))
		case strings.HasPrefix(lower, "ansible_") || strings.HasPrefix(lower, "volant_"):
			return model.AtField("variables", invalid("the variable %s cannot be set: names that start with ansible_ or volant_ are reserved", name))
		case slices.Contains(magicVariables, name):
			return model.AtField("variables", invalid("the variable %s cannot be set: Ansible uses that name itself", name))
		}
		if problem := valueProblem(variables[name], 1); problem != "" {
			return model.AtField("variables", invalid("the variable %s %s", name, problem))
		}
	}
	text, err := json.Marshal(variables)
	if len(text) > maxVariablesSize {
		return model.AtField("variables", invalid("the variables of a host can have at most %d KiB as JSON", maxVariablesSize>>10))
	}
	return err
}

// refuseSecrets refuses a new value under the name of a secret. Variables are stored and shown as
// plain text.
func refuseSecrets(variables, stored model.HostVariables) error {
	for _, name := range variables.Names() {
		if record.SecretName(name) && !reflect.DeepEqual(variables[name], stored[name]) {
			return model.AtField("variables", invalid("the variable %s cannot be set: its name is that of a secret, and these variables are not encrypted; "+
				"use a vault or the secrets of the job", name))
		}
	}
	return nil
}

// valueProblem says what is wrong with a value, or returns "". It does not quote the value.
func valueProblem(v any, depth int) string {
	var items []any
	switch v := v.(type) {
	case string:
		if store.CleanText(v) != v {
			return "is not valid text"
		}
	case []any:
		items = v
	case map[string]any:
		for key, item := range v {
			// Keys cannot be marked as unsafe, and __ansible_vault and its like are such marks.
			if strings.Contains(key, "{") || strings.HasPrefix(key, "#jinja2") || strings.HasPrefix(key, "__ansible") {
				return "has a key that contains { or starts with #jinja2 or __ansible"
			}
			items = append(items, key, item)
		}
	}
	if len(items) > 0 && depth > maxVariablesDepth {
		return fmt.Sprintf("is nested more than %d levels deep", maxVariablesDepth)
	}
	for _, item := range items {
		if problem := valueProblem(item, depth+1); problem != "" {
			return problem
		}
	}
	return ""
}

// literal keeps all strings in a value from being evaluated as templates.
func literal(v any) any {
	switch v := v.(type) {
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = literal(item)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(v))
		for key, item := range v {
			out[key] = literal(item)
		}
		return out
	}
	return runspec.Literal(v)
}

// ParseVariables reads variables from texts of the form NAME=TEXT, or JSON objects. Later ones win.
func ParseVariables(texts ...string) (model.HostVariables, error) {
	all := model.HostVariables{}
	for _, text := range texts {
		if strings.HasPrefix(strings.TrimSpace(text), "{") {
			var object model.HostVariables
			if json.Unmarshal([]byte(text), &object) != nil { // the error may quote a value
				return nil, invalid("the variables are not a valid JSON object")
			}
			maps.Copy(all, object)
			continue
		}
		name, value, found := strings.Cut(text, "=")
		if !found {
			return nil, invalid("a variable must be given as NAME=TEXT, or in a JSON object")
		}
		all[name] = value
	}
	return all, nil
}

// HostChange changes the groups or variables of a host in place.
type HostChange func(*model.EnrolledHost) error

// Configure changes the groups and variables of some hosts. It changes all of them or none.
func (h *Hosts) Configure(ctx context.Context, names []string, change HostChange) error {
	defer h.Changed()
	return h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
		var changed []string
		for _, name := range sorted(names) {
			stored, err := configure(ctx, tx, name, change)
			if err != nil {
				return fmt.Errorf("%.220s: %w", name, err)
			}
			if stored != "" {
				changed = append(changed, stored)
			}
		}
		return runindex.MarkConfigured(ctx, tx, changed, h.Now())
	})
}

// configure returns the stored name of the host, or "" if nothing has changed.
func configure(ctx context.Context, tx *store.Tx, name string, change HostChange) (string, error) {
	before, err := tx.EnrolledHostNamed(ctx, store.CleanText(name))
	if before == nil {
		return "", cmp.Or(err, missingHost(ctx, tx.Reader, name))
	}
	if before.ByRun {
		return "", invalid("A run has added this host, so it is not in %s.", jobs.Enrolled)
	}
	host := *before
	host.Groups = slices.Clone(before.Groups)
	host.Variables = model.HostVariables{}
	maps.Copy(host.Variables, before.Variables)
	if err := change(&host); err != nil {
		return "", err
	}
	host.Groups = sorted(host.Groups)
	if err := cmp.Or(checkGroups(host.Groups), checkVariables(host.Variables), refuseSecrets(host.Variables, before.Variables)); err != nil {
		return "", err
	}

	var changes []string
	if !slices.Equal(host.Groups, sorted(before.Groups)) {
		changes = append(changes, "groups: "+cmp.Or(strings.Join(host.Groups, ", "), "none"))
		if err := tx.SetEnrolledHostGroups(ctx, host); err != nil {
			return "", err
		}
	}
	if changed := describeVariables(before.Variables, host.Variables); len(changed) > 0 {
		changes = append(changes, changed...)
		if err := tx.SetEnrolledHostVariables(ctx, host); err != nil {
			return "", err
		}
	}
	if len(changes) == 0 {
		return "", nil
	}
	return host.Name, auth.Audit(ctx, tx, "host configured", host.Name, strings.Join(changes, "; "))
}

// describeVariables names the variables that differ. It has no values, since any may be a secret.
func describeVariables(before, after model.HostVariables) (changes []string) {
	set := slices.DeleteFunc(after.Names(), func(name string) bool {
		old, had := before[name]
		return had && reflect.DeepEqual(old, after[name])
	})
	if len(set) > 0 {
		changes = append(changes, "variables set: "+strings.Join(set, ", "))
	}
	removed := slices.DeleteFunc(before.Names(), func(name string) bool {
		_, has := after[name]
		return has
	})
	if len(removed) > 0 {
		changes = append(changes, "variables removed: "+strings.Join(removed, ", "))
	}
	return changes
}
