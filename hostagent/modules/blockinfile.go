package modules

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

type blockinfileArgs struct {
	Path         string  `arg:"path,required,type=path,alias=dest|destfile|name"`
	State        string  `arg:"state,default=present,choices=absent|present"`
	Marker       string  `arg:"marker,default=# {mark} ANSIBLE MANAGED BLOCK"`
	Block        string  `arg:"block,default=,alias=content"`
	InsertAfter  *string `arg:"insertafter"`
	InsertBefore *string `arg:"insertbefore"`
	Create       bool    `arg:"create,default=no"`
	Backup       bool    `arg:"backup,default=no"`
	Validate     *string `arg:"validate"`
	MarkerBegin  string  `arg:"marker_begin,default=BEGIN"`
	MarkerEnd    string  `arg:"marker_end,default=END"`
	Append       bool    `arg:"append_newline,default=no"`
	Prepend      bool    `arg:"prepend_newline,default=no"`
	Encoding     string  `arg:"encoding,default=utf-8"`
	native.FileCommon
}

// blockEdit is one run of blockinfile.
type blockEdit struct {
	*native.Call
	a            *blockinfileArgs
	insert       *linePattern
	begin, end   []byte
	original     []byte
	lines, block [][]byte
}

// manyLines are inline flags that may make a pattern look at all lines at once.
var manyLines = lazyregexp.New(`\(\?[a-zA-Z]*m`)

func blockinfile(ctx context.Context, c *native.Call, a *blockinfileArgs) (native.Result, error) {
	e := &blockEdit{Call: c, a: a}
	if a.Path == "" || strings.IndexByte(a.Path, 0) >= 0 {
		return nil, native.HandBack("unsupported path")
	}
	if err := usableMode(a.Mode); err != nil {
		return nil, err
	}
	if err := requireUTF8(c.Env, a.Encoding, a.Block, a.Marker); err != nil {
		return nil, err
	}
	format, err := validateFormat(a.Validate)
	if err != nil {
		return nil, err
	}
	if err := e.patterns(); err != nil {
		return nil, err
	}
	if native.IsDir(c.AbsPath(a.Path)) {
		return nil, native.Fail("Path "+a.Path+" is a directory !", "rc", int64(256))
	}
	there := native.Exists(c.AbsPath(a.Path))
	if !there {
		if !a.Create {
			return nil, native.Fail("Path "+a.Path+" does not exist !", "rc", int64(257))
		}
		if err := e.makeParent(); err != nil {
			return nil, err
		}
	} else {
		b, err := c.ReadEdited(a.Path)
		if h, ok := err.(*native.HandBackError); ok { //nolint:errorlint // made right there
			return nil, h
		}
		if err != nil {
			return nil, native.Raise(native.AsOSError(err, a.Path, false).Error())
		}
		if c.Has(compat.EditsReadText) && !utf8.Valid(b) {
			return nil, native.HandBack("the file is not UTF-8")
		}
		e.original, e.lines = b, e.split(b)
	}
	if a.State == "absent" && !there {
		return value.DictOf("changed", false, "msg", "File "+a.Path+" not present"), nil
	}
	result, err := e.edit()
	if err != nil {
		return nil, err
	}
	diff := value.DictOf("before", "", "after", "", "before_header", a.Path+" (content)", "after_header", a.Path+" (content)")
	if c.Diff {
		diff.Set("before", string(e.original))
		diff.Set("after", string(result))
	}
	msg := ""
	switch {
	case there && bytes.Equal(e.original, result):
	case !there:
		msg = "File created"
	case len(e.block) == 0:
		msg = "Block removed"
	default:
		msg = "Block inserted"
	}
	backup := ""
	if msg != "" && !c.Check {
		if a.Backup && there {
			if backup, err = c.BackupLocal(ctx, a.Path); err != nil {
				return nil, err
			}
		}
		if err := c.Install(ctx, &native.Edited{Content: result, Path: a.Path, Validate: a.Validate, Format: format, Unsafe: a.Unsafe}); err != nil {
			return nil, err
		}
	}
	if c.Check && !there {
		return value.DictOf("changed", msg != "", "msg", msg, "diff", diff), nil
	}
	attr := value.NewDict(4)
	changed, msg, err := c.AttributesAfter(ctx, &a.FileCommon, a.Path, msg != "", msg, attr)
	if err != nil {
		return nil, err
	}
	attr.Set("before_header", a.Path+" (file attributes)")
	attr.Set("after_header", a.Path+" (file attributes)")
	res := value.DictOf("changed", changed, "msg", msg, "diff", value.ListOf(diff, attr))
	if backup != "" {
		res.Set("backup_file", backup)
	}
	return res, nil
}

