package connections

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/config"
)

// pluginPrograms has the program of each plugin.
var pluginPrograms = map[string]string{
	"containers.podman.buildah": "buildah", "containers.podman.podman": "podman", "community.docker.docker": "docker",
	"community.general.chroot": "chroot", "community.general.incus": "incus", "community.general.lxd": "lxc",
	"kubernetes.core.kubectl": "kubectl",
}

// recorder prints its name and arguments with a tab after each, and starts nothing. It answers the
// question for docker's version.
const recorder = `case " $* " in *" version "*) echo 28.0.0; exit;; esac
printf '%s\n' "$(printf '%s\t' "${0##*/}" "$FLAVOR" "$@")" >>"$HOME/calls"
exit 1`

// sample returns a value of an option that differs for each n, or "" if another test has the
// option.
func sample(plugin, option string, n int) string {
	switch option {
	case "kubectl_token", "kubectl_password": // they must not be arguments
		return ""
	case "validate_certs": // any other value is left to the plugin
		return ""
	case "privileged", "disable_root_check":
		return "true"
	case "container_timeout":
		return "20"
	case "extra_env", "kubectl_local_env_vars":
		return fmt.Sprintf("{FLAVOR: 'a b%d'}", n)
	case "chroot_exe", "podman_executable":
		return fmt.Sprintf("other%d", n%2)
	case "kubectl_extra_args", "docker_extra_args", "podman_extra_args":
		return fmt.Sprintf("--extra x%d", n)
	case "remote_addr":
		if plugin == "chroot" {
			return fmt.Sprintf("root%d", n%2)
		}
	}
	return fmt.Sprintf("%s%d.example", option, n)
}

// commands returns the sorted commands of a run whose last argument has the text, without it.
func (o outcome) commands(text string) (commands []string) {
	for _, call := range o.calls {
		words := strings.Split(strings.TrimSuffix(call, "\t\n"), "\t")
		if !strings.Contains(words[len(words)-1], text) {
			continue
		}
		words = words[:len(words)-1]
		if words[0] == "podman" || strings.HasPrefix(words[0], "other") { // the plugin sends no input
			words = slices.DeleteFunc(words, func(word string) bool { return word == "-i" })
		}
		if words[0] == "kubectl" { // the order of its flags has no meaning
			flags := words[2:slices.Index(words, "exec")]
			pairs := slices.SortedFunc(slices.Chunk(slices.Clone(flags), 2), slices.Compare)
			copy(flags, slices.Concat(pairs...))
		}
		commands = append(commands, strings.Join(words, " | "))
	}
	slices.Sort(commands)
	return slices.Compact(commands)
}

