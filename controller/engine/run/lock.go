package run

import (
	"path/filepath"
	"strings"

	"volant/controller/project/lock"
)

// UsersCoreSetting returns the ansible-core that the user has selected, or "".
func (p *Project) UsersCoreSetting() string {
	if env, set := p.Getenv("VOLANT_ANSIBLE_CORE"); set && env == "" { // which the configuration takes for the working directory
		return ""
	}
	return p.Config.String("VOLANT_ANSIBLE_CORE")
}

// warnOfOtherLock reports the lock of a playbook's directory if the working directory does not select it.
func warnOfOtherLock(p *Project, dir string) {
	path, _ := lock.Find(dir) // "" after an error
	if path == "" {
		return
	}
	if selected, _ := lock.Find(p.Dir); selected != path {
		p.Display.Note("%s is not used, because the working directory selects the lock. To use it, run Volant in %s.", path, filepath.Dir(path))
	}
}

// warnBesideLock reports what makes playbooks in some directories run other content than a lock has.
func warnBesideLock(p *Project, playbookDirs []string) {
	for _, dir := range playbookDirs {
		if dir != p.Dir {
			warnOfOtherLock(p, dir)
		}
		if p.Lock == "" {
			continue
		}
		if hidden := lock.Hidden(p.EnvironmentDir, dir); len(hidden) > 0 {
			p.Display.Note("These directories take precedence over the versions in %s; remove them to use the locked ones: %s", lock.Name, strings.Join(hidden, ", "))
		}
	}
}
