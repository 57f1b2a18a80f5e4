package bootstrap

import (
	"fmt"
	"strings"
	"time"

	"volant/bootstrap/sshconfig"
	"volant/internal/py/shlex"
)

// givenKeyFile stands for the key of Options.PrivateKey among identity files.
const givenKeyFile = "/ansible_ssh_private_key"

// defaultTimeout is how long a host may take to answer.
const defaultTimeout = 10 * time.Second

// arguments returns the options of ssh in the order of ansible-core's connection plugin. For most
// keywords, the first value wins. Passwords are not included.
func arguments(o Options) ([]string, error) {
	var args []string
	add := func(k, v string) { args = append(args, "-o", k+"="+v) }
	words := func(variable, text string) error {
		w, err := shlex.Split(text)
		var c sshconfig.Command
		if err == nil {
			err = c.Parse(w)
		}
		if c.Refused != "" && !o.jump && !otherProgram(o) {
			err = fmt.Errorf("no task can run with the ssh option %s", c.Refused)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", variable, err)
		}
		args = append(args, w...)
		return nil
	}
	if o.PKCS11Provider != "" { // the password is a PIN, which no host may see
		add("KbdInteractiveAuthentication", "no")
		add("PreferredAuthentications", "publickey")
		add("PasswordAuthentication", "no")
		add("PKCS11Provider", o.PKCS11Provider)
	}
	if err := words("ansible_ssh_args", o.SSHArgs); err != nil {
		return nil, err
	}
	if o.NoHostKeyCheck {
		add("StrictHostKeyChecking", "no")
	}
	if o.Port != 0 {
		add("Port", fmt.Sprint(o.Port))
	}
	switch {
	case o.PrivateKey != "":
		add("IdentitiesOnly", "yes")
		add("IdentityFile", givenKeyFile)
	case o.PrivateKeyFile != "":
		add("IdentityFile", quoted(fromHome(o.HomeDir, o.PrivateKeyFile)))
	}
	if o.User != "" {
		add("User", quoted(o.User))
	}
	if !o.jump {
		timeout := defaultTimeout
		if o.Timeout > 0 {
			timeout = o.Timeout
		}
		add("ConnectTimeout", fmt.Sprint(max(1, int(timeout/time.Second))))
	}
	if err := words("ansible_ssh_common_args", o.CommonArgs); err != nil {
		return nil, err
	}
	if err := words("ansible_ssh_extra_args", o.ExtraArgs); err != nil {
		return nil, err
	}
	if all := strings.ToLower(strings.Join(args, " ")); o.ControlPath != "" && strings.Contains(all, "controlpersist") && !strings.Contains(all, "controlpath") {
		add("ControlPath", quoted(o.ControlPath))
	}
	return args, nil
}

// quoted quotes an ssh_config value that may contain spaces.
func quoted(s string) string { return `"` + s + `"` }

// fromHome expands a leading ~ in a path.
func fromHome(home, path string) string {
	if path == "~" || strings.HasPrefix(path, "~/") {
		return home + path[1:]
	}
	return path
}
