package modules

import (
	"context"
	"strconv"

	"volant/hostagent/modules/native"
	"volant/hostagent/undo/system"
	"volant/internal/argspec"
	"volant/internal/py/value"
)

type groupArgs struct {
	State     string `arg:"state,default=present,choices=absent|present"`
	Name      string `arg:"name,required"`
	Force     bool   `arg:"force,default=no"`
	GID       *int64 `arg:"gid"`
	System    bool   `arg:"system,default=no"`
	Local     bool   `arg:"local,default=no"`
	NonUnique bool   `arg:"non_unique,default=no"`
	GIDMin    *int64 `arg:"gid_min"`
	GIDMax    *int64 `arg:"gid_max"`
}

func groupRules(s *argspec.Spec) {
	s.RequiredIf = []argspec.RequiredIf{{Key: "non_unique", Value: true, Need: []string{"gid"}}}
}

// group is the group module: it looks in the group database, and has groupadd,
// groupmod or groupdel change it.
func group(ctx context.Context, c *native.Call, a *groupArgs) (native.Result, error) {
	switch {
	case a.Local:
		return nil, native.HandBack("the local option is set")
	case a.Name == "":
		return nil, native.HandBack("unsupported name")
	case native.Exists("/etc/alpine-release"):
		return nil, native.HandBack("groups are managed by BusyBox")
	}
	gid, there := native.Groups.ID(a.Name)
	argv, err := a.command(c, gid, there)
	if err != nil { // also in check mode, which then fails if the host has no Python
		return nil, err
	}
	if there == (a.State == "absent") && c.Check {
		return value.DictOf("changed", true), nil
	}
	res := value.DictOf("name", a.Name, "state", a.State, "changed", false)
	if len(argv) > 0 {
		res.Set("changed", true)
		if !c.Check {
			if err := runAccountTool(ctx, c, res, &native.Command{Argv: argv, Changes: system.Group(a.Name)}, "name", a.Name); err != nil {
				return nil, err
			}
		}
	}
	if gid, there = native.Groups.ID(a.Name); there {
		res.Set("system", a.System)
		res.Set("gid", int64(gid))
	}
	return res, nil
}

// command is what brings the group to where it is wanted; none when it is there.
func (a *groupArgs) command(c *native.Call, gid uint32, there bool) ([]string, error) {
	tool := "groupadd"
	switch {
	case a.State == "absent" && !there:
		return nil, nil
	case a.State == "absent":
		tool = "groupdel"
	case there:
		tool = "groupmod"
	}
	bin, ok := c.BinPath(tool)
	if !ok {
		return nil, native.HandBack("%s was not found", tool)
	}
	argv := []string{bin}
	switch tool {
	case "groupdel":
		if a.Force {
			argv = append(argv, "-f")
		}
		return append(argv, a.Name), nil
	case "groupmod":
		if a.GID == nil || *a.GID == int64(gid) {
			return nil, nil
		}
	}
	if a.GID != nil {
		argv = append(argv, "-g", strconv.FormatInt(*a.GID, 10))
		if a.NonUnique {
			argv = append(argv, "-o")
		}
	}
	if tool == "groupadd" {
		if a.System {
			argv = append(argv, "-r")
		}
		argv = keyed(argv, "GID_MIN", a.GIDMin)
		argv = keyed(argv, "GID_MAX", a.GIDMax)
	}
	return append(argv, a.Name), nil
}

// keyed adds a setting of login.defs to a command line.
func keyed(argv []string, key string, n *int64) []string {
	if n == nil {
		return argv
	}
	return append(argv, "-K", key+"="+strconv.FormatInt(*n, 10))
}

// runAccountTool runs a tool that changes users or groups; what it says is the
// result's, and the module fails where it does, with further keys.
func runAccountTool(ctx context.Context, c *native.Call, res native.Result, cmd *native.Command, kv ...any) error {
	r, err := c.Run(ctx, cmd)
	if err != nil {
		return native.CommandFailed(err, cmd.Argv)
	}
	if r.RC != 0 {
		return native.Fail(string(r.Stderr), kv...)
	}
	addOutput(res, string(r.Stdout), string(r.Stderr))
	return nil
}

// addOutput adds what a command printed.
func addOutput(res native.Result, out, errs string) {
	if out != "" {
		res.Set("stdout", out)
	}
	if errs != "" {
		res.Set("stderr", errs)
	}
}
