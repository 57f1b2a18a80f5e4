package undocmd

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/record"
	"volant/internal/atomicfile"
	"volant/internal/py/argparse"
)

// hostOptions say how hosts are reached. What they leave open is taken from a recorded run.
type hostOptions struct {
	cli.VerbosityOptions
	Inventory          []string `short:"i" sep:"none" help:"Inventory to use instead of the recorded one. Can be repeated."`
	ExtraVars          []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	JSON               bool     `help:"Print JSON."`
	cli.VaultOptions   `group:"Vault options"`
	cli.ConnectOptions `group:"Connection options"`
	cli.BecomeOptions  `group:"Privilege escalation options"`

	forks int // of a recorded run; 0 if it had no such option
}

// textOption is an option with one value.
type textOption struct {
	name  string
	value *string
	file  bool
}

func (o *hostOptions) texts() []textOption {
	return []textOption{
		{"--user", &o.User, false},
		{"--connection", &o.Connection, false},
		{"--ssh-common-args", &o.SSHCommonArgs, false},
		{"--ssh-extra-args", &o.SSHExtraArgs, false},
		{"--become-method", &o.BecomeMethod, false},
		{"--become-user", &o.BecomeUser, false},
		{"--private-key", &o.PrivateKey, true},
		{"--connection-password-file", &o.ConnectionPasswordFile, true},
		{"--become-password-file", &o.BecomePasswordFile, true},
	}
}

// resolve applies absolute to every file name, so that the options hold in another directory.
func (o *hostOptions) resolve(absolute func(string) string) {
	file := func(name string) string {
		if name == "" || name == "-" {
			return name
		}
		return absolute(name)
	}
	for _, t := range o.texts() {
		if t.file {
			*t.value = file(*t.value)
		}
	}
	for i, source := range o.Inventory {
		if _, err := os.Stat(absolute(source)); err == nil || !strings.Contains(source, ",") {
			o.Inventory[i] = file(source)
		}
	}
	for i, v := range o.ExtraVars {
		if name, ok := strings.CutPrefix(v, "@"); ok {
			o.ExtraVars[i] = "@" + file(name)
		}
	}
	for i, name := range o.VaultPasswordFile {
		o.VaultPasswordFile[i] = file(name)
	}
	for i, id := range o.VaultID {
		if name := vaultSource(id); !strings.HasPrefix(name, "prompt") {
			o.VaultID[i] = strings.TrimSuffix(id, name) + file(name)
		}
	}
}

// vaultSource is the file of a vault ID, or its word for a prompt.
func vaultSource(id string) string { return id[strings.IndexByte(id, '@')+1:] }

// recordedOptions reads the options of a recorded command line.
func recordedOptions(app *cli.App, s *record.Summary) *hostOptions {
	grammar := app.Commands["playbook"].Grammar // it has all that an undo records
	if c := app.Commands[s.Command]; c != nil && c.Grammar != nil {
		grammar = c.Grammar
	}
	return optionsOf(grammar.Glance(s.Args), s)
}

func optionsOf(line *argparse.Result, s *record.Summary) *hostOptions {
	o := &hostOptions{ExtraVars: line.Values("--extra-vars")}
	if s.Hosts != nil {
		o.Inventory = slices.Clone(s.Inventory)
	}
	for _, t := range o.texts() {
		*t.value = line.Last(t.name)
	}
	for name, flag := range o.flags() {
		*flag = len(line.Values(name)) > 0
	}
	o.VaultID, o.VaultPasswordFile = line.Values("--vault-id"), line.Values("--vault-password-file")
	o.Timeout, _ = strconv.Atoi(line.Last("--timeout")) // 0 without one
	o.forks, _ = strconv.Atoi(line.Last("--forks"))
	return o
}

func (o *hostOptions) flags() map[string]*bool {
	return map[string]*bool{"--become": &o.Become, "--ask-pass": &o.AskPass, "--ask-become-pass": &o.AskBecomePass, "--ask-vault-password": &o.AskVaultPassword}
}

