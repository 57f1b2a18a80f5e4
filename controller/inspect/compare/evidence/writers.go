package evidence

import (
	"maps"
	"path"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// Restraint says how a module is kept from writing in check mode. The guard in plugins/capture has
// the values too.
type Restraint string

// The restraints.
const (
	Run            Restraint = "run"
	RunWithoutDiff Restraint = "run without diff"
	Skip           Restraint = "skip"
)

// writers has the modules that can change a host in check mode, by the last part of their names.
// The guards of both engines use it.
var writers = map[string]func(args *value.Dict) Restraint{
	// It runs apt-get clean, and replaces /usr/sbin/policy-rc.d while it simulates.
	"apt": func(args *value.Dict) Restraint {
		return skipIf(isTrue(args, "clean") || args.Lookup("policy_rc_d") != nil)
	},
	// ssh adds the key to known_hosts. For a diff, the module sets the remote's URL and fetches.
	"git": func(args *value.Dict) Restraint {
		if isTrue(args, "accept_hostkey") || isTrue(args, "accept_newhostkey") {
			return Skip
		}
		return RunWithoutDiff
	},
	// It makes the backup before it looks for a change.
	"pam_limits": func(args *value.Dict) Restraint { return skipIf(isTrue(args, "backup")) },
	// It removes the public key.
	"user": func(args *value.Dict) Restraint {
		return skipIf(isTrue(args, "generate_ssh_key") && isTrue(args, "force"))
	},
}

// creators has the modules that create their file in check mode if it is missing, with the option
// that names the file and its default.
var creators = map[string]struct{ option, file string }{
	"crypttab":         {"path", "/etc/crypttab"},
	"kernel_blacklist": {"blacklist_file", "/etc/modprobe.d/blacklist-ansible.conf"},
	"mount":            {"fstab", "/etc/fstab"},
}

// Writers returns the modules that RestraintOf or RequiredFile can keep from running.
func Writers() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(writers)), maps.Keys(creators))
}

// RequiredFile returns the file that a module would create in check mode, or "". The module may run
// only if that exists.
func RequiredFile(module string, args *value.Dict) string {
	creator, found := creators[module]
	if !found || value.Str(args.Lookup("state")) == "ephemeral" {
		return ""
	}
	if file := args.Lookup(creator.option); file != nil {
		return value.Str(file)
	}
	return creator.file
}

// RestraintOf returns what keeps a module from writing in check mode. module is the last part of
// its name.
func RestraintOf(module string, args *value.Dict) Restraint {
	if restraint := writers[module]; restraint != nil {
		return restraint(args)
	}
	// stat expands ~ and variables, so it might look at another file than the module.
	file := RequiredFile(module, args)
	return skipIf(file != "" && (!path.IsAbs(file) || strings.Contains(file, "$")))
}

func skipIf(writes bool) Restraint {
	if writes {
		return Skip
	}
	return Run
}

// isTrue reports whether an argument is set to anything but a false value.
func isTrue(args *value.Dict, name string) bool {
	v := args.Lookup(name)
	yes, valid := playbook.ToBool(v)
	return v != nil && (yes || !valid)
}
