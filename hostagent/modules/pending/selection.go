package pending

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"volant/internal/updates"
)

// Selection says which updates a host is to install. The zero value selects all.
type Selection struct {
	// Names are names or shell patterns, each with an optional architecture.
	Names        []string
	SecurityOnly bool
}

// names reports whether the selection has no names, or one that matches a package.
func (s Selection) names(name, arch string) bool {
	return len(s.Names) == 0 || slices.ContainsFunc(s.Names, func(pattern string) bool {
		return matchesAny([]string{pattern}, name, name+":"+arch, name+"."+arch)
	})
}

func (s Selection) has(u updates.Update) bool {
	isNamed := s.names(u.Name, u.Arch) || (u.Replaces != "" && s.names(u.Replaces, u.Arch))
	return isNamed && (u.Security || !s.SecurityOnly)
}

// requires reports whether a host fails if the update is blocked. A hold on another update is the
// administrator's choice.
func (s Selection) requires(u updates.Update) bool {
	return s.has(u) && (u.Security || len(s.Names) > 0)
}

// matchesAny reports whether one of the shell patterns matches one of the names. As in a shell's
// case statement, * also matches a slash.
func matchesAny(patterns []string, names ...string) bool {
	withoutSlashes := strings.NewReplacer("/", "\x00")
	for _, pattern := range patterns {
		for _, name := range names {
			matches, _ := path.Match(withoutSlashes.Replace(pattern), withoutSlashes.Replace(name)) // else it is only text
			if matches || pattern == name {
				return true
			}
		}
	}
	return false
}

// Selected returns the sorted names of the selected updates that are not blocked. It fails if the
// package manager would silently install nothing: for a misspelled name, or for security updates
// that it cannot identify.
func (h *Host) Selected(ctx context.Context, s Selection) ([]string, error) {
	found, err := h.list(ctx)
	if err != nil {
		return nil, err
	}
	if s.SecurityOnly && !found.Security.Known {
		return nil, errors.New("security updates cannot be identified, because " + found.Security.Reason)
	}
	for _, name := range s.Names {
		if err := h.checkName(ctx, name); err != nil {
			return nil, err
		}
	}
	foreign, err := h.foreignArchitectures(ctx)
	if err != nil {
		return nil, err
	}

	var names []string
	add := func(name, arch string) {
		if slices.Contains(foreign, arch) {
			name += ":" + arch
		}
		names = append(names, name)
	}
	for _, u := range found.Updates {
		// apt installs a phased update if it is asked for that package.
		isPossible := u.Blocked == "" || (u.Blocked == updates.Phased && s.requires(u))
		if isPossible && s.has(u) {
			add(u.Name, u.Arch)
		}
	}
	for _, p := range found.Unfinished { // a second attempt completes them
		if s.names(p.Name, p.Arch) {
			add(p.Name, p.Arch)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// foreignArchitectures returns those for which apt needs NAME:ARCH.
func (h *Host) foreignArchitectures(ctx context.Context) ([]string, error) {
	if h.manager != "apt" {
		return nil, nil
	}
	ran, err := h.run(ctx, []string{"dpkg", "--print-foreign-architectures"})
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(ran.Stdout)), nil
}

// checkName returns an error unless a package that matches is installed or available.
func (h *Host) checkName(ctx context.Context, pattern string) error {
	exists, err := h.dnfKnows, error(nil)
	if h.manager == "apt" {
		exists = h.aptKnows
	}
	found := false
	if !strings.HasPrefix(pattern, "-") {
		found, err = exists(ctx, pattern)
	}
	if err == nil && !found {
		return fmt.Errorf("no package matches %s", pattern)
	}
	return err
}

func (h *Host) aptKnows(ctx context.Context, pattern string) (bool, error) {
	argv := h.apt("apt-cache", "-o", "Dir::Cache::srcpkgcache=", "policy", "--", pattern)
	ran, err := h.run(ctx, argv)
	return err == nil && len(ran.Stdout) > 0, err
}

func (h *Host) dnfKnows(ctx context.Context, pattern string) (bool, error) {
	if strings.HasPrefix(pattern, "@") { // dnf checks its groups
		return true, nil
	}
	ran, err := h.run(ctx, []string{"rpm", "-q", "--whatprovides", "--", pattern}, 1)
	if err != nil || ran.RC == 0 {
		return err == nil, err
	}

	found := false
	err = h.inTemporaryDir(func(dir string) error {
		dnf, _, err := h.dnfView(ctx, dir)
		if err != nil {
			return err
		}
		for _, source := range []string{"--installed", "--available"} {
			query := []string{"--quiet", "repoquery", source, `--qf=%{name}.%{arch} %{name}-%{version}-%{release}.%{arch}\n`, pattern}
			ran, err := h.run(ctx, slices.Concat(dnf, dnfDialects[h.manager].unlocked, query))
			if err != nil {
				return err
			}
			// The query ignores case, and an upgrade does not.
			found = found || matchesAny([]string{pattern + "*"}, strings.Fields(string(ran.Stdout))...)
		}
		return nil
	})
	return found, err
}
