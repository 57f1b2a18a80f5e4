package task

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"volant/controller/inspect/compare/evidence"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
)

// This file finds the items that meet a difference of docs/reference/compatibility.md which only a
// real run shows.

// replacers are the modules that replace a file with a new one, and take the option mode.
var replacers = strings.Fields("assemble blockinfile copy get_url ini_file lineinfile replace template")

// intendedDifference returns the difference that the state of the host may cause for an item with
// a result, or "".
func (it comparedItem) intendedDifference(ctx context.Context, res *value.Dict) string {
	args, called := it.out.call.Lookup("arguments").(*value.Dict)
	if !called || res.Bool("failed") || res.Bool("skipped") {
		return ""
	}
	module, changes := lastPart(it.resolved), res.Bool("changed")
	unit, _ := res.Lookup("status").(*value.Dict)
	follows, _ := playbook.ToBool(args.Lookup("follow"))
	updatesShallowClone := args.Lookup("depth") != nil && args.Lookup("version") != nil && res.Lookup("before") != nil
	switch {
	case changes && value.Str(unit.Lookup("Result")) == "start-limit-hit":
		return evidence.StartLimit
	case module == "git" && changes && updatesShallowClone:
		return evidence.ShallowTag
	case module == "authorized_key" && args.Lookup("path") != nil && !follows: // check mode does not look at its links
		file := value.Str(args.Lookup("path"))
		if it.hostConfirms(ctx, `[ "$(id -u)" = 0 ] && { [ -L `+shellPath(file)+" ] || [ -L "+shellPath(path.Dir(file))+" ]; }") {
			return evidence.KeyLink
		}
	case changes && slices.Contains(replacers, module) && args.Lookup("mode") == nil:
		file := value.Str(cmp.Or(args.Lookup("dest"), args.Lookup("path"), args.Lookup("destfile"), args.Lookup("name")))
		if it.hostConfirms(ctx, `[ "$(id -u)" != 0 ] && find -H `+shellPath(file)+` -type f ! -user "$(id -u)" | grep -q .`) {
			return evidence.OtherOwner
		}
	}
	return ""
}

// hostConfirms reports whether a shell command that only reads succeeds as the item's user. So it
// does if the host gives no answer, unless ansible-core runs the item there.
func (it comparedItem) hostConfirms(ctx context.Context, command string) bool {
	if e, _ := it.elsewhere(ctx); e != nil {
		return false
	}
	res, err := it.host.Raw(ctx, command, "/bin/sh")
	return err != nil || zeroRC(res.Lookup("rc"))
}

// shellPath quotes a path for the shell, which expands a leading ~ as modules do.
func shellPath(file string) string {
	if rest, inHome := strings.CutPrefix(file, "~/"); inHome {
		return "~/" + shlex.Quote(rest)
	}
	if !path.IsAbs(file) {
		file = "./" + file // so that it is no option
	}
	return shlex.Quote(file)
}

// copiesOneNestedFile reports whether the item copies a directory that has subdirectories and only
// one file. ansible-core before 2.20.2 gives it the status of the last subdirectory.
func (it comparedItem) copiesOneNestedFile(ctx context.Context) bool {
	args, called := it.out.call.Lookup("arguments").(*value.Dict)
	if !called || it.resolved != "ansible.builtin.copy" || args.Lookup("src") == nil {
		return false
	}
	if remote, _ := playbook.ToBool(args.Lookup("remote_src")); remote {
		return false
	}
	side := &controllerSide{item: it.item, ctx: ctx}
	top, err := side.Find("files", value.Str(args.Lookup("src")))
	if err != nil {
		return false
	}
	files, directories := 0, 0
	err = fs.WalkDir(os.DirFS(top), ".", func(_ string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case files > 1:
			return fs.SkipAll
		case entry.IsDir():
			directories++
		default:
			files++
		}
		return nil
	})
	return err == nil && files == 1 && directories > 1
}
