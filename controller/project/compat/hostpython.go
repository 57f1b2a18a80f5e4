package compat

import "fmt"

// Pythons is a range of minor versions of Python 3.
type Pythons struct{ Oldest, Newest int }

// hostPythons has what each series supports on managed hosts, from 2.16 on.
var hostPythons = [...]Pythons{{6, 12}, {7, 12}, {8, 13}, {8, 13}, {9, 14}, {9, 14}, {9, 15}}

// HostPythons returns the versions of Python that the modules of an ansible-core version support.
// For a version outside the table it returns those of the closest series.
func HostPythons(core string) Pythons {
	return hostPythons[min(max(minor(core)-oldest, 0), len(hostPythons)-1)]
}

// Contains reports whether Python 3.n is in the range.
func (p Pythons) Contains(n int) bool { return p.Oldest <= n && n <= p.Newest }

// SeriesFor returns the newest series whose modules support Python 3.n, or "" if there is none.
func SeriesFor(n int) string {
	for i := len(hostPythons) - 1; i >= 0; i-- {
		if hostPythons[i].Contains(n) {
			return fmt.Sprintf("2.%d", i+oldest)
		}
	}
	return ""
}

// Interpreters returns the default candidates of interpreter discovery: those of b, without the ones
// that the modules of the installed core cannot use. An older core than b adds its own at the end.
// core is empty if none is installed.
func (b Behavior) Interpreters(core string) []string {
	b = b.ForHosts()
	own, usable := HostPythons(b.String()), HostPythons(b.String())
	if core != "" {
		usable = HostPythons(core)
	}
	var names []string
	add := func(newest, oldest int) {
		for n := newest; n >= oldest; n-- {
			names = append(names, fmt.Sprintf("python3.%d", n))
		}
	}
	base := HostPythons(Behavior{}.String())
	add(min(own.Newest, max(usable.Newest, base.Newest)), max(own.Oldest, usable.Oldest))
	names = append(names, "/usr/bin/python3", "python3")
	if usable.Oldest < base.Oldest {
		add(own.Oldest-1, usable.Oldest)
	}
	if usable == hostPythons[0] {
		names = append(names, "/usr/libexec/platform-python") // RHEL 8
	}
	return names
}

// Discovers reports whether a value of interpreter_python asks for interpreter discovery.
func (b Behavior) Discovers(interpreter string) bool {
	switch interpreter {
	case "", "auto", "auto_silent":
		return true
	case "auto_legacy", "auto_legacy_silent":
		return !b.Has(AutoLegacyRemoved)
	}
	return false
}

// UnknownArguments returns the internal arguments that the modules of an ansible-core version reject.
func UnknownArguments(core string) []string {
	switch n := minor(core); {
	case n == 0 || n >= 19:
		return nil
	case n >= 17:
		return []string{"_ansible_tracebacks_for"}
	}
	return []string{"_ansible_tracebacks_for", "_ansible_target_log_info", "_ansible_ignore_unknown_opts"}
}

// Comparable reports whether volant compare can hold an ansible-core version to check mode.
func Comparable(core string) bool { return minor(core) >= oldest && !TooNew(core) }
