package run

import (
	"os"
	"path/filepath"
	"strings"

	"volant/controller/lock"
)

// UsersCoreSetting returns the ansible-core that the user has selected, or "".
func (p *Project) UsersCoreSetting() string {
	if env, set := p.Getenv("VOLANT_ANSIBLE_CORE"); set && env == "" { // which the configuration takes for the working directory
		return ""
	}
	return p.Config.String("VOLANT_ANSIBLE_CORE")
}

// warnBesideLock reports what makes playbooks in some directories run other content than a lock has.
func warnBesideLock(p *Project, playbookDirs []string) {
	for _, dir := range playbookDirs {
		path := filepath.Join(dir, lock.Name)
		if _, err := os.Lstat(path); err == nil && dir != p.LockDir && dir != p.Dir {
			p.Display.Note("%s is not used, because the working directory selects the lock. To use it, run Volant in %s.", path, dir)
		}
		if p.Lock == "" {
			continue
		}
		if hidden := lock.Hidden(p.EnvironmentDir, dir); len(hidden) > 0 {
			p.Display.Note("These directories take precedence over the versions in %s; remove them to use the locked ones: %s", lock.Name, strings.Join(hidden, ", "))
		}
	}
}
