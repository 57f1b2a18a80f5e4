package reach

import (
	"cmp"
	"context"
	"strings"
	"time"

	"volant/bootstrap"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// sshOptions fills in how to log in to the host: what ansible-core's connection
// plugin of that name would do.
func (h *Host) sshOptions(ctx context.Context, plugin string, o *bootstrap.Options) error {
	own := aliases(plugin)
	login := &h.set.Login
	var bad firstError
	o.Log = h.set.Log
	o.Host = h.address(ctx, own, &bad)
	for _, f := range [...]struct {
		to           *string
		plugin, name string
		given        any
	}{
		{&o.User, own, "remote_user", h.above(own, "remote_user", h.keywords.RemoteUser, "DEFAULT_REMOTE_USER")},
		{&o.Password, own, "password", given(login.Password)},
		{&o.PrivateKeyFile, own, "private_key_file", h.above(own, "private_key_file", login.PrivateKey, "DEFAULT_PRIVATE_KEY_FILE")},
		{&o.SSHArgs, "ssh", "ssh_args", nil},
		{&o.CommonArgs, "ssh", "ssh_common_args", given(login.SSHCommonArgs)},
		{&o.ExtraArgs, "ssh", "ssh_extra_args", given(login.SSHExtraArgs)},
		{&o.Executable, "ssh", "ssh_executable", nil},
		{&o.PrivateKey, "ssh", "private_key", nil},
		{&o.Passphrase, "ssh", "private_key_passphrase", nil},
		{&o.PKCS11Provider, "ssh", "pkcs11_provider", nil},
		{&o.PasswordPrompt, "ssh", "sshpass_prompt", nil},
		{&o.ControlPath, "ssh", "control_path", nil},
	} {
		v, err := h.optionText(ctx, "connection", f.plugin, f.name, f.given)
		*f.to = v
		bad.keep(err)
	}
	if v := h.variable(ctx, "ansible_password"); o.Password == "" && v != nil { // an empty ansible_ssh_password
		o.Password = value.Str(v)
	}
	if login.PrivateKeyText != "" && o.PrivateKeyFile == login.PrivateKey && o.PrivateKey == "" {
		o.PrivateKey, o.PrivateKeyFile = login.PrivateKeyText, ""
	}
	o.Password = firstLine(o.Password)
	h.secret(o.Password, o.Passphrase, o.PrivateKey)
	var err error
	if own == "ssh" {
		mechanism, err := h.optionText(ctx, "connection", own, "password_mechanism", nil)
		bad.keep(err)
		if mechanism == "disable" {
			o.Password = ""
		}
	} else {
		command, err := h.optionText(ctx, "connection", own, "proxy_command", nil)
		bad.keep(err)
		if command != "" { // first, so that it counts
			o.SSHArgs = "-o " + shlex.Quote("ProxyCommand="+command) + " " + o.SSHArgs
		}
	}
	if o.ControlPath != "" { // written for Python's % operator
		dir, err := h.optionText(ctx, "connection", "ssh", "control_path_dir", nil)
		bad.keep(err)
		o.ControlPath = strings.NewReplacer("%%", "%", "%(directory)s", dir).Replace(o.ControlPath)
	}
	o.Port, err = h.port(ctx, own)
	bad.keep(err)
	o.Timeout, err = h.timeout(ctx, own)
	bad.keep(err)
	check, err := h.optionBool(ctx, "connection", own, "host_key_checking")
	bad.keep(err)
	o.NoHostKeyCheck = !check
	o.Retries, err = h.optionInt(ctx, "connection", "ssh", "reconnection_retries", nil)
	bad.keep(err)
	o.SSH, err = h.Text(ctx, "volant_ssh")
	bad.keep(err)
	if c := h.set.Config; o.SSH == "" && c != nil {
		o.SSH = c.String("VOLANT_SSH")
	}
	if !bootstrap.KnownSSH(o.SSH) {
		bad.keep(invalid(o.SSH, "volant_ssh"))
	}
	return bad.err
}

// aliases is the plugin of ansible-core whose names for address, user, password and key count.
func aliases(plugin string) string {
	if strings.HasPrefix(plugin, "paramiko") {
		return "paramiko_ssh"
	}
	return "ssh"
}

// address returns the host's address, which defaults to its name.
func (h *Host) address(ctx context.Context, plugin string, bad *firstError) string {
	names := []string{"ansible_paramiko_host", "ansible_ssh_host", "ansible_host"}
	if plugin == "ssh" {
		names = names[1:]
	}
	s, err := h.Text(ctx, names...)
	bad.keep(err)
	return cmp.Or(s, h.name)
}

// port returns 0 if nothing sets it, so that ssh_config may.
func (h *Host) port(ctx context.Context, plugin string) (int, error) {
	var v any
	var err error
	if plugin == "paramiko_ssh" {
		v, err = h.Value(ctx, "ansible_paramiko_port")
	}
	if v == nil && err == nil {
		var keyword any
		if h.keywords.Port != 0 {
			keyword = int64(h.keywords.Port)
		}
		if keyword == nil && plugin == "paramiko_ssh" {
			keyword = h.configured(plugin, "port")
		}
		v, err = h.option(ctx, "connection", "ssh", "port", keyword)
	}
	if v == nil || err != nil {
		return 0, err
	}
	n, ok := toInt(v)
	if !ok || n < 0 || n > 65535 {
		return 0, invalid(v, "ansible_port")
	}
	return n, nil
}

// timeout is how long connecting may take; less than a second is the default.
func (h *Host) timeout(ctx context.Context, plugin string) (time.Duration, error) {
	names := []string{"ansible_paramiko_timeout", "ansible_ssh_timeout", "ansible_timeout"}
	if plugin == "ssh" {
		names = names[1:]
	}
	v, err := h.Value(ctx, names...)
	if v == nil && err == nil && plugin == "paramiko_ssh" && !h.set.Login.timeoutGiven {
		v = h.configured(plugin, "timeout")
	}
	if v == nil || err != nil {
		return h.set.Login.Timeout, err
	}
	n, err := playbook.Coerce(playbook.Timeout, v, value.Pos{})
	if err != nil {
		return 0, playbook.KeywordError(playbook.Timeout, value.Pos{}, err)
	}
	if n, _ := n.(int64); n > 0 {
		return time.Duration(n) * time.Second, nil
	}
	return h.set.Login.Timeout, nil
}
