package reach

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// This file has the command of each pipePlugin. TestCommandLines in e2e/connections compares them
// with those of the real plugins.

func (p *pipe) custom() []string {
	p.host = cmp.Or(p.plainText("ansible_command_host", "ansible_host"), p.name)
	p.user = cmp.Or(p.plainText("ansible_command_user", "ansible_user"), p.keywords.RemoteUser)
	words := p.shellWords("volant_command", p.plainText("volant_command"))
	if len(words) == 0 || strings.TrimSpace(words[0]) == "" {
		p.keep(errors.New("the connection 'command' needs volant_command"))
	}
	return words
}

func (p *pipe) plainText(variables ...string) string {
	s, err := p.Text(p.ctx, variables...)
	p.keep(err)
	return s
}

func (p *pipe) flag(option string) bool {
	on, err := p.optionBool(p.ctx, "connection", p.plugin, option)
	p.keep(err)
	return on
}

func (p *pipe) chroot() []string {
	p.host, p.user = p.playAddress(), p.playUser()
	program := p.text("chroot_exe")
	if program == "chroot" && os.Geteuid() != 0 && !p.flag("disable_root_check") {
		p.keep(errors.New("the connection 'chroot' requires root, unless its option disable_root_check is set"))
	}
	return []string{program, p.host, p.text("executable"), "-c"}
}

func (p *pipe) docker() []string {
	p.loginFromOptions()
	if p.user == "" {
		p.user = p.playUser()
	}
	var fromCommandLine any
	if login := &p.set.Login; login.timeoutGiven {
		fromCommandLine = int64(login.Timeout.Seconds())
	}
	seconds, err := p.optionInt(p.ctx, "connection", p.plugin, "container_timeout", fromCommandLine)
	p.keep(err)
	p.options.Timeout = time.Duration(seconds) * time.Second

	args := append([]string{"docker"}, p.spaceWords("docker_extra_args")...)
	args = append(args, "exec")
	if p.user != "" {
		args = append(args, "-u", p.user)
	}
	for _, variable := range p.environment("extra_env") {
		args = append(args, "-e", variable)
	}
	if dir := p.raw("working_dir"); dir != nil {
		args = append(args, "-w", value.Str(dir))
	}
	if p.flag("privileged") {
		args = append(args, "--privileged")
	}
	return append(args, "-i", p.host, p.shell(), "-c")
}

// environment returns a mapping of strings as NAME=VALUE.
func (p *pipe) environment(option string) (variables []string) {
	for k, v := range p.mapping(option).All() {
		name, nameIsText := value.Text(k)
		text, isText := value.Text(v)
		if !nameIsText || !isText {
			p.keep(fmt.Errorf("the entry %s of the option %s must be a string; put it in quotes", value.Repr(k), option))
		}
		variables = append(variables, name+"="+text)
	}
	return variables
}

func (p *pipe) podman() []string {
	p.host, p.user = cmp.Or(textOf(p.argument("ansible_podman_host")), p.playAddress()), p.playUser()
	args := append([]string{p.text("podman_executable")}, p.shellWords("podman_extra_args", p.text("podman_extra_args"))...)
	args = append(args, "exec", "-i")
	if p.user != "" {
		args = append(args, "--user", p.user)
	}
	return append(args, p.host, p.shell(), "-c")
}

func (p *pipe) buildah() []string {
	p.host, p.user = p.playAddress(), p.playUser()
	p.options.Paced = true
	args := []string{"buildah", "run"}
	if p.user != "" && p.user != "root" { // for root, the plugin keeps the user of the image
		args = append(args, "--user", p.user)
	}
	return append(args, p.host, p.shell(), "-c")
}

func (p *pipe) incus() []string { return p.instance("incus") }

func (p *pipe) lxd() []string { return p.instance("lxc") }

// instance returns the command for Incus or LXD.
func (p *pipe) instance(program string) []string {
	p.loginFromOptions()
	p.host, _, _ = strings.Cut(p.host, ".") // the name of an instance has no domain
	args := []string{program}
	if project := p.text("project"); project != "" || p.plugin == "incus" {
		args = append(args, "--project", project)
	}
	args = append(args, "exec", p.text("remote")+":"+p.host, "--")
	if p.user != "root" {
		args = append(args, p.text(p.plugin+"_become_method"), p.user, "-c")
	}
	return append(args, p.text("executable"), "-c")
}

// kubectlFlags are the options that are passed to kubectl as they are, in the plugin's order.
var kubectlFlags = []struct{ option, flag string }{
	{"kubectl_namespace", "-n"},
	{"kubectl_context", "--context"},
	{"kubectl_host", "--server"},
	{"kubectl_username", "--username"},
	{"client_cert", "--client-certificate"},
	{"client_key", "--client-key"},
	{"ca_cert", "--certificate-authority"},
}

func (p *pipe) kubectl() []string {
	p.host = cmp.Or(p.text("kubectl_pod"), p.playAddress())
	k := &bootstrap.Kubectl{Token: textOf(p.raw("kubectl_token")), Password: textOf(p.raw("kubectl_password"))}
	p.secret(k.Token, k.Password)
	if kubeconfig, ok := p.value("kubectl_kubeconfig").(*value.Dict); ok {
		var err error
		k.Config, err = pyjson.Encode(kubeconfig)
		p.keep(err)
	} else {
		k.ConfigFile = p.text("kubectl_kubeconfig")
	}
	k.Environ = p.environment("kubectl_local_env_vars")
	for _, f := range kubectlFlags {
		if v := p.value(f.option); v != nil && value.Truth(v) {
			k.Flags = append(k.Flags, f.flag, value.Str(v))
		}
	}
	k.Flags = append(k.Flags, p.spaceWords("kubectl_extra_args")...)
	p.options.Kubectl = k

	// The plugin would show a secret among its arguments, only to fail in the same way.
	hasSecret := k.Token != "" || k.Password != ""
	p.options.FailureIsFinal = hasSecret && p.shell() == defaultShell && p.raw("validate_certs") == nil

	args := []string{"kubectl", "exec", "-i", p.host}
	if container := p.text("kubectl_container"); container != "" {
		args = append(args, "-c", container)
	}
	return append(args, "--", p.shell(), "-c")
}
