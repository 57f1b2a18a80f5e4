// Package fleetquery holds the modules that answer the controller's questions about a host:
// volant.fleet.ask, volant.fleet.who and those of patch.yml. ansible-core has no such modules.
package fleetquery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/dbus"
	"volant/hostagent/facts"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/packages"
	"volant/hostagent/modules/services"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// volant.fleet.ask answers the queries of `volant ask` about a host: packages, facts, the kernel,
// units, files, updates, reboots and outdated services. It changes nothing.

type askArgs struct {
	// Terms are a JSON list of terms, each a list of kind, name, comparison and value.
	Terms string `arg:"terms,required"`
}

// termResult is the answer to one term.
type termResult struct {
	text    string
	matches bool
}

// errUnknown marks a term that the host cannot answer.
type errUnknown struct{ error }

func unknown(format string, args ...any) error { return errUnknown{fmt.Errorf(format, args...)} }

const maxTerms = 10

// Ask is the module volant.fleet.ask.
func Ask(ctx context.Context, c *native.Call, a *askArgs) (native.Result, error) {
	v, err := pyjson.DecodeString(a.Terms)
	list, ok := v.(*value.List)
	if err != nil || !ok || len(list.Items) == 0 || len(list.Items) > maxTerms {
		return nil, native.Fail("terms is not a list of queries")
	}
	var texts []string
	matches := true
	patching := &patchQuery{call: c}
	for _, it := range list.Items {
		words, ok := it.(*value.List)
		if !ok || len(words.Items) != 4 {
			return nil, native.Fail("terms is not a list of queries")
		}
		var t [4]string
		for i, w := range words.Items {
			t[i] = value.Str(w)
		}
		kind, negated := strings.CutPrefix(t[0], "not ")
		one, err := term(ctx, patching, kind, t[1], t[2], t[3])
		if cannot, ok := errors.AsType[errUnknown](err); ok {
			return value.DictOf("changed", false, "matches", false, "unknown", cannot.Error()), nil
		}
		if err != nil {
			return nil, err
		}
		if len(list.Items) > 1 {
			one.text = strings.TrimSpace(t[1]+" ") + " " + one.text
		}
		texts, matches = append(texts, strings.TrimSpace(one.text)), matches && one.matches != negated
	}
	return patching.addDetails(value.DictOf("changed", false, "matches", matches, "answer", strings.Join(texts, ", ")))
}

func term(ctx context.Context, patching *patchQuery, kind, name, op, want string) (termResult, error) {
	c := patching.call
	switch kind {
	case "updates", "security updates", "reboot required", "outdated services", reportKind:
		return patching.term(ctx, kind, want)
	case "package":
		return askPackage(ctx, c, name, op, want)
	case "kernel":
		var u unix.Utsname
		if err := unix.Uname(&u); err != nil {
			return termResult{}, unknown("cannot query the kernel: %w", err)
		}
		have := unix.ByteSliceToString(u.Release[:])
		bare := have
		if strings.Trim(want, "0123456789.") == "" { // the distribution's suffix is then ignored
			bare = have[:len(have)-len(strings.TrimLeft(have, "0123456789."))]
		}
		return termResult{have, compared(bare, op, want, packages.CompareDeb) || op == "contains" && strings.Contains(have, want)}, nil
	case "fact":
		return askFact(ctx, c, name, op, want)
	case "unit":
		return askUnit(name, op, want)
	case "file":
		return askFile(ctx, c, name, op, want)
	}
	return termResult{}, unknown("this agent does not support queries about a %s", kind)
}

// isPrerelease reports whether the end of a version marks a prerelease. A tilde alone does not,
// since backports and repacked sources have one too.
func isPrerelease(suffix string) bool {
	for _, mark := range []string{"~alpha", "~beta", "~dev", "~git", "~pre", "~rc"} {
		if strings.HasPrefix(strings.ToLower(suffix), mark) {
			return true
		}
	}
	return false
}

