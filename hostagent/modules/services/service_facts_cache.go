package services

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/fileid"
)

const maxUnitFiles = 20_000

// listUnitFiles runs `systemctl list-unit-files`, for which systemd takes about half a second.
// The output is cached while the unit files are unchanged. Its column of presets may be outdated.
func (s *services) listUnitFiles(bin string) (*native.Ran, error) {
	var saved native.UnitAnswer
	argv := []string{bin, "list-unit-files", "--no-pager", "--type", "service", "--all"}
	if s.Cache != "" && plainSystemctl(s.Env, bin) {
		argv = append(argv, "*.service") // else systemd finds the states of all types, and systemctl drops the others
		r, err := s.ask(bin, "show", "--property=UnitPath")
		if err != nil {
			return nil, err
		}
		if dirs, ok := strings.CutPrefix(string(r.Stdout), "UnitPath=/"); ok && !strings.ContainsAny(dirs, `"\`) {
			if state, err := unitFilesState(strings.Fields("/" + dirs)); err == nil {
				saved = native.NewUnitAnswer(s.Cache, "list-unit-files", native.Identities([]string{bin})+state)
			}
		}
	}
	if text, ok := saved.Load(); ok {
		return &native.Ran{Stdout: []byte(text)}, nil
	}
	r, err := s.ask(argv...)
	if err == nil && r.RC == 0 {
		saved.Save(string(r.Stdout))
	}
	return r, err
}

// unitFilesState describes the files and links below dirs. Scopes are left out: each login makes one.
func unitFilesState(dirs []string) (string, error) {
	var state strings.Builder
	files := 0
	add := func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) || strings.HasSuffix(path, ".scope") {
			return nil
		}
		if err != nil || e.IsDir() {
			return err
		}
		if files++; files > maxUnitFiles {
			return errors.New("too many unit files")
		}
		text, err := unitFileState(path, e)
		state.WriteString(path + "\x00" + text + "\x00")
		return err
	}
	for _, dir := range dirs {
		if err := filepath.WalkDir(dir+"/", add); err != nil {
			return "", err
		}
	}
	return state.String(), nil
}

// unitFileState is the target of a link, and the identity of the file that the path leads to.
func unitFileState(path string, e fs.DirEntry) (target string, err error) {
	if e.Type() == fs.ModeSymlink {
		if target, err = os.Readlink(path); err != nil {
			return "", err
		}
	}
	st, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return target, nil
	case err != nil:
		return "", err
	case st.IsDir():
		return "", errors.New("a link to a directory")
	case !st.Mode().IsRegular(): // masked
		return target, nil
	case !fileid.Of(st).Settled():
		return "", errors.New("a unit file has just changed")
	}
	return target + "\x00" + native.Identity(st), nil
}
