package importer

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
)

// longOptions are the long forms of the short options of ansible-playbook that take a value.
var longOptions = map[string]string{
	"-l": "--limit", "-t": "--tags", "-f": "--forks", "-e": "--extra-vars", "-i": "--inventory", "-u": "--user", "-T": "--timeout", "-c": "--connection", "-M": "--module-path",
}

// valueOptions are all long options that take a value.
var valueOptions = slices.AppendSeq(strings.Fields(`--skip-tags --vault-id --vault-password-file --private-key --start-at-task --become-method --become-user
	--ssh-common-args --ssh-extra-args --sftp-extra-args --scp-extra-args --become-password-file --connection-password-file --key-file
	--inventory-file --vault-pass-file`), maps.Values(longOptions))

// arguments converts the command-line arguments of a job.
func (c *conversion) arguments(p *project, j *job, args []string) {
	for i := 0; i < len(args); i++ {
		name, v, has := strings.Cut(args[i], "=")
		if !strings.HasPrefix(name, "-") {
			if book := local(args[i]); book != "" && (strings.HasSuffix(book, ".yml") || strings.HasSuffix(book, ".yaml")) {
				j.playbook = append([]string{book}, j.playbook...)
			} else {
				j.note("An argument that is not an option was omitted.")
			}
			continue
		}
		if len(args[i]) > 2 && longOptions[args[i][:2]] != "" { // -lweb
			name, v, has = args[i][:2], args[i][2:], true
		}
		name = cmp.Or(longOptions[name], name)
		if slices.Contains(valueOptions, name) && !has && i+1 < len(args) {
			i++
			v = args[i]
		}
		c.option(p, j, name, v)
	}
}

func (c *conversion) option(p *project, j *job, name, v string) {
	switch name {
	case "--limit":
		j.limit = v
	case "--tags":
		j.tags = append(j.tags, split(v, ",")...)
	case "--skip-tags":
		j.skipTags = append(j.skipTags, split(v, ",")...)
	case "--forks":
		if list, err := numbers([]string{v}, 1_000_000); err == nil {
			j.forks = list[0]
		}
	case "--become", "-b":
		j.setEnv("ANSIBLE_BECOME", envVar{Value: "true"})
	case "--force-handlers":
		j.setEnv("ANSIBLE_FORCE_HANDLERS", envVar{Value: "true"})
	case "--user":
		j.setEnv(remoteUser, envVar{Value: v})
	case "--become-user":
		j.setEnv("ANSIBLE_BECOME_USER", envVar{Value: v})
	case "--become-method":
		j.setEnv("ANSIBLE_BECOME_METHOD", envVar{Value: v})
	case "--check", "-C":
		j.check = true
	case "--diff", "-D":
		j.diff = true
	case "--syntax-check", "--list-hosts", "--list-tasks", "--list-tags":
		j.check = true
		j.note("It only inspected the playbook (%s). The closest equivalent is check mode.", name)
	case "--start-at-task":
		j.lack("Starting at a specific task is not supported.")
	case "--inventory", "--inventory-file":
		if name := local(v); name != "" || strings.Contains(v, ",") {
			j.inventory = append(j.inventory, v)
			return
		}
		j.lack("An inventory outside the project was omitted.")
	case "--extra-vars":
		c.extraVars(p, j, v)
	default:
		if strings.Trim(name, "-v") == "" {
			return
		}
		if !strings.HasPrefix(name, "--") {
			name = name[:2] // the rest may be its value
		}
		j.note("The argument %s is not supported. Settings in ansible.cfg also apply to jobs.", name)
	}
}

// extraVars reads variables as -e takes them.
func (c *conversion) extraVars(p *project, j *job, text string) {
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "@") {
		j.lack("The variables file %s was omitted. List it under vars_files in the playbook.", text[1:])
		return
	}
	if !strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "[") {
		pairs, err := playbook.ParseKV(text, false)
		if err != nil || pairs.Has("_raw_params") {
			j.lack("Some extra variable arguments could not be parsed and were omitted.")
			return
		}
		vars := map[string]any{}
		for key, v := range pairs.All() {
			name, _ := c.plain(key, 1)
			plain, err := c.plain(v, 1)
			if text, ok := name.(string); ok && err == nil {
				vars[text] = plain
			}
		}
		c.answer(p, j, vars, j.name)
		return
	}
	vars, err := c.variables(text)
	if err != nil {
		j.lack("Some extra variable arguments were omitted: %s.", err)
		return
	}
	c.answer(p, j, vars, j.name)
}

// split returns the trimmed parts of a text that are not empty.
func split(text, separator string) []string {
	var out []string
	for part := range strings.SplitSeq(text, separator) {
		if part = strings.TrimSpace(part); part != "" {
			out = append(out, part)
		}
	}
	return out
}
