package packages

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/py"
	"volant/internal/py/value"
)

type aptRepositoryArgs struct {
	Repo          string  `arg:"repo,required"`
	State         string  `arg:"state,default=present,choices=absent|present"`
	Mode          any     `arg:"mode,type=raw"`
	Update        bool    `arg:"update_cache,default=yes,alias=update-cache"`
	Retries       int64   `arg:"update_cache_retries,default=5"`
	MaxDelay      int64   `arg:"update_cache_retry_max_delay,default=12"`
	Filename      *string `arg:"filename"`
	InstallPython bool    `arg:"install_python_apt,default=yes"`
	Validate      bool    `arg:"validate_certs,default=yes"`
	Codename      *string `arg:"codename"`
}

// aptSource is a line of a list of sources.
type aptSource struct {
	valid, enabled bool
	source         string
}

// parseAptSource reads a line; rest is what of it an error shows.
func parseAptSource(env *native.Env, line string) (s aptSource, rest string) {
	line = py.Strip(line)
	s.enabled = !strings.HasPrefix(line, "#")
	line = strings.TrimPrefix(line, "#")
	if i := strings.IndexByte(line, '#'); i > 0 {
		line = line[:i]
	}
	words := py.Words(line)
	s.source = py.Strip(line)
	switch {
	case len(words) == 0 || words[0] != "deb" && words[0] != "deb-src":
	case env.Has(compat.AptRepositoryValidates):
		s.valid = completeAptSource(words[1:])
	default:
		s.valid, s.source = true, strings.Join(words, " ")
	}
	return s, line
}

// completeAptSource reports whether the words after a source's type are optional [options], a URI,
// and either a directory or a suite with components.
func completeAptSource(words []string) bool {
	if len(words) > 0 && strings.HasPrefix(words[0], "[") {
		end := slices.IndexFunc(words, func(w string) bool { return strings.HasSuffix(w, "]") })
		if end < 0 {
			return false
		}
		words = words[end+1:]
	}
	return len(words) >= 2 && strings.HasSuffix(words[1], "/") == (len(words) == 2)
}

// AptRepository is the apt_repository module where the sources are as asked.
func AptRepository(_ context.Context, c *native.Call, a *aptRepositoryArgs) (native.Result, error) {
	if err := plainApt(c); err != nil {
		return nil, err
	}
	packages, err := Dpkg.Installed()
	switch {
	case err != nil:
		return nil, native.HandBack("%v", err)
	case !packages.native("python3-apt"):
		return nil, native.HandBack("python3-apt is not installed")
	case strings.HasPrefix(a.Repo, "ppa:"):
		return nil, native.HandBack("a PPA")
	case a.Repo == "":
		return nil, native.Fail("Please set argument 'repo' to a non-empty value")
	}
	_, key := c.BinPath("apt-key")
	if _, gpg := c.BinPath("gpg"); !key && !gpg {
		return nil, native.HandBack("neither apt-key nor gpg was found")
	}
	all, err := aptSources(c)
	if err != nil {
		return nil, err
	}
	want, rest := parseAptSource(c.Env, a.Repo)
	if !want.valid || !want.enabled {
		return nil, native.Fail("Invalid repository string: " + rest)
	}
	found := false
	for _, s := range all {
		if !s.valid || s.source != want.source {
			continue
		}
		found = found || s.enabled || a.State == "present"
		if a.State == "present" && !s.enabled {
			return nil, native.HandBack("a source must be enabled")
		}
	}
	if found != (a.State == "present") {
		return nil, native.HandBack("the sources must be changed")
	}
	return value.DictOf("changed", false, "repo", a.Repo, "sources_added", value.ListOf(), "sources_removed", value.ListOf(), "state", a.State,
		"diff", value.ListOf()), nil
}

// aptSources reads the lists of sources in the old form.
func aptSources(c *native.Call) ([]aptSource, error) {
	files, _ := filepath.Glob("/etc/apt/sources.list.d/*.list")
	if native.IsFile("/etc/apt/sources.list") {
		files = append([]string{"/etc/apt/sources.list"}, files...)
	}
	var all []aptSource
	for _, f := range files {
		if strings.HasPrefix(filepath.Base(f), ".") {
			continue
		}
		b, err := c.ReadEdited(f)
		if err != nil || !utf8.Valid(b) {
			return nil, native.HandBack("%s cannot be read", f)
		}
		for line := range strings.Lines(string(b)) {
			s, _ := parseAptSource(c.Env, line)
			all = append(all, s)
		}
	}
	return all, nil
}
