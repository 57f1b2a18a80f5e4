package settings

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"volant/internal/lazyregexp"
)

// Secret says where a private key, a password or a token comes from. Exactly one source is set.
type Secret struct {
	File     string   `yaml:"file"`
	Command  []string `yaml:"command"`  // a program with its arguments, which prints it
	Variable string   `yaml:"variable"` // of the server's environment
	Projects []string `yaml:"projects"` // that may use it
}

// SealKeyName is the file in the data directory with the key that seals secrets, unless the
// settings name another one.
const SealKeyName = "seal.key"

// secretForm matches valid names of secrets, which become parts of command-line options.
var secretForm = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}$`)

// CheckSecretName refuses a name that no secret can have.
func CheckSecretName(name string) error {
	if !secretForm.MatchString(name) {
		return fmt.Errorf("invalid secret name %q: use letters, digits, dots, - and _", name)
	}
	return nil
}

func (s *Settings) checkSecrets() error {
	for name, secret := range s.Secrets {
		if err := CheckSecretName(name); err != nil {
			return fmt.Errorf("secrets: %w", err)
		}
		sources := 0
		for _, there := range []bool{secret.File != "", len(secret.Command) > 0, secret.Variable != ""} {
			if there {
				sources++
			}
		}
		if sources != 1 || len(secret.Command) > 0 && secret.Command[0] == "" {
			return fmt.Errorf("secrets: %q requires exactly one of file, command and variable", name)
		}
		if err := s.CheckProjects(name, secret.Projects); err != nil {
			return fmt.Errorf("secrets: %w", err)
		}
	}
	return nil
}

// CheckProjects refuses unknown projects in the list of the secret or notification target with the given name.
func (s *Settings) CheckProjects(name string, projects []string) error {
	for _, project := range projects {
		if _, ok := s.Projects[project]; !ok {
			return fmt.Errorf("%q refers to the unknown project %q", name, project)
		}
	}
	return nil
}

// SealKeyPath is the file with the key that seals secrets, for a data directory.
func (s *Settings) SealKeyPath(dir string) string {
	path := cmp.Or(s.SealKey, SealKeyName)
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	return path
}

// SecretVariables are the variables of the environment that are secrets. Nothing that the
// server starts gets them.
func (s *Settings) SecretVariables() []string {
	var out []string
	if s.Database != "" {
		out = append(out, "PGPASSWORD", "PGSSLPASSWORD") // the driver reads them
	}
	for _, secret := range s.Secrets {
		if secret.Variable != "" && !slices.Contains(out, secret.Variable) {
			out = append(out, secret.Variable)
		}
	}
	return out
}
