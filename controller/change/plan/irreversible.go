package plan

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/transaction"
)

// Irreversible is a task of a plan whose effects an undo would not reverse, or may not.
type Irreversible struct {
	Kind   string   `json:"kind" enum:"command,handler,package,external,module"`
	Task   string   `json:"task"`
	Path   string   `json:"path,omitempty" doc:"FILE:LINE"`
	Reason string   `json:"reason"`
	Hosts  []string `json:"hosts"`
}

var (
	packageManagers = []string{"apt", "dnf", "dnf5", "package", "yum"}
	// fileModules are not built in, but agents save the files that they edit.
	fileModules = []string{"acl", "firewalld", "get_url", "htpasswd", "ini_file", "pam_limits", "pamd", "sudoers", "ufw", "xml"}
	// replacedPackages matches the lists of apt's output that name installed packages.
	replacedPackages = lazyregexp.New(`The following packages will be (upgraded|REMOVED|DOWNGRADED):((?:\n +.*)*)`)
	versionedName    = lazyregexp.New(`[=*]|-\d|\.rpm\b`)
)

// Irreversible lists what an undo of the applied plan would leave, in the order of the tasks.
// handlers is whether that undo repeats the handlers that are commands.
func (r *Report) Irreversible(handlers bool) (list []Irreversible) {
	places := map[[3]string]int{}
	for _, e := range r.Entries {
		left := e.irreversible(handlers)
		if left.kind == "" {
			continue
		}
		key := [3]string{e.Task.ID, left.kind, left.reason}
		i, known := places[key]
		if !known {
			i, places[key] = len(list), len(list)
			list = append(list, Irreversible{Kind: left.kind, Task: e.Task.Name, Path: e.Task.Path, Reason: left.reason})
		}
		list[i].Hosts = append(list[i].Hosts, e.Hosts...)
	}
	for i := range list {
		slices.Sort(list[i].Hosts)
		list[i].Hosts = slices.Compact(list[i].Hosts)
	}
	return list
}

// leftover is what an undo would not reverse of an entry.
type leftover struct {
	kind, reason string // see Irreversible
	uncertain    bool   // the entry may turn out to have no such effect
}

// irreversible returns the zero value if an undo reverses the entry.
func (e *Entry) irreversible(handlers bool) leftover {
	module := actions.Short(e.Task.Module)
	var args map[string]any
	if module == "uri" || slices.Contains(packageManagers, module) {
		_ = json.Unmarshal([]byte(e.Args), &args) // they may be hidden, shortened or unknown
	}
	switch {
	case e.ReadsOnly, e.Precaution && e.Check == CheckUnchanged: // the latter restores the present state
	case e.Delegate == "localhost" || e.Delegate == "127.0.0.1":
		return leftover{kind: "external", reason: "It runs on the controller, which keeps no undo data."}
	case e.Task.Handler && (module == "command" || module == "shell" || module == "raw"):
		if !handlers {
			return leftover{kind: "handler", reason: "An undo does not repeat this command, so a service that it restarts keeps the new configuration. To repeat it, set undo_handlers."}
		}
	case e.Task.Handler && commands[module]:
		return leftover{kind: "handler", reason: "An undo cannot repeat it, because it needs files from the controller."}
	case commands[module]:
		return leftover{kind: "command", reason: "Its effects outside the tracked directories are not reversed."}
	case slices.Contains(packageManagers, module):
		return e.irreversiblePackages(args)
	case module == "reboot":
		return leftover{kind: "external", reason: "A reboot cannot be reversed."}
	case module == "uri":
		method := strings.ToUpper(fmt.Sprint(args["method"]))
		if args == nil || args["method"] != nil && !slices.Contains([]string{"GET", "HEAD", "OPTIONS"}, method) {
			return leftover{kind: "external", reason: "An HTTP request is not reversed."}
		}
	case module == "" || module == "include_tasks" || module == "include_role":
		return leftover{kind: "module", reason: "Its tasks are known only at apply.", uncertain: true}
	case record.Opaque(module) && !slices.Contains(fileModules, module[strings.LastIndexByte(module, '.')+1:]):
		return leftover{kind: "module", reason: "The effects of " + module + " outside the tracked directories are not reversed.", uncertain: true}
	}
	return leftover{}
}

// undoNote returns the note of a resource that an undo would not reverse, or "".
func (e *Entry) undoNote(action Action) string {
	switch left := e.irreversible(false); {
	case left.kind == "":
		return ""
	case left.uncertain:
		return "undo may be incomplete"
	case left.kind == "package" && action == ActionAdd: // the reason is about another resource of the entry
		return ""
	}
	return "cannot be undone"
}

func (e *Entry) irreversiblePackages(args map[string]any) leftover {
	var parts []string
	for _, m := range replacedPackages.Regexp().FindAllStringSubmatch(e.Diff, -1) {
		parts = append(parts, strings.ToLower(m[1])+": "+shortened(strings.Join(strings.Fields(m[2]), " "), maxLabel))
	}
	changes, _ := transaction.Parse(e.Observed.PackageVersions) // a damaged list counts as unknown
	replaced := slices.DeleteFunc(slices.Clone(changes), func(c transaction.Change) bool { return c.Old == "" && c.New != "" })
	if parts == nil && len(replaced) > 0 {
		parts = append(parts, transaction.List(replaced))
	}
	set := func(name string) bool {
		return args[name] != nil && !slices.Contains([]string{"false", "no"}, strings.ToLower(fmt.Sprint(args[name])))
	}
	switch {
	case parts != nil:
		return leftover{kind: "package", reason: "Upgrades and removals are not reversed (" + strings.Join(parts, "; ") + ")."}
	case (e.Diff != "" || len(changes) > 0) && e.certain() && !set("deb"): // the plan lists all that it does
	case args == nil, set("upgrade"), set("autoremove"), set("deb"), slices.Contains([]string{"absent", "removed", "latest"}, fmt.Sprint(args["state"])),
		versionedName.MatchString(fmt.Sprint(args["name"], args["pkg"], args["package"])),
		strings.Contains(fmt.Sprint(args["name"], args["pkg"], args["package"], args["state"]), UnknownValue):
		return leftover{kind: "package", reason: "It may upgrade or remove packages, which is not reversed.", uncertain: true}
	}
	return leftover{}
}
