package files

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// MaxDiff is the size up to which Diff shows content, as max_diff_size does by default.
const MaxDiff = 104448

// Diff returns the difference of two states as a module's result has it: that of the contents if
// they differ, and otherwise that of the metadata. Contents beyond MaxDiff need not be passed.
func Diff(name string, from, to resource.State, fromContent, toContent []byte) wire.Dict {
	a, _ := decode(from)
	b, _ := decode(to)
	d := value.DictOf("before_header", name, "after_header", name)
	text := func(content []byte) bool { return utf8.Valid(content) && bytes.IndexByte(content, 0) < 0 }
	switch {
	case a.sameContent(b) || a.Size == 0 && b.Size == 0:
		d.Set("before", a.described())
		d.Set("after", b.described())
	case a.Size > MaxDiff:
		d.Set("dst_larger", int64(MaxDiff))
	case b.Size > MaxDiff:
		d.Set("src_larger", int64(MaxDiff))
	case !text(fromContent):
		d.Set("dst_binary", int64(1))
	case !text(toContent):
		d.Set("src_binary", int64(1))
	default:
		d.Set("before", string(fromContent))
		d.Set("after", string(toContent))
	}
	return wire.Dict{Dict: d}
}

// described returns the metadata of f. The values of extended attributes may be secret and are left out.
func (f *file) described() *value.Dict {
	d := value.DictOf("state", typeNames[f.kind()])
	if !f.exists() {
		return d
	}
	d.Set("owner", f.owner())
	if f.Target != nil {
		d.Set("src", string(f.Target))
	} else {
		d.Set("mode", fmt.Sprintf("%04o", f.Mode&0o7777))
	}
	if f.Flags != 0 {
		d.Set("attributes", flagLetters(f.Flags))
	}
	names := value.ListOf()
	for _, x := range f.Xattrs {
		names.Items = append(names.Items, string(x.Name))
		if string(x.Name) == "security.selinux" {
			d.Set("secontext", string(bytes.TrimRight(x.Value, "\x00")))
		}
	}
	if len(names.Items) > 0 {
		d.Set("xattrs", names)
	}
	return d
}
