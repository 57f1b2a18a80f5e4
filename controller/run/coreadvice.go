package run

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"lukechampine.com/blake3"

	"volant/controller/compat"
)

// CoreAdvice returns what the user should know about the installed ansible-core, if anything.
func (p *Project) CoreAdvice(installed string) []string {
	var advice []string
	if newest := compat.Newest(); newest.Newer(installed) {
		advice = append(advice, fmt.Sprintf("ansible-core %s is newer than %s, the newest version that this Volant supports. "+
			"Its modules and plugins may not work. Upgrade Volant.", installed, newest))
	}
	if !p.Config.IsSet("VOLANT_CORE_BEHAVIOR") && p.Config.Behavior.Newer(installed) {
		advice = append(advice, fmt.Sprintf("ansible-core %s is installed, but Volant behaves like %s by default. "+
			"To follow the installed version, set `core_behavior = auto` in the [volant] section of ansible.cfg.", installed, p.Config.Behavior))
	}
	return advice
}

// OlderCoreWarning returns a warning if the installed ansible-core is older than the behavior, and otherwise "".
func (p *Project) OlderCoreWarning(installed string) string {
	if !p.Config.Behavior.Older(installed) {
		return ""
	}
	text := fmt.Sprintf("ansible-core %s is installed, but Volant behaves like %s, so templates and conditionals can give other values than with ansible-playbook.",
		installed, p.Config.Behavior)
	if own := compat.Named(installed); !own.Older(installed) {
		return fmt.Sprintf("%s For the values of %s, set `core_behavior = %[2]s` in the [volant] section of ansible.cfg.", text, own)
	}
	return fmt.Sprintf("%s The oldest `core_behavior` is %s.", text, compat.All()[0])
}

// AdviseOnce shows CoreAdvice once for each installed version, and OlderCoreWarning once for each
// version, behavior and project. If the state directory cannot remember that, it shows only the warning.
func (p *Project) AdviseOnce(installed string) {
	if warning := p.OlderCoreWarning(installed); warning != "" {
		key := blake3.Sum256([]byte(strings.Join([]string{installed, p.Config.Behavior.String(), p.Dir}, "\n")))
		if first, err := p.firstTime(fmt.Sprintf("warned-core-%x", key[:8])); first || err != nil {
			p.Display.Warning(errors.New(warning))
		}
	}
	advice := p.CoreAdvice(installed)
	if len(advice) == 0 {
		return
	}
	if first, _ := p.firstTime("advised-core-" + filepath.Base(installed)); !first { // false after an error
		return
	}
	for _, text := range advice {
		p.Display.Note("%s", text)
	}
}

// firstTime creates a marker in the state directory, and reports whether it is new.
func (p *Project) firstTime(name string) (bool, error) {
	if p.StateDir() == "" {
		return false, fs.ErrNotExist
	}
	marker := filepath.Join(p.StateDir(), name)
	if _, err := os.Lstat(marker); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err := os.MkdirAll(p.StateDir(), 0o700); err != nil {
		return false, err
	}
	err := os.WriteFile(marker, nil, 0o600)
	return err == nil, err
}