// TestCommandLines compares the command that each real plugin builds with Volant's, for every
// source of every option. The programs only record their arguments.
func TestCommandLines(t *testing.T) {
	p := newProject(t)
	for _, program := range []string{"other0", "other1"} {
		p.script(program, recorder)
	}
	var variables, plain strings.Builder
	var environ []string
	sections, n := map[string]map[string]string{}, 0
	for name, program := range pluginPrograms {
		p.script(program, recorder)
		plugin := name[strings.LastIndexByte(name, '.')+1:]
		host := func(inventory *strings.Builder, entries ...string) {
			n++
			p.File(fmt.Sprintf("%s%d/bin/sh", plugin, n), "") // for chroot
			fmt.Fprintf(inventory, "    %s%d: {ansible_connection: %s, %s}\n", plugin, n, name, strings.Join(entries, ", "))
		}
		host(&plain)
		host(&variables, "ansible_ssh_host: root0", "ansible_ssh_user: ssh")
		host(&variables, "ansible_ssh_host: root0", "ansible_host: root1", "ansible_ssh_user: ssh", "ansible_user: plain")
		host(&variables, "ansible_user: root", "ansible_shell_executable: /bin/bash")
		for _, option := range config.ConnectionOptions(plugin) {
			if sample(plugin, option.Name, 0) == "" {
				continue
			}
			var all []string
			for _, variable := range option.Vars {
				if variable == "ansible_podman_host" { // the plugin documents it, but ignores it
					continue
				}
				all = append(all, variable+": "+sample(plugin, option.Name, n))
				host(&variables, all[len(all)-1], "ansible_port: 1")
				if strings.HasSuffix(option.Name, "_become_method") {
					host(&variables, all[len(all)-1], "ansible_user: app")
				}
			}
			host(&variables, all...)
			for _, name := range option.Env {
				n++
				environ = append(environ, name+"="+sample(plugin, option.Name, n))
			}
			for _, entry := range option.Ini {
				if sections[entry.Section] == nil {
					sections[entry.Section] = map[string]string{}
				}
				n++
				sections[entry.Section][entry.Key] = sample(plugin, option.Name, n)
			}
		}
	}
	var ini strings.Builder
	for section, entries := range sections {
		fmt.Fprintf(&ini, "[%s]\n", section)
		for key, text := range entries {
			fmt.Fprintf(&ini, "%s = %s\n", key, text)
		}
	}
	p.File("root0/bin/sh", "")
	p.File("root1/bin/sh", "")
	p.sh("chmod +x */bin/sh")
	p.File("variables.yml", "all:\n  hosts:\n"+variables.String())
	p.File("plain.yml", "all:\n  hosts:\n"+plain.String())
	const play = "- {hosts: %s, gather_facts: false, tasks: [{raw: MARK, args: {executable: '{{ ansible_shell_executable }}'}, %s}]}\n"
	p.File("site.yml", fmt.Sprintf(play, "all", ""))
	p.File("keyword.yml", fmt.Sprintf(play, "all", "remote_user: keyword"))
	p.File("delegate.yml", fmt.Sprintf(play, "localhost", `delegate_to: "{{ item }}", loop: "{{ groups.all }}"`))
	file := "ANSIBLE_CONFIG=" + p.File("options.cfg", ini.String())

	for name, test := range map[string]struct {
		environ []string
		args    string
	}{
		"variables":     {nil, "-i variables.yml site.yml"},
		"configuration": {[]string{file}, "-i plain.yml site.yml"},
		"environment":   {append(environ, file), "-i plain.yml site.yml"},
		"command line":  {environ, "-i plain.yml site.yml -u flag"},
		"keyword":       {nil, "-i plain.yml keyword.yml -u flag"},
		"delegation":    {nil, "-i plain.yml delegate.yml"},
	} {
		t.Run(name, func(t *testing.T) {
			p := p.in(t)
			p.Env = slices.Concat(p.Env, test.environ)
			reference := p.ansible(strings.Fields(test.args)...)
			want := reference.commands("MARK")
			if len(want) < len(pluginPrograms) {
				t.Fatalf("expected a command of each plugin, got %q:\n%s", want, reference.out)
			}
			p.Env = append(p.Env, "VOLANT_AGENT_FALLBACK=false")
			if diff := cmp.Diff(want, p.volant(strings.Fields(test.args)...).commands("IFS= read")); diff != "" {
				t.Errorf("the commands differ (-ansible-core +volant):\n%s", diff)
			}
			t.Logf("compared %d commands", len(want))
		})
	}
}

// TestOptionsAreComplete checks that Volant knows every source that the real plugins document.
func TestOptionsAreComplete(t *testing.T) {
	p := newProject(t)
	for name := range pluginPrograms {
		documented := strings.Fields(p.sh(p.core + "/bin/ansible-doc --type connection --json " + name + ` 2>/dev/null |
			jq -r '.[].doc.options | to_entries[] | .key as $option | .value | ((.vars // [])[].name, (.env // [])[].name, ((.ini // [])[] | .section + "." + .key))
				| select(. != "inventory_hostname") | $option + ":" + .'`))
		var known []string
		for _, option := range config.ConnectionOptions(name[strings.LastIndexByte(name, '.')+1:]) {
			for _, source := range slices.Concat(option.Vars, option.Env) {
				known = append(known, option.Name+":"+source)
			}
			for _, entry := range option.Ini {
				known = append(known, option.Name+":"+entry.Section+"."+entry.Key)
			}
		}
		if diff := cmp.Diff(slices.Sorted(slices.Values(documented)), slices.Sorted(slices.Values(known))); diff != "" {
			t.Errorf("the options of %s differ (-documented +known):\n%s", name, diff)
		}
	}
}