// compared reports whether the host's value satisfies a comparison.
func compared(have, op, want string, compare func(a, b string) int) bool {
	// 6.1 matches 6.1.9, but not 6.10 or 6.1~rc1.
	rest, hasPrefix := strings.CutPrefix(have, want)
	extends := hasPrefix && want != "" && rest != "" && !packages.Alphanumeric(rest[0])
	same := have == want || (extends && !isPrerelease(rest))
	switch op {
	case "", "there":
		return true
	case "=":
		return same || compare(have, want) == 0
	case "!=":
		return !same && compare(have, want) != 0
	case "<":
		return compare(have, want) < 0
	case ">":
		return compare(have, want) > 0
	case "<=":
		return compare(have, want) <= 0
	case ">=":
		return compare(have, want) >= 0
	case "contains":
		return strings.Contains(strings.ToLower(have), strings.ToLower(want))
	}
	return false
}

const maxVersions = 10

func askPackage(ctx context.Context, c *native.Call, name, op, want string) (termResult, error) {
	found, compare, err := installedVersions(ctx, c, name)
	var other otherNames
	if err == nil && len(found) == 0 {
		other, err = findOtherNames(ctx, c, name)
	}
	if other.spelling != "" {
		found, compare, err = installedVersions(ctx, c, other.spelling)
	}
	if err != nil {
		return termResult{}, unknown("%w", err)
	}
	if len(found) == 0 {
		return answerAbsent(name, op, want, other.built, compare)
	}
	return answerInstalled(name, op, want, found, compare), nil
}

// answerAbsent answers for a name that no installed package has. If packages that are built from a
// source of that name give the opposite answer, there is none: an advisory for bind9 may concern
// bind9-libs, but that library must not select a host for a playbook that installs bind9.
func answerAbsent(name, op, want string, built []installedPackage, compare func(a, b string) int) (termResult, error) {
	absent := termResult{"not installed", op == "missing" || op == "!="}
	if want == "" || len(built) == 0 {
		return absent, nil
	}

	source := answerInstalled(name, op, want, built, compare)
	if source.matches != absent.matches {
		return termResult{}, unknown("%s is a source package here; ask for the packages built from it: %s", name, source.text)
	}
	absent.text += " under this name; built from it: " + source.text
	return absent, nil
}

// answerInstalled lists packages, and matches if any of them satisfies the comparison.
func answerInstalled(name, op, want string, found []installedPackage, compare func(a, b string) int) termResult {
	var texts []string
	matches := false
	for _, p := range found {
		text := p.version
		if p.name != name {
			text = p.name + " " + text
		}
		texts = append(texts, text)
		have := p.version
		if !strings.Contains(want, ":") {
			if _, rest, ok := strings.Cut(have, ":"); ok {
				have = rest
			}
		}
		if i := strings.LastIndexByte(have, '-'); i > 0 && !strings.Contains(want, "-") {
			have = have[:i] // without a revision, that of the package does not count
		}
		matches = matches || compared(have, op, want, compare) || op == "contains" && strings.Contains(p.version, want)
	}
	return termResult{abbreviatedList(texts), matches}
}

type installedPackage struct{ name, version string }

// installedVersions returns the versions of the installed packages that match a name or pattern, and a
// function that compares them as the host's package manager does.
func installedVersions(ctx context.Context, c *native.Call, name string) ([]installedPackage, func(a, b string) int, error) {
	var out []installedPackage
	if native.Exists(packages.DpkgStatus) {
		installed, err := packages.Dpkg.Installed()
		if err != nil {
			return nil, nil, err
		}
		pattern, wanted, qualified := strings.Cut(name, ":")
		if qualified {
			if wanted, err = dpkgArchitectureKey(ctx, c, wanted); err != nil {
				return nil, nil, err
			}
		}
		for n, architectures := range installed {
			if ok, _ := path.Match(pattern, n); !ok {
				continue
			}
			for architecture, p := range architectures {
				if qualified && architecture != wanted {
					continue
				}
				if p.State == packages.DpkgPartial {
					return nil, nil, fmt.Errorf("%s %s is only partly installed", n, p.Version)
				}
				if it := (installedPackage{n, p.Version}); p.State == packages.DpkgInstalled && !slices.Contains(out, it) {
					out = append(out, it)
				}
			}
		}
		slices.SortFunc(out, func(a, b installedPackage) int { return strings.Compare(a.name+" "+a.version, b.name+" "+b.version) })
		return out, packages.CompareDeb, nil
	}
	if file, _ := packages.RPMStamp(); file != "" {
		out, err := rpmVersions(ctx, c, name)
		if i := strings.LastIndexByte(name, '.'); err == nil && len(out) == 0 && i > 0 {
			out, err = rpmVersions(ctx, c, name[:i], "arch="+name[i+1:])
		}
		return out, packages.CompareRPM, err
	}
	out, err := apkVersions(apkInstalled, apkName, name)
	return out, packages.CompareApk, err
}

