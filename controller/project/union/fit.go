package union

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// Fit describes the systems that a bundle can be installed on, or one system.
type Fit struct {
	OS, Arch string   // as uname prints them
	Base     string   // "glibc", "musl" or "macOS"
	Release  [2]int   // of Base: the oldest that a bundle runs on
	Pythons  []string // oldest first
}

// fitFile is the file of a bundle that contains the text of its Fit. Releases up to 0.3.0 wrote none.
const fitFile = "SYSTEMS.txt"

var (
	fitText     = lazyregexp.New(`^(\S+) (\S+), (\S+) (\d+\.\d+) or newer, Python (3\.\d+(?:, 3\.\d+)*)\s*$`)
	platformTag = lazyregexp.New(`(?:manylinux|musllinux|macosx)_(\d+)_(\d+)_`)
)

// String returns text such as "Linux x86_64, glibc 2.17 or newer, Python 3.11, 3.12".
func (f Fit) String() string {
	return fmt.Sprintf("%s %s, %s %d.%d or newer, Python %s", f.OS, f.Arch, f.Base, f.Release[0], f.Release[1], strings.Join(f.Pythons, ", "))
}

// parseRelease returns the first two numbers of a version, and zeros for other text.
func parseRelease(text string) (release [2]int) {
	_, _ = fmt.Sscanf(text, "%d.%d", &release[0], &release[1])
	return release
}

func compareReleases(a, b [2]int) int { return slices.Compare(a[:], b[:]) }

// systemOf returns the system that a Python runs on. The release of musl is unknown, and zero.
func systemOf(ctx context.Context, python string) (Fit, error) {
	out, err := exec.CommandContext(ctx, python, "-c", WithoutWorkingDirectory+`import platform as p
base = ("macOS", p.mac_ver()[0]) if p.mac_ver()[0] else p.libc_ver()
print(p.system(), p.machine(), *(base if base[0] in ("glibc", "macOS") else ("musl", 0)), "%d.%d" % sys.version_info[:2])`).Output()
	words := strings.Fields(string(out))
	if err != nil || len(words) != 5 {
		return Fit{}, errors.Join(fmt.Errorf("%s cannot identify this system", python), err)
	}
	return Fit{OS: words[0], Arch: words[1], Base: words[2], Release: parseRelease(words[3]), Pythons: words[4:]}, nil
}

// oldestRelease returns the oldest release of glibc, musl or macOS that all of the wheels run on.
// A wheel that was compiled on this system and has no portable tag needs the release local.
func oldestRelease(wheels []string, local [2]int) (oldest [2]int) {
	aliases := strings.NewReplacer("manylinux1_", "manylinux_2_5_", "manylinux2010_", "manylinux_2_12_", "manylinux2014_", "manylinux_2_17_")
	for _, wheel := range wheels {
		if !strings.HasSuffix(wheel, ".whl") || strings.HasSuffix(wheel, "-any.whl") {
			continue
		}
		var releases [][2]int
		for _, m := range platformTag.FindAllStringSubmatch(aliases.Replace(filepath.Base(wheel)), -1) {
			releases = append(releases, parseRelease(m[1]+"."+m[2]))
		}
		needs := local
		if len(releases) > 0 {
			needs = slices.MinFunc(releases, compareReleases)
		}
		oldest = slices.MaxFunc([][2]int{oldest, needs}, compareReleases)
	}
	return oldest
}

// BundlePython is FindPython for the unpacked bundle in dir. It fails if the bundle does not fit
// this system. The error lacks its subject, too.
func BundlePython(ctx context.Context, dir string, supported []string, explicit string, search []string) (string, error) {
	text, err := os.ReadFile(filepath.Join(dir, fitFile))
	if errors.Is(err, fs.ErrNotExist) {
		return FindPython(ctx, supported, explicit, search)
	}
	m := fitText.FindStringSubmatch(string(text))
	if m == nil {
		return "", errors.Join(fmt.Errorf("has a damaged %s: unpack it again", fitFile), err)
	}
	fit := Fit{OS: m[1], Arch: m[2], Base: m[3], Release: parseRelease(m[4]), Pythons: strings.Split(m[5], ", ")}
	python, err := FindPython(ctx, fit.Pythons, explicit, search)
	if err != nil {
		return "", fmt.Errorf("is for %s: it %w", fit, err)
	}
	have, err := systemOf(ctx, python)
	switch {
	case err != nil:
		return "", fmt.Errorf("is for %s: %w", fit, err)
	case have.OS != fit.OS || have.Arch != fit.Arch || have.Base != fit.Base:
		return "", fmt.Errorf("is for %s, but this is %s %s with %s: create the bundle on such a system", fit, have.OS, have.Arch, have.Base)
	case have.Base != "musl" && compareReleases(have.Release, fit.Release) < 0:
		return "", fmt.Errorf("is for %s, but this system has %s %d.%d", fit, have.Base, have.Release[0], have.Release[1])
	case !slices.Contains(fit.Pythons, have.Pythons[0]):
		return "", fmt.Errorf("is for %s, but %s is Python %s: install one of those, or select it with --python", fit, python, have.Pythons[0])
	}
	return python, nil
}
