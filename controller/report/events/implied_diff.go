package events

import (
	"strings"

	"volant/internal/py/value"
)

// UnitDiff returns diff lines for what a result of the module systemd starts or stops, and for
// what it enables or disables. The module returns no diff of its own.
func UnitDiff(res *value.Dict) (state, enabled string) {
	status, ok := res.Lookup("status").(*value.Dict)
	if !ok {
		return "", ""
	}
	name, _ := res.Str("name")
	lines := func(before, after string) string {
		return "-" + name + ": " + before + "\n+" + name + ": " + after + "\n"
	}
	active, known := status.Str("ActiveState")
	running := active == "active" || active == "activating"
	if want, _ := res.Str("state"); known && (want == "started" && !running || want == "stopped" && running) {
		state = lines(active, want)
	}
	switch file, _ := status.Str("UnitFileState"); {
	case file == "disabled" && res.Lookup("enabled") == true:
		enabled = lines(file, "enabled")
	case file == "enabled" && res.Lookup("enabled") == false:
		enabled = lines(file, "disabled")
	}
	return state, enabled
}

// PackageDiff returns diff lines for the packages that a result of the module dnf installs or removes.
func PackageDiff(res *value.Dict) string {
	list, ok := res.Lookup("results").(*value.List)
	if !ok {
		return ""
	}
	var b strings.Builder
	for _, item := range list.Items {
		text, _ := value.Text(item)
		if strings.HasPrefix(text, "Installed: ") {
			b.WriteString("+" + text + "\n")
		} else if strings.HasPrefix(text, "Removed: ") {
			b.WriteString("-" + text + "\n")
		}
	}
	return b.String()
}
