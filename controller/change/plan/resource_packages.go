package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/transaction"
)

const kindPackage = "package"

var (
	// aptList matches the heading of a list of packages that apt acts on.
	aptList = lazyregexp.New(`^The following (?:(additional|NEW) packages will be installed|packages will be (upgraded|DOWNGRADED|REMOVED)):$`)
	// aptChatter matches the lines and headings of apt's output that announce no change.
	aptChatter = lazyregexp.New(`^(Reading |Building |Calculating |Solving |Use '|\d+ (packages )?upgraded, |(Suggested|Recommended) packages:$|` +
		`The following packages? (was|were) automatically installed |The following packages have been kept back:$|\S+ is already the newest version)`)
)

// parseApt returns the lists of apt's output by a word of their headings, and the lines that are neither lists nor chatter.
func parseApt(lines []string) (lists map[string][]string, rest []string) {
	lists = map[string][]string{}
	list, chatter := "", false
	for _, line := range lines {
		if !strings.HasPrefix(line, " ") {
			list, chatter = "", aptChatter.MatchString(line)
			if m := aptList.Regexp().FindStringSubmatch(line); m != nil {
				list = m[1] + m[2]
				continue
			}
		}
		switch {
		case list != "":
			lists[list] = append(lists[list], strings.Fields(line)...)
		case !chatter:
			rest = append(rest, line)
		}
	}
	return lists, rest
}

// describePackages makes one resource each of the packages that are installed, upgraded, downgraded and removed.
func describePackages(d *draft, names []string) {
	lists, rest := parseApt(d.diff.lines)
	d.diff.lines = rest
	if changes, _ := transaction.Parse(d.entry.Observed.PackageVersions); len(changes) > 0 {
		describeVersions(d, names, changes)
		return
	}
	var found []Resource
	if len(lists["NEW"]) > 0 {
		found = append(found, Resource{Action: ActionAdd, Kind: kindPackage, Name: newPackages(lists["NEW"], lists["additional"])})
	}
	for _, r := range []struct {
		list, attributes string
		action           Action
	}{{"upgraded", "upgrade", ActionChange}, {"DOWNGRADED", "downgrade", ActionChange}, {"REMOVED", "", ActionRemove}} {
		if len(lists[r.list]) > 0 {
			found = append(found, Resource{Action: r.action, Kind: kindPackage, Name: strings.Join(lists[r.list], ", "), Attributes: r.attributes})
		}
	}
	d.args.takeIf("state", "present", "installed")
	if found == nil {
		describeRequestedPackages(d, names)
		return
	}
	d.Resource, d.others = found[0], found[1:]
	if d.Attributes != "" {
		d.attributes = append(d.attributes, d.Attributes)
	}
	if d.Action == ActionRemove {
		d.args.takeIf("state", "absent", "removed")
	}
	// The names add nothing if they are all listed, or if the list is certain and they ask for no versions.
	requested := d.args.get(names...)
	listed := setOf(lists["NEW"], lists["upgraded"], lists["REMOVED"])
	unlisted := slices.ContainsFunc(strings.Split(requested.label(), ", "), func(name string) bool { return !listed[name] && !listed[name+"*"] })
	if !unlisted || d.entry.certain() && d.args.find("state") < 0 && !strings.ContainsAny(requested.text, "=<>/") {
		d.args.drop(requested.name)
	}
}

// usualArchitecture matches the suffix of an RPM package, unless that is for a second architecture.
var usualArchitecture = lazyregexp.New(`\.(noarch|x86_64|aarch64|ppc64le|s390x)$`)

