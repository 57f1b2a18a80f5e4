package jobs

import (
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/config"
	"volant/controller/project/yamlfile"
	"volant/internal/lazyregexp"
)

const (
	// MaxEnvValue is the size in bytes of the longest variable that is not a file. Linux allows 128 KiB.
	MaxEnvValue = 100 << 10
	// MaxEnv is the most variables of a job.
	MaxEnv = 200
)

// EnvVar is an environment variable of a job. A single value is short for {value: ...}.
type EnvVar struct {
	Line   int `yaml:"-"`
	Column int `yaml:"-"`

	Value  *string `yaml:"value" doc:"A literal value; templates are not evaluated"`
	Secret string  `yaml:"secret" doc:"The secret that holds the value"`
	File   bool    `yaml:"file" doc:"Write the value to a temporary file and set the variable to its path"`
}

// SetPosition implements yamlfile.Placed.
func (v *EnvVar) SetPosition(line, column int) { v.Line, v.Column = line, column }

// Expand implements yamlfile.Short.
func (v *EnvVar) Expand(n *yaml.Node) {
	if n.ShortTag() != "!!null" {
		v.Value = new(n.Value)
	}
}

var envName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]{0,199}$`)

// reservedEnv returns why a job cannot set a variable, or "".
func reservedEnv(name string) string {
	switch name {
	case "HOME", "USER", "LOGNAME", "SUDO_USER":
		return "the server sets the user of a run"
	case "ANSIBLE_CONFIG":
		return "a run uses the project's ansible.cfg"
	case "ANSIBLE_COLLECTIONS_PATH", "ANSIBLE_ROLES_PATH":
		return "it would hide the project's requirements; set the path in ansible.cfg"
	case "VOLANT_MAX_TRANSFER_RATE":
		return ""
	case "PYTHONPATH":
		return "it would hide the project's requirements; list the packages in requirements.txt"
	}
	if strings.HasPrefix(name, "VOLANT_") {
		return "the server controls runs with VOLANT_ variables; put settings into the section [volant] of ansible.cfg"
	}
	return ""
}

// checkEnv reports the errors in the environment of a job. Each one in defaults is reported once.
func (j *Job) checkEnv(f *yamlfile.File) {
	if len(j.Env) > MaxEnv {
		f.Wrong(j.Line, 1, "The job %s has %d environment variables; the maximum is %d.", j.Name, len(j.Env), MaxEnv)
	}
	for _, name := range slices.Sorted(maps.Keys(j.Env)) {
		v, why := j.Env[name], reservedEnv(name)
		switch {
		case why != "":
		case !envName.MatchString(name):
			why = "the name must have at most 200 letters, digits and underscores, and cannot start with a digit"
		case v.Value == nil && v.Secret == "":
			why = `it needs a value or a secret; write "" for an empty value`
		case v.Value != nil && v.Secret != "":
			why = "it has both a value and a secret"
		case v.Value != nil && !v.File && strings.HasPrefix(*v.Value, "$ANSIBLE_VAULT;"):
			why = "its value is encrypted with ansible-vault, and would not be decrypted; use {secret: NAME}"
		case v.Value != nil && !v.File && !FitsEnv(*v.Value):
			why = "its value has a NUL character or more than 100 KiB; add file: true"
		case name == "VOLANT_MAX_TRANSFER_RATE" && v.Value != nil && !isRate(*v.Value):
			why = "its value must be " + config.RateSyntax
		default:
			continue
		}
		f.WrongOnce(v.Line, v.Column, "The environment variable %.200q cannot be set: %s.", name, why)
	}
}

func isRate(text string) bool {
	_, ok := config.ParseRate(text)
	return ok
}

// FitsEnv reports whether a text can be the value of an environment variable.
func FitsEnv(text string) bool { return len(text) <= MaxEnvValue && !strings.Contains(text, "\x00") }

// SettableEnv reports whether a job may set a variable with this name.
func SettableEnv(name string) bool { return envName.MatchString(name) && reservedEnv(name) == "" }

// SecretNames returns the sorted names of the secrets in the job's variables and environment.
func (j *Job) SecretNames() []string {
	names := slices.Collect(maps.Values(j.Secrets))
	for _, variable := range j.Env {
		if variable.Secret != "" {
			names = append(names, variable.Secret)
		}
	}
	slices.Sort(names)
	return names
}
