package run

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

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

// AdviseOnce shows CoreAdvice, unless it has been shown for this version. It shows nothing if the
// state directory cannot remember that.
func (p *Project) AdviseOnce(installed string) {
	advice := p.CoreAdvice(installed)
	if len(advice) == 0 || p.StateDir() == "" {
		return
	}
	marker := filepath.Join(p.StateDir(), "advised-core-"+filepath.Base(installed))
	if _, err := os.Lstat(marker); !errors.Is(err, fs.ErrNotExist) {
		return
	}
	if os.MkdirAll(p.StateDir(), 0o700) != nil || os.WriteFile(marker, nil, 0o600) != nil {
		return
	}
	for _, text := range advice {
		p.Display.Note("%s", text)
	}
}
