package config

import (
	"path/filepath"

	"volant/internal/jobenv"
)

// ReadOnlyCheck reports whether jobenv.ReadOnlyCheck is set. No file can change that.
func (c *Config) ReadOnlyCheck() bool { return c.serverVariable(jobenv.ReadOnlyCheck) != "" }

func (c *Config) serverVariable(name string) string {
	if c.src.Getenv == nil {
		return ""
	}
	text, _ := c.src.Getenv(name)
	return text
}

// inCopy redirects an absolute path into a project to the copy that the run uses, if there is one.
// Otherwise a roles_path of /srv/shop/roles would have the edits that were made after an approval.
func (c *Config) inCopy(path string) string {
	original := c.serverVariable(jobenv.CopyOf)
	if original == "" {
		return path
	}
	if relative, err := filepath.Rel(original, path); err == nil && filepath.IsLocal(relative) {
		return filepath.Join(c.src.Dir, relative)
	}
	return path
}