// dpkgArchitectureKey returns the key of an architecture in packages.Dpkg: "" unless it is foreign.
func dpkgArchitectureKey(ctx context.Context, c *native.Call, architecture string) (string, error) {
	r, err := c.Run(ctx, &native.Command{Argv: []string{"dpkg", "--print-architecture"}, Reads: true})
	if err != nil || r.RC != 0 {
		return "", errors.New("dpkg cannot report the architecture")
	}
	if architecture == "all" || architecture == strings.TrimSpace(string(r.Stdout)) {
		return "", nil
	}
	return architecture, nil
}

// rpmVersions returns the installed packages that match all selectors of `rpm -qa`.
func rpmVersions(ctx context.Context, c *native.Call, selectors ...string) (out []installedPackage, _ error) {
	bin, ok := c.BinPath("rpm")
	if !ok {
		return nil, errors.New("rpm was not found")
	}
	r, err := c.Run(ctx, &native.Command{Argv: append([]string{bin, "-qa", "--qf", `%{NAME}\t%|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\n`}, selectors...), Env: []string{"LC_ALL=C"}, Reads: true})
	if err != nil || r.RC != 0 {
		return nil, errors.New("rpm cannot list the packages")
	}
	for line := range strings.Lines(string(r.Stdout)) {
		if n, v, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "\t"); ok {
			out = append(out, installedPackage{n, v})
		}
	}
	return out, nil
}

// The database of apk, and the keys of its records.
const (
	apkInstalled = "/lib/apk/db/installed"
	apkName      = "P"
	apkVersion   = "V"
	apkSource    = "o"
)

// apkVersions returns the packages of a database in which the value of a key matches a pattern.
func apkVersions(database, key, pattern string) ([]installedPackage, error) {
	f, err := os.Open(database)
	if err != nil {
		return nil, errors.New("none of dpkg, rpm and apk was found")
	}
	defer f.Close() //nolint:errcheck // only read
	b, err := io.ReadAll(io.LimitReader(f, packages.MaxStatus))
	if err != nil {
		return nil, err
	}
	var out []installedPackage
	for record := range strings.SplitSeq(string(b), "\n\n") {
		fields := map[string]string{}
		for line := range strings.SplitSeq(record, "\n") {
			k, v, _ := strings.Cut(line, ":")
			fields[k] = v
		}
		if match, _ := path.Match(pattern, fields[key]); match && fields[apkVersion] != "" {
			out = append(out, installedPackage{fields[apkName], fields[apkVersion]})
		}
	}
	return out, nil
}

func askFact(ctx context.Context, c *native.Call, name, op, want string) (termResult, error) {
	name = strings.TrimPrefix(name, "ansible_")
	subset := []string{"all", "!local", "!facter", "!ohai"}
	if strings.HasPrefix(name, "local") {
		subset = []string{"!all", "local"}
	}
	python := c.Python
	if python == "" && native.Exists("/usr/bin/python3") {
		python = "/usr/bin/python3"
	}
	out, err := facts.Collect(ctx, &facts.Host{Environ: c.Environ, Python: python, NoPython: python == "", Now: c.Now, Cache: c.Cache, Run: c.FactScript},
		&facts.Request{Subset: subset, Timeout: 10 * time.Second, FactPath: "/etc/ansible/facts.d"})
	if back := (*facts.HandBack)(nil); errors.As(err, &back) {
		return termResult{}, unknown("gathering the facts of this host requires Python: %s", back.Reason)
	}
	if err != nil {
		return termResult{}, err
	}
	if python == "" && len(out.Warnings) > 0 { // the fact may be among the missing ones
		return termResult{}, unknown("%s", out.Warnings[len(out.Warnings)-1])
	}
	var v any = out.Facts
	for i, part := range strings.Split(name, ".") {
		d, ok := v.(*value.Dict)
		if !ok {
			v = nil
			break
		}
		if i == 0 && d.Has("ansible_"+part) {
			part = "ansible_" + part
		}
		v = d.Lookup(part)
	}
	if v == nil {
		return termResult{"there is no such fact", op == "missing" || op == "!="}, nil
	}
	text := value.Str(v)
	if l, ok := v.(*value.List); ok {
		words := make([]string, len(l.Items))
		for i, it := range l.Items {
			words[i] = value.Str(it)
		}
		text = strings.Join(words, " ")
	}
	if strings.EqualFold(text, want) {
		want = text
	}
	return termResult{text, compared(text, op, want, packages.CompareDeb)}, nil
}

