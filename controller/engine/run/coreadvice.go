package run

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"lukechampine.com/blake3"

	"volant/controller/project/compat"
)

// CoreAdviser tells the user how the installed ansible-core differs from what a project expects.
type CoreAdviser struct {
	project   *Project
	installed string // its version
}

// NewCoreAdviser returns the adviser for a version of ansible-core.
func NewCoreAdviser(p *Project, installed string) CoreAdviser {
	return CoreAdviser{project: p, installed: installed}
}

// Advice returns what the user should know about the installed ansible-core, if anything.
func (a CoreAdviser) Advice() []string {
	var advice []string
	if newest := compat.Newest(); newest.Newer(a.installed) {
		advice = append(advice, fmt.Sprintf("ansible-core %s is newer than %s, the newest version that this Volant supports. "+
			"Its modules and plugins may not work. Upgrade Volant.", a.installed, newest))
	}
	if !a.project.Config.IsSet("VOLANT_CORE_BEHAVIOR") && a.project.Config.Behavior.Newer(a.installed) {
		advice = append(advice, fmt.Sprintf("ansible-core %s is installed, but Volant behaves like %s by default. "+
			"To follow the installed version, set `core_behavior = auto` in the [volant] section of ansible.cfg.", a.installed, a.project.Config.Behavior))
	}
	return advice
}

// OlderCoreWarning returns a warning if the installed ansible-core is older than the behavior, and
// otherwise "".
func (a CoreAdviser) OlderCoreWarning() string {
	if !a.project.Config.Behavior.Older(a.installed) {
		return ""
	}
	text := fmt.Sprintf("ansible-core %s is installed, but Volant behaves like %s, so templates and conditionals can give other values than with ansible-playbook.",
		a.installed, a.project.Config.Behavior)
	if own := compat.Named(a.installed); !own.Older(a.installed) {
		return fmt.Sprintf("%s For the values of %s, set `core_behavior = %[2]s` in the [volant] section of ansible.cfg.", text, own)
	}
	return fmt.Sprintf("%s The oldest `core_behavior` is %s.", text, compat.All()[0])
}

// AdviseOnce shows Advice once for each installed version, and OlderCoreWarning once for each
// version, behavior and project. If the state directory cannot remember that, it shows only the
// warning.
func (a CoreAdviser) AdviseOnce() {
	if warning := a.OlderCoreWarning(); warning != "" {
		key := blake3.Sum256([]byte(strings.Join([]string{a.installed, a.project.Config.Behavior.String(), a.project.Dir}, "\n")))
		if first, err := a.firstTime(fmt.Sprintf("warned-core-%x", key[:8])); first || err != nil {
			a.project.Display.Warning(errors.New(warning))
		}
	}
	advice := a.Advice()
	if len(advice) == 0 {
		return
	}
	if first, _ := a.firstTime("advised-core-" + filepath.Base(a.installed)); !first { // false after an error
		return
	}
	for _, text := range advice {
		a.project.Display.Note("%s", text)
	}
}

// firstTime creates a marker in the state directory, and reports whether it is new.
func (a CoreAdviser) firstTime(name string) (bool, error) {
	if a.project.StateDir() == "" {
		return false, fs.ErrNotExist
	}
	marker := filepath.Join(a.project.StateDir(), name)
	if _, err := os.Lstat(marker); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err := os.MkdirAll(a.project.StateDir(), 0o700); err != nil {
		return false, err
	}
	err := os.WriteFile(marker, nil, 0o600)
	return err == nil, err
}