// reusable reports whether a recorded file can be read again. A descriptor was the other process's.
func reusable(path string) bool {
	_, err := os.Stat(path)
	return err == nil && atomicfile.Descriptor(path) < 0
}

// inherit fills in what o leaves open from a recorded run. It returns the run's options that o
// does not replace, and that cannot be repeated because the record lacks their secrets.
func (o *hostOptions) inherit(from *hostOptions) (missing []string) {
	if len(o.Inventory) == 0 {
		o.Inventory = slices.DeleteFunc(from.Inventory, func(source string) bool { return atomicfile.Descriptor(source) >= 0 })
	}
	replaced := map[string]bool{"--connection-password-file": o.AskPass, "--become-password-file": o.AskBecomePass}
	recorded := from.texts()
	for i, t := range o.texts() {
		switch was := *recorded[i].value; {
		case *t.value != "" || was == "" || replaced[t.name]:
		case strings.Contains(was, record.Hidden) || t.file && !reusable(was):
			missing = append(missing, t.name)
		default:
			*t.value = was
		}
	}
	o.Become = o.Become || from.Become
	if o.Timeout == 0 {
		o.Timeout = from.Timeout
	}
	if from.AskPass && !o.AskPass && o.ConnectionPasswordFile == "" {
		missing = append(missing, "--ask-pass")
	}
	if from.AskBecomePass && !o.AskBecomePass && o.BecomePasswordFile == "" {
		missing = append(missing, "--ask-become-pass")
	}
	return slices.Concat(missing, o.inheritVault(from), o.inheritVariables(from))
}

func (o *hostOptions) hasVault() bool {
	return o.AskVaultPassword || len(o.VaultID)+len(o.VaultPasswordFile) > 0
}

func (o *hostOptions) inheritVault(from *hostOptions) (missing []string) {
	if o.hasVault() {
		return nil
	}
	if from.AskVaultPassword {
		missing = append(missing, "--ask-vault-password")
	}
	for _, id := range from.VaultID {
		if reusable(vaultSource(id)) {
			o.VaultID = append(o.VaultID, id)
		} else {
			missing = append(missing, "--vault-id "+id)
		}
	}
	for _, file := range from.VaultPasswordFile {
		if reusable(file) {
			o.VaultPasswordFile = append(o.VaultPasswordFile, file)
		} else {
			missing = append(missing, "--vault-password-file "+file)
		}
	}
	return missing
}

// inheritVariables takes the files of -e. Of other variables, a record has only the names.
func (o *hostOptions) inheritVariables(from *hostOptions) (missing []string) {
	var files []string
	given := record.Arguments([]string{"-e", strings.Join(o.ExtraVars, " ")})[1]
	for _, v := range from.ExtraVars {
		switch name, ok := strings.CutPrefix(v, "@"); {
		case ok && reusable(name):
			files = append(files, v)
		case len(o.ExtraVars) == 0 || !ok && !strings.Contains(given, v):
			missing = append(missing, "-e "+strings.ReplaceAll(v, record.Hidden, "..."))
		}
	}
	o.ExtraVars = append(files, o.ExtraVars...)
	return missing
}

// args is the options' command line, for the record of an undo.
func (o *hostOptions) args() []string {
	var out []string
	add := func(name string, values ...string) {
		for _, v := range values {
			if v != "" {
				out = append(out, name+"="+v)
			}
		}
	}
	for name, flag := range o.flags() {
		if *flag {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	add("--inventory", o.Inventory...)
	for _, t := range o.texts() {
		add(t.name, *t.value)
	}
	if o.Timeout > 0 {
		add("--timeout", strconv.Itoa(o.Timeout))
	}
	add("--vault-id", o.VaultID...)
	add("--vault-password-file", o.VaultPasswordFile...)
	add("--extra-vars", o.ExtraVars...)
	return out
}

func (o *hostOptions) request() run.Request {
	return run.Request{Login: cli.Login(o.ConnectOptions, o.BecomeOptions), Inventory: o.Inventory, ExtraVars: o.ExtraVars}
}