// patterns reads what can be read wrong, before anything is done.
func (e *blockEdit) patterns() error {
	a := e.a
	pattern := ""
	switch {
	case a.InsertAfter != nil && *a.InsertAfter != "EOF":
		pattern = *a.InsertAfter
	case a.InsertBefore != nil && *a.InsertBefore != "BOF":
		pattern = *a.InsertBefore
	}
	if a.InsertAfter != nil && *a.InsertAfter == "" || a.InsertBefore != nil && *a.InsertBefore == "" {
		return native.HandBack("the pattern is empty")
	}
	if pattern != "" {
		if manyLines.MatchString(pattern) {
			return native.HandBack("the pattern may match across lines")
		}
		var err error
		if e.insert, err = compileLinePattern(e.Env, pattern); err != nil {
			return err
		}
	}
	for _, m := range []string{a.MarkerBegin, a.MarkerEnd} {
		if strings.ContainsRune(m, '\\') || strings.IndexFunc(m, func(r rune) bool { return r >= 0x80 }) >= 0 {
			return native.HandBack("unsupported marker")
		}
	}
	e.begin = []byte(strings.ReplaceAll(a.Marker, "{mark}", a.MarkerBegin) + "\n")
	e.end = []byte(strings.ReplaceAll(a.Marker, "{mark}", a.MarkerEnd) + "\n")
	return nil
}

// split returns the lines with their ends. Text has more line separators than bytes, such as form feed.
func (e *blockEdit) split(b []byte) [][]byte {
	if !e.Has(compat.EditsReadText) {
		return py.KeepByteLines(b)
	}
	var lines [][]byte
	for _, line := range py.SplitLines(string(b), true) {
		lines, b = append(lines, b[:len(line)]), b[len(line):]
	}
	return lines
}

// makeParent makes the directories of a file that is to be created.
func (e *blockEdit) makeParent() error {
	dir := py.Dirname(e.a.Path)
	if dir == "" || native.Exists(e.AbsPath(dir)) || e.Check {
		return nil
	}
	if err := makeAll(e.Call, dir); err != nil {
		no := native.ErrnoOf(err)
		return native.Fail(fmt.Sprintf("Error creating %s Error code: %d Error description: %s", dir, int(no), value.Strerror(no)))
	}
	return nil
}

// edit gives the content with the block where it belongs.
func (e *blockEdit) edit() ([]byte, error) {
	a := e.a
	present := a.State == "present"
	if present && a.Block != "" {
		block := []byte(a.Block)
		if !bytes.HasSuffix(block, []byte("\n")) {
			block = append(block, '\n')
		}
		e.block = append(append([][]byte{e.begin}, e.split(block)...), e.end)
	}
	at, err := e.place()
	if err != nil {
		return nil, err
	}
	if at > 0 && !bytes.HasSuffix(e.lines[at-1], []byte("\n")) {
		e.lines[at-1] = append(e.lines[at-1][:len(e.lines[at-1]):len(e.lines[at-1])], '\n')
	}
	newline := []byte("\n")
	if a.Prepend && present && at != 0 && !bytes.Equal(e.lines[at-1], newline) {
		e.put(at, newline)
		at++
	}
	e.put(at, e.block...)
	if after := at + len(e.block); a.Append && present && after < len(e.lines) && !bytes.Equal(e.lines[after], newline) {
		e.put(after, newline)
	}
	return bytes.Join(e.lines, nil), nil
}

func (e *blockEdit) put(at int, lines ...[]byte) {
	e.lines = append(e.lines[:at:at], append(lines[:len(lines):len(lines)], e.lines[at:]...)...)
}

// place takes an old block out and says where the new one goes.
func (e *blockEdit) place() (int, error) {
	first, last := -1, -1
	for i, line := range e.lines {
		if bytes.Equal(line, e.begin) {
			first = i
		}
		if bytes.Equal(line, e.end) {
			last = i
		}
	}
	if first >= 0 && last >= 0 {
		if first > last {
			first, last = last, first
		}
		e.lines = append(e.lines[:first:first], e.lines[last+1:]...)
		return first, nil
	}
	switch {
	case e.insert != nil:
		at := -1
		for i, line := range e.lines {
			m, err := e.insert.search(line)
			if err != nil {
				return 0, err
			}
			if m != nil {
				at = i
			}
		}
		if at < 0 {
			return len(e.lines), nil
		}
		if e.a.InsertAfter != nil {
			at++
		}
		return at, nil
	case e.a.InsertBefore != nil:
		return 0, nil
	}
	return len(e.lines), nil
}

// makeAll is os.makedirs.
func makeAll(c *native.Call, dir string) error {
	var missing []string
	for d := dir; d != "" && !native.Exists(c.AbsPath(d)); d = py.Dirname(d) {
		missing = append(missing, d)
	}
	for i := len(missing) - 1; i >= 0; i-- {
		if err := makeDir(c.Env, c.AbsPath(missing[i])); err != nil {
			return &os.PathError{Op: "mkdir", Path: missing[i], Err: native.ErrnoOf(err)}
		}
	}
	return nil
}
