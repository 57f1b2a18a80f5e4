package template

import (
	"fmt"
	"os"
	"strings"

	"lukechampine.com/blake3"

	"volant/controller/project/compat"
	"volant/controller/project/lang/vault"
	"volant/controller/project/usererr"
	"volant/internal/lfs"
	"volant/internal/py"
	"volant/internal/py/value"
	"volant/internal/source"
)

// maxFile bounds a controller file that is read as text for a template or
// lookup.
const maxFile = 64 << 20

// FindFile looks a file up on the controller as ansible-core does: each
// directory of the search path, then the playbook's, first with dir ("files",
// "templates", "vars") below it, then without. ok is false when there is none;
// tried lists where it was looked for.
func (s *Scope) FindFile(dir, name string) (path string, tried []string, ok bool) {
	if name != "" && (name[0] == '/' || name[0] == '~') {
		p := inputs(s).paths().unfrack(name, "")
		if exists(p) {
			return p, nil, true
		}
		return "", nil, false
	}
	first, _, _ := strings.Cut(name, "/")
	omitDir := dir == "" || (first == dir && s.e.opt.Behavior.Has(compat.SearchOmitsRepeatedDirectory))
	add := func(base string) {
		if !omitDir {
			tried = append(tried, py.Join(base, dir, name))
		}
		tried = append(tried, py.Join(base, name))
	}
	for _, p := range s.searchPath() {
		p = inputs(s).paths().unfrack(p, "")
		up, _ := splitPath(p)
		if strings.HasSuffix(up, "/tasks") && (s.opt.RolePath != "" || isRole(p)) {
			role, _ := splitPath(up)
			tried = append(tried, py.Join(role, dir, name), py.Join(up, name))
		}
		add(p)
	}
	named := len(tried)
	add(s.opt.Basedir)
	for _, c := range tried {
		if exists(c) {
			return c, tried, true
		}
	}
	if s.opt.BaseName != "" {
		for i := named; i < len(tried); i++ {
			tried[i] = s.opt.BaseName + strings.TrimPrefix(tried[i], strings.TrimSuffix(s.opt.Basedir, "/"))
		}
	}
	return "", tried, false
}

// searchPath is where this scope's files are; without one, the role or the
// playbook.
func (s *Scope) searchPath() []string {
	switch {
	case len(s.opt.SearchPath) > 0:
		return s.opt.SearchPath
	case s.opt.RolePath != "":
		return []string{s.opt.RolePath}
	}
	return []string{s.opt.Basedir}
}

func exists(p string) bool {
	_, err := os.Stat(p)
	return err == nil
}

// isRole guesses whether a directory belongs to a role, as ansible-core does.
func isRole(p string) bool {
	up, _ := splitPath(p)
	for _, base := range []string{p, up} {
		for _, dir := range []string{"tasks", "meta"} {
			for _, ext := range []string{".yml", ".yaml", ""} {
				if exists(py.Join(base, dir, "main"+ext)) {
					return true
				}
			}
		}
	}
	return false
}

// find is the lookups' search: a missing file is warned about.
func (l *LookupCall) find(dir string, term any, from ...any) (string, bool, error) {
	if term == nil {
		l.Scope.warn(`Invalid request to find a file that matches a "null" value`, nil, "")
	}
	name, ok := value.Text(term)
	if !ok && term != nil {
		return "", false, value.Raise("AttributeError", "'%s' object has no attribute 'startswith'", lazyName(term))
	}
	p := ""
	if ok {
		var err error
		if p, ok, err = l.file(dir, name, append(from, term)...); err != nil {
			return "", false, err
		}
	}
	if !ok {
		l.Scope.warn(fmt.Sprintf("Unable to find '%s' in expected paths (use -vvvvv to see paths)", value.Str(term)), nil, "")
	}
	return p, ok, nil
}

// readFile returns a controller file's bytes, decrypted when it is vaulted.
func (s *Scope) readFile(path string) ([]byte, error) {
	path = normPath(path)
	var data []byte
	var err error
	if s.e.opt.NoCache {
		data, err = source.Read(s.ctx.Done(), path, maxFile)
	} else {
		data, err = s.e.contents.read(s.ctx.Done(), path)
	}
	if err != nil {
		if err := s.ctx.Err(); err != nil {
			return nil, err
		}
		if os.IsNotExist(err) {
			return nil, usererr.Unreadable(path, s.e.opt.Behavior)
		}
		return nil, failBy(osError(err, path), "An error occurred while trying to read the file '%s'.", path)
	}
	if len(data) > maxFile {
		return nil, failf("the file '%s' is larger than the limit of %d bytes", path, maxFile)
	}
	if err := lfs.Check(path, data); err != nil {
		return nil, failf("%s", err)
	}
	if s.e.opt.Read != nil {
		s.e.opt.Read(path, func() [32]byte { return blake3.Sum256(data) })
	}
	if !vault.IsEncrypted(data) {
		return data, nil
	}
	if s.e.opt.Vault == nil {
		return nil, failf("%s", vault.NoSecrets)
	}
	data, err = s.e.opt.Vault.Decrypt(data, path)
	watchDecryption(s, path, err)
	return data, err
}

// readText is readFile as text.
func (s *Scope) readText(path, encoding string) (string, error) {
	data, err := s.readFile(path)
	if err != nil {
		return "", err
	}
	text, err := decode(data, encoding)
	if hasEscapes(data, text, encoding) {
		name, help := encoding, "Ensure the correct encoding was specified."
		if name == "" {
			name, help = "utf-8", "This file must be UTF-8 encoded."
		}
		d := usererr.Deprecation{Version: "2.23"}
		d.Msg = "File " + value.Repr(path) + " could not be decoded as " + value.Repr(name) + ". Invalid content has been escaped."
		d.Help = help
		s.sink().Deprecated(d)
	}
	return text, err
}
