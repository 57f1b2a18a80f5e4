package modules

import (
	"path/filepath"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// aptProse is what names no setting in apt's configuration: values and comments.
	aptProse = lazyregexp.New(`"[^"\n]*"|//.*|/\*(?s:.*?)\*/|#.*`)
	// aptMoves matches settings that change where the sources, the lists or dpkg's status are, or
	// which packages are the host's own.
	aptMoves = lazyregexp.New(`(?i)\b(rootdir|architecture)\b|\bdir(::etc)?\b([^:]|$)|\bdir::state|\bdir::etc::(main|parts|source|preferences)`)
)

// aptMoved is the name of a configuration file that aptMoves matches, while these are unchanged.
var aptMoved memo[string]

// plainApt hands back unless apt uses the files that native modules read, and its programs are
// no wrappers.
func (c *call) plainApt(programs ...string) error {
	for _, name := range []string{"APT_CONFIG", "DPKG_ADMINDIR", "DPKG_ROOT"} {
		if c.Getenv(name) != "" {
			return handBack("%s is set", name)
		}
	}
	files, _ := filepath.Glob("/etc/apt/apt.conf.d/*")
	files = append(files, "/etc/apt/apt.conf")
	moved, _ := aptMoved.get(identities(files), func() (string, error) {
		for _, f := range files {
			if b, err := c.readEdited(f); isHandBack(err) || movesApt(string(b)) {
				return f, nil
			}
		}
		return "", nil
	})
	if moved != "" {
		return handBack("%s sets apt's directories or architecture", moved)
	}
	return c.unwrapped(programs...)
}

func movesApt(conf string) bool {
	return strings.Contains(conf, "#include") || aptMoves.MatchString(aptProse.ReplaceAllString(conf, " "))
}

// readable hands back if apt rejects its configuration, sources or preferences. The Python module
// then fails, also where dpkg's status shows that there is nothing to do.
func (m *aptTask) readable() error {
	var accepted unitAnswer
	state := treeState("/etc/apt")
	if state != "" {
		accepted = newUnitAnswer(m.answers(), "apt", state)
	}
	if m.NoFastPaths {
		state = ""
	}
	_, err := aptAccepts.get(state, func() (bool, error) {
		if _, ok := accepted.load(); ok {
			return true, nil
		}
		// Reading the lists can take seconds. Without them, no default release is valid.
		_, err := m.aptCache("-o", "Dir::State::lists=/nonexistent", "-o", "Dir::Cache::pkgcache=", "-o", "Dir::Cache::srcpkgcache=",
			"-o", "APT::Default-Release=", "policy", "apt")
		if err != nil {
			return false, err
		}
		accepted.save("")
		return true, nil
	})
	return err
}

// aptAccepts is set while the files that apt last accepted are unchanged.
var aptAccepts memo[bool]