func askUnit(name, op, want string) (termResult, error) {
	if !services.UnitSuffixes[filepath.Ext(name)] {
		name += ".service"
	}
	p, err := dbus.Unit(name)
	if err != nil {
		return termResult{}, unknown("systemd does not respond: %w", err)
	}
	if services.PlainText(p["LoadState"]) == "not-found" {
		return termResult{"there is no such unit", op == "missing" || op == "!="}, nil
	}
	active, sub := services.PlainText(p["ActiveState"]), services.PlainText(p["SubState"])
	file, err := dbus.FileState(name)
	if err != nil { // of a unit that has no file
		file = ""
	}
	text := fmt.Sprintf("%s (%s)", active, sub)
	if file != "" {
		text += ", " + file
	}
	is := want == active || want == sub || want == file
	switch op {
	case "", "there":
		is = true
	case "=":
	case "!=":
		is = !is
	case "contains":
		is = strings.Contains(text, want)
	default:
		is = false
	}
	return termResult{text, is}, nil
}

// maxSearched bounds how much of a file is searched or digested.
const maxSearched = 64 << 20

func askFile(ctx context.Context, c *native.Call, name, op, want string) (termResult, error) {
	st, err := os.Lstat(name)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		if strings.ContainsAny(name, "*?") {
			return termResult{}, unknown("wildcards are not supported in paths: %s", name)
		}
		return termResult{"there is none", op == "missing" || op == "!="}, nil
	}
	if err != nil {
		return termResult{}, unknown("%w", err)
	}
	sys, _ := st.Sys().(*syscall.Stat_t)
	kind := "special file"
	switch {
	case st.Mode().IsRegular():
		kind = "file"
	case st.IsDir():
		kind = "directory"
	case st.Mode()&os.ModeSymlink != 0:
		kind = "link"
	}
	text := fmt.Sprintf("%s, %s %s %s", kind, native.ModeText(sys.Mode), native.UserName(sys.Uid), native.GroupName(sys.Gid))
	if kind == "link" {
		to, _ := os.Readlink(name)
		text = "link to " + to
	}
	if kind == "file" {
		text += fmt.Sprintf(", %d bytes", st.Size())
		if op == "" && st.Size() <= maxSearched {
			if sum, err := native.Digest(ctx, name, "sha256"); err == nil {
				text += ", sha256 " + sum[:12]
			}
		}
	}
	is := false
	switch op {
	case "", "there":
		is = true
	case "=", "!=":
		is = (want == kind || want == "empty" && kind == "file" && st.Size() == 0) == (op == "=")
	case "<", ">", "<=", ">=":
		seconds, _ := strconv.ParseInt(want, 10, 64)
		old := c.LocalNow().Sub(st.ModTime()) > time.Duration(seconds)*time.Second
		text = "changed on " + st.ModTime().In(c.Zone()).Format("2 January 2006")
		is = old == (op[0] == '<') // older is less
	case "contains":
		target, err := os.Stat(name)
		if errors.Is(err, os.ErrPermission) {
			return termResult{}, unknown("%w", err)
		}
		if err != nil || !target.Mode().IsRegular() {
			return termResult{text, false}, nil
		}
		f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if err != nil {
			return termResult{}, unknown("%w", err)
		}
		defer f.Close() //nolint:errcheck // only read
		b, err := io.ReadAll(io.LimitReader(f, maxSearched))
		if err != nil {
			return termResult{}, unknown("%w", err)
		}
		if is = strings.Contains(string(b), want); is {
			text = "contains it"
		} else {
			text = "does not contain it"
		}
	}
	return termResult{text, is}, nil
}
