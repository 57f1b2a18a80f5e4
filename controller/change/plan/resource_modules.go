package plan

import (
	"cmp"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/record"
)

// form says how the entries of a module read as resources.
type form struct {
	kind     string
	describe func(d *draft, names []string)
	names    []string // the arguments that may name the resource
	generic  bool     // the module is not in forms
}

var (
	byName    = []string{"name"}
	byPath    = []string{"path", "dest", "destfile", "name"}
	byDest    = []string{"dest"}
	byCommand = []string{"_raw_params", "cmd", "argv", "command"}
	byPackage = []string{"name", "pkg", "package"}
	byUnit    = []string{"name", "service", "unit"}
	byAny     = []string{"name", "path", "dest", "repo", "url", "_raw_params", "file"}
)

// forms are by the short name of a module.
var forms = map[string]form{
	"file":                         {kind: "file", describe: describePath, names: byPath},
	"copy":                         {kind: "file", describe: describeCopy, names: byDest},
	"template":                     {kind: "file", describe: describeCopy, names: byDest},
	"assemble":                     {kind: "file", describe: describeEdit, names: byDest},
	"get_url":                      {kind: "file", describe: describeEdit, names: byDest},
	"lineinfile":                   {kind: "file", describe: describeEdit, names: byPath},
	"blockinfile":                  {kind: "file", describe: describeEdit, names: byPath},
	"replace":                      {kind: "file", describe: describeEdit, names: byPath},
	"community.general.ini_file":   {kind: "file", describe: describeEdit, names: byPath},
	"unarchive":                    {kind: "archive", describe: describeNamed, names: byDest},
	"fetch":                        {kind: "fetch", describe: describeNamed, names: []string{"src"}},
	"git":                          {kind: "git", describe: describeNamed, names: byDest},
	"apt":                          {kind: kindPackage, describe: describePackages, names: byPackage},
	"dnf":                          {kind: kindPackage, describe: describePackages, names: byPackage},
	"dnf5":                         {kind: kindPackage, describe: describePackages, names: byPackage},
	"yum":                          {kind: kindPackage, describe: describePackages, names: byPackage},
	"package":                      {kind: kindPackage, describe: describePackages, names: byPackage},
	"user":                         {kind: "user", describe: describeNamed, names: []string{"name", "user"}},
	"group":                        {kind: "group", describe: describeNamed, names: byName},
	"service":                      {kind: "service", describe: describeService, names: byName},
	"sysvinit":                     {kind: "service", describe: describeService, names: byUnit},
	"systemd":                      {kind: "service", describe: describeService, names: byUnit},
	"systemd_service":              {kind: "service", describe: describeService, names: byUnit},
	"cron":                         {kind: "cron", describe: describeCron, names: byName},
	"ansible.posix.sysctl":         {kind: "sysctl", describe: describeNamed, names: []string{"name", "key"}},
	"ansible.posix.mount":          {kind: "mount", describe: describeNamed, names: byPath},
	"ansible.posix.authorized_key": {kind: "ssh_key", describe: describeNamed, names: []string{"user"}},
	"uri":                          {kind: "request", describe: describeRequest, names: []string{"url"}},
	"command":                      {kind: "command", describe: describeCommand, names: byCommand},
	"shell":                        {kind: "command", describe: describeCommand, names: byCommand},
	"raw":                          {kind: "command", describe: describeCommand, names: byCommand},
	"expect":                       {kind: "command", describe: describeCommand, names: byCommand},
	"script":                       {kind: "script", describe: describeCommand, names: byCommand},
	"reboot":                       {kind: "reboot", describe: describeCommand},
}

// formOf returns the form of a module. Modules of well-known collections are shown without the collection.
func formOf(module string) form {
	for _, collection := range []string{"", "ansible.posix.", "community.general."} {
		if f, ok := forms[collection+module]; ok {
			return f
		}
	}
	if strings.HasPrefix(module, "ansible.") || strings.HasPrefix(module, "community.") {
		module = module[strings.LastIndexByte(module, '.')+1:]
	}
	return form{kind: cmp.Or(module, "task"), describe: describeNamed, names: byAny, generic: true}
}

// describeNamed describes a resource that has a name, and may have the states present and absent.
func describeNamed(d *draft, names []string) {
	d.Name = d.args.take(names...).label()
	d.args.takeIf("state", "present")
	switch {
	case d.args.takeIf("state", "absent"):
		d.Action = ActionRemove
	case d.entry.Observed.Missing:
		d.Action = ActionAdd
	}
}

func describeCron(d *draft, names []string) {
	describeNamed(d, names)
	if slices.Contains(d.diff.lines, "+#Ansible: "+d.Name) {
		d.Action = ActionAdd
	}
	if d.diff.content && d.entry.certain() {
		d.args.drop("job", "minute", "hour", "day", "month", "weekday", "special_time")
	}
}

func describeService(d *draft, names []string) {
	d.Name = d.args.take(names...).label()
	state := d.args.get("state").text
	switch {
	case d.args.takeIf("state", "restarted", "reloaded"):
		d.Action, d.Kind = ActionRestart, strings.TrimSuffix(state, "ed")
	case d.args.takeIf("state", "started", "stopped"):
		d.attributes = append(d.attributes, state)
	case d.Name == "" && d.args.takeIf("daemon_reload", "true", "yes"):
		d.Action, d.Kind, d.Name = ActionRestart, "reload", "systemd"
	case d.Name == "" && d.args.takeIf("daemon_reexec", "true", "yes"):
		d.Action, d.Kind, d.Name = ActionRestart, "restart", "systemd"
	}
	for _, word := range []string{d.args.takeBool("enabled", "enabled", "disabled"), d.args.takeBool("masked", "masked", "unmasked")} {
		if word != "" {
			d.attributes = append(d.attributes, word)
		}
	}
}

func describeRequest(d *draft, names []string) {
	d.Action = ActionRun
	if url := d.args.take(names...).label(); url != "" {
		d.Name = cmp.Or(d.args.take("method").label(), "GET") + " " + url
	}
}

// describeCommand shows a command line as it is written. One of several lines is repeated in full below.
func describeCommand(d *draft, names []string) {
	d.Action = ActionRun
	command := d.args.take(names...)
	line := strings.TrimSpace(command.text)
	if command.items != nil {
		for i, word := range command.items {
			command.items[i] = quote(word)
		}
		line = strings.Join(command.items, " ")
	}
	first, _, several := strings.Cut(record.Printable(line), "\n")
	d.Name = first
	if several {
		d.Name, d.Details = first+" ...", textLines(line)
	}
}

// replacementNote says what a module removes without naming it in its diff, or returns "".
func replacementNote(module string, args arguments) string {
	isSet := func(name string) bool {
		on, _ := playbook.ToBool(args.get(name).text)
		return on
	}
	state := args.get("state").text
	switch name := module[strings.LastIndexByte(module, '.')+1:]; {
	case state == "absent":
	case name == "authorized_key" && isSet("exclusive"):
		return "removes all other keys"
	case name == "synchronize" && isSet("delete"):
		return "removes all other files"
	case name == "postgresql_membership" && state == "exact":
		return "removes all other memberships"
	case name == "mysql_user" || name == "mysql_role":
		if args.find("priv") >= 0 && !isSet("append_privs") && !isSet("subtract_privs") {
			return "revokes all other privileges"
		}
	}
	return ""
}
