package record

import (
	"cmp"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"lukechampine.com/blake3"

	"volant/controller/report/events"
	"volant/internal/filemode"
	"volant/internal/py/value"
)

// contents are the arguments of modules that become part of a file.
var contents = []string{"content", "line", "block", "replace", "value", "values"}

// digest stands for the content of a private file.
func digest(text string) string {
	sum := blake3.Sum256([]byte(text))
	return "(private file, digest " + hex.EncodeToString(sum[:8]) + ")\n"
}

// hideDiff replaces the diff of a private file by digests, and so the arguments that were
// written into the file.
func hideDiff(shown *value.Dict, o *events.Outcome) {
	diffs, args := diffsOf(shown), argsOf(shown)
	if !shown.Has("diff") && !args.Has("mode") && (o.Files == nil || !o.Files.Enclosed) {
		return
	}
	if !private(shown, o) {
		return
	}
	if args != nil {
		in := shown.Lookup("invocation").(*value.Dict).Clone() //nolint:forcetypeassert // argsOf found it
		in.Set("module_args", digested(args, written(args, diffs)...))
		shown.Set("invocation", in)
	}
	if shown.Has("diff") {
		out := value.ListOf()
		for _, d := range diffs {
			out.Items = append(out.Items, digested(d, "before", "after", "prepared"))
		}
		shown.Set("diff", out)
	}
}

// written returns the names of the arguments that become part of the file.
func written(args *value.Dict, diffs []*value.Dict) []string {
	names := slices.Clone(contents)
	for _, d := range diffs {
		after, _ := d.Str("after")
		for name, v := range args.All() {
			if text, _ := value.Text(v); len(text) >= minSecretDigits && strings.Contains(after, text) {
				names = append(names, value.Str(name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// digested is a copy of d with digests in place of the texts under keys.
func digested(d *value.Dict, keys ...string) *value.Dict {
	d = d.Clone()
	for _, k := range keys {
		text, _ := d.Str(k)
		if list, ok := d.Lookup(k).(*value.List); ok {
			text = value.Str(list)
		}
		if text != "" && !maskedByModules[text] {
			d.Set(k, digest(text))
		}
	}
	return d
}

// diffsOf returns the diffs of a result, which has one or a list.
func diffsOf(shown *value.Dict) (diffs []*value.Dict) {
	items := []any{shown.Lookup("diff")}
	if list, ok := items[0].(*value.List); ok {
		items = list.Items
	}
	for _, item := range items {
		if d, ok := item.(*value.Dict); ok {
			diffs = append(diffs, d)
		}
	}
	return diffs
}

// argsOf are the arguments of the module that a result is of, nil where it has none.
func argsOf(shown *value.Dict) *value.Dict {
	in, _ := shown.Lookup("invocation").(*value.Dict)
	if in == nil {
		return nil
	}
	args, _ := in.Lookup("module_args").(*value.Dict)
	return args
}

// private reports whether a result is about a file that not everybody may read, before or after
// the task. A file of unknown mode is private.
func private(shown *value.Dict, o *events.Outcome) bool {
	var files events.FileModes
	if o.Files != nil {
		files = *o.Files
	}
	if files.Enclosed {
		return true
	}
	arg := func(name string) any {
		for _, args := range []*value.Dict{argsOf(shown), o.Args} {
			if args != nil && args.Lookup(name) != nil {
				return args.Lookup(name)
			}
		}
		return nil
	}
	var modes, dirs []uint32 // the latest last
	for _, mode := range files.Seen {
		switch mode & syscall.S_IFMT {
		case syscall.S_IFREG:
			modes = append(modes, mode)
		case syscall.S_IFDIR:
			dirs = append(dirs, mode)
		}
	}
	told := func(d *value.Dict) {
		text, _ := d.Str("mode")
		if mode, err := strconv.ParseUint(text, 8, 32); err == nil && d.Lookup("state") != "link" {
			modes = append(modes, uint32(mode))
		}
	}
	ofFile, existed := arg("path") != nil || arg("dest") != nil || arg("mode") != nil, false
	diffs := diffsOf(shown)
	for _, d := range diffs {
		_, content := d.Str("after")
		ofFile = ofFile || d.Has("before_header") || d.Has("after_header") || content && namesPath(cmp.Or(argsOf(shown), o.Args))
		if before, ok := d.Lookup("before").(*value.Dict); ok {
			told(before)
		} else if text, _ := d.Str("before"); text != "" {
			existed = true
		}
	}
	told(shown)
	created := len(modes) == 0 && !existed && slices.Contains(files.Seen, 0) // in check mode, or the task failed
	if len(modes) == 0 && !created && !existed {
		modes = dirs // such as a git checkout
	}
	if slices.ContainsFunc(modes, func(mode uint32) bool { return mode&syscall.S_IROTH == 0 }) {
		return true
	}
	// What the host did not report is assumed to be private.
	current, umask := uint32(0), uint32(0o077)
	if files.Umask != nil {
		umask = *files.Umask
	}
	switch {
	case len(modes) > 0:
		current = modes[len(modes)-1]
	case created:
		current = 0o666 &^ umask
	case !ofFile: // such as a list of packages
		return false
	case existed && len(diffs) < 2: // only a second diff, of the attributes, would tell of another mode before
		return true
	}
	mode := arg("mode")
	if mode == "preserve" && files.Preserved != nil {
		mode = int64(*files.Preserved)
	}
	return modeAfter(mode, current, umask)&syscall.S_IROTH == 0
}

// namesPath reports whether an argument is an absolute path.
func namesPath(args *value.Dict) bool {
	for i := range args.Len() {
		_, v := args.At(i)
		if text, _ := value.Text(v); strings.HasPrefix(text, "/") {
			return true
		}
	}
	return false
}

// modeAfter applies the argument mode of a module to a file's mode. It returns 0 if the result is unknown.
func modeAfter(arg any, current, umask uint32) uint32 {
	if arg == nil {
		return current
	}
	if n, ok := arg.(int64); ok {
		return uint32(n & 0o7777)
	}
	text := value.Str(arg)
	if n, err := strconv.ParseUint(strings.TrimPrefix(text, "0o"), 8, 32); err == nil {
		return uint32(n)
	}
	mode, _ := filemode.Apply(current, umask, text) // 0 with an error
	return mode
}