// describeVersions makes a resource of each package.
func describeVersions(d *draft, names []string, changes []transaction.Change) {
	found := make([]Resource, len(changes))
	for i, c := range changes {
		name := usualArchitecture.ReplaceAllString(c.Name, "")
		found[i] = Resource{Action: ActionChange, Kind: kindPackage, Name: name, Attributes: versionsText(c), OldVersion: c.Old, NewVersion: c.New}
		if c.New == "" {
			found[i].Action = ActionRemove
		} else if c.Old == "" {
			found[i].Action = ActionAdd
		}
	}

	// The other arguments follow the first package, so that is one that the task names.
	requested := strings.Split(d.args.get(names...).label(), ", ")
	if i := slices.IndexFunc(found, func(r Resource) bool { return slices.Contains(requested, r.Name) }); i > 0 {
		found = slices.Concat(found[i:i+1], found[:i], found[i+1:])
	}
	d.Resource, d.others = found[0], found[1:]
	d.attributes = append(d.attributes, d.Attributes)
	d.diff.lines = nil
	d.args.takeIf("state", "present", "installed", "latest", "absent", "removed")
	d.args.takeIf("security", "false") // beside a package, it would read as its type
	d.args.take(names...)
	d.args.drop(selectingOptions...)
}

// selectingOptions only decide which packages change, so a list of those says it all.
var selectingOptions = []string{"upgrade", "only_upgrade", "update_only", "update_cache", "force_apt_get", "fail_on_autoremove"}

func versionsText(c transaction.Change) string {
	if c.Old != "" && c.New != "" {
		return c.Old + " -> " + c.New
	}
	return cmp.Or(c.Old, c.New, "configuration files")
}

// versionsNote returns the note about what the plan does not fix, or "".
func (e *Entry) versionsNote() string {
	switch o := e.Observed; {
	case o.Versions == VersionsAtApply:
		return "versions known at apply"
	case o.Versions == VersionsNotFixed:
		return "versions not fixed: the agent is too old"
	case o.Versions == VersionsFixed && o.PackageVersions == "" && !o.MoreRemovals:
		return "installs no package from a repository"
	}
	return ""
}

// removalsNote returns the note about what earlier tasks may leave for this one to remove, or "".
func (e *Entry) removalsNote() string {
	switch o := e.Observed; {
	case o.Unneeded != "":
		return "may remove more packages, including " + o.Unneeded
	case o.MoreRemovals:
		return "may remove more packages"
	}
	return ""
}

// describeRequestedPackages describes packages by the arguments, when apt's lists are missing.
func describeRequestedPackages(d *draft, names []string) {
	d.Name = d.args.take(append(slices.Clip(names), "deb")...).label()
	announced := record.Printable(d.entry.Observed.Packages)
	d.Details = strings.FieldsFunc(announced, func(r rune) bool { return r == '\n' })
	switch {
	case d.args.takeIf("download_only", "true", "yes"): // dnf also lists what an upgrade would replace
		d.Kind, d.attributes = "cache", []string{"download"}
		d.Details = slices.DeleteFunc(d.Details, func(line string) bool { return strings.HasPrefix(line, "-Removed: ") })
	case d.args.takeIf("state", "absent", "removed"):
		d.Action = ActionRemove
	case d.Name == "" && d.args.get("upgrade", "autoremove").name != "":
		d.Name = "all packages"
	case d.Name == "" && d.args.takeIf("update_cache", "true", "yes"):
		d.Kind, d.Name, d.attributes = "cache", "package lists", []string{"update"}
	case d.args.find("state") < 0 && announced != "" && !strings.Contains(announced, "-Removed: "):
		d.Action = ActionAdd
	}
}

// newPackages names the packages that were requested, and counts the others.
func newPackages(installed, additional []string) string {
	isDependency := setOf(additional)
	requested := slices.DeleteFunc(slices.Clone(installed), func(name string) bool { return isDependency[name] })
	text := strings.Join(requested, ", ")
	switch n := len(installed) - len(requested); {
	case n == 0 || text == "":
		return cmp.Or(text, strings.Join(installed, ", "))
	case n == 1:
		return text + ", and 1 dependency"
	default:
		return fmt.Sprintf("%s, and %d dependencies", text, n)
	}
}

func setOf(lists ...[]string) map[string]bool {
	set := map[string]bool{}
	for _, name := range slices.Concat(lists...) {
		set[name] = true
	}
	return set
}
