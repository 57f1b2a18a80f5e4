package modules

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/pyregexp"
	"volant/internal/py/value"
)

type lineinfileArgs struct {
	Path         string  `arg:"path,required,type=path,alias=dest|destfile|name"`
	State        string  `arg:"state,default=present,choices=absent|present"`
	Regexp       *string `arg:"regexp,alias=regex"`
	Search       *string `arg:"search_string"`
	Line         *string `arg:"line,alias=value"`
	Encoding     string  `arg:"encoding,default=utf-8"`
	InsertAfter  *string `arg:"insertafter"`
	InsertBefore *string `arg:"insertbefore"`
	Backrefs     bool    `arg:"backrefs,default=no"`
	Create       bool    `arg:"create,default=no"`
	Backup       bool    `arg:"backup,default=no"`
	FirstMatch   bool    `arg:"firstmatch,default=no"`
	Validate     *string `arg:"validate"`
	native.FileCommon
}

var lineinfileRules = []native.Rule{
	native.Exclusive("insertbefore", "insertafter"), native.Exclusive("regexp", "search_string"), native.Exclusive("backrefs", "search_string"), native.UnsafeWritesRule,
}

// lineEdit is one run of lineinfile.
type lineEdit struct {
	*native.Call
	a      *lineinfileArgs
	format func(string) string // of validate
	lines  [][]byte
	regexp *linePattern
	diff   *value.Dict
}

const emptyMatch = "The %s is an empty string, which will match every line in the file. " +
	"This may have unintended consequences, such as replacing the last line in the file rather than appending."

func lineinfile(ctx context.Context, c *native.Call, a *lineinfileArgs) (native.Result, error) {
	e := &lineEdit{Call: c, a: a}
	if err := e.covered(); err != nil {
		return nil, err
	}
	switch {
	case a.Regexp != nil && *a.Regexp == "":
		c.Warn(emptyMatch+" If this is desired, use '^' to match every line in the file and avoid this warning.", "regular expression")
	case a.Search != nil && *a.Search == "":
		c.Warn(emptyMatch, "search string")
	}
	if native.IsDir(c.AbsPath(a.Path)) {
		return nil, native.Fail("Path "+a.Path+" is a directory !", "rc", int64(256))
	}
	if a.State == "present" {
		switch {
		case a.Backrefs && a.Regexp == nil:
			return nil, native.Fail("regexp is required with backrefs=true")
		case a.Line == nil:
			return nil, native.Fail("line is required with state=present")
		}
		return e.present(ctx)
	}
	if a.Regexp == nil && a.Search == nil && a.Line == nil {
		return nil, native.Fail("one of line, search_string, or regexp is required with state=absent")
	}
	return e.absent(ctx)
}

// covered hands back the options that only the Python module has.
func (e *lineEdit) covered() error {
	if e.a.Path == "" || strings.IndexByte(e.a.Path, 0) >= 0 {
		return native.HandBack("unsupported path")
	}
	if err := usableMode(e.a.Mode); err != nil {
		return err
	}
	if err := requireUTF8(e.Env, e.a.Encoding, native.Deref(e.a.Line), native.Deref(e.a.Search), native.Deref(e.a.Regexp)); err != nil {
		return err
	}
	var err error
	e.format, err = validateFormat(e.a.Validate)
	return err
}

// latin1 turns every byte into one character, so that a regular expression for text can
// be used on bytes.
func latin1(b []byte) string {
	for i, c := range b {
		if c >= 0x80 {
			r := make([]rune, 0, len(b))
			for _, c := range b[:i] {
				r = append(r, rune(c))
			}
			for _, c := range b[i:] {
				r = append(r, rune(c))
			}
			return string(r)
		}
	}
	return string(b)
}

// bytesOf is the opposite of latin1.
func bytesOf(s string) []byte {
	b := make([]byte, 0, len(s))
	for _, r := range s {
		b = append(b, byte(r))
	}
	return b
}

// textFlags are inline flags that Python refuses in a regular expression for bytes, or
// that mean something else there.
var textFlags = lazyregexp.New(`\(\?[a-zA-Z]*[uL]`)

func (e *lineEdit) read() error {
	b, err := e.ReadEdited(e.a.Path)
	if h, ok := err.(*native.HandBackError); ok { //nolint:errorlint // made right there
		return h
	}
	if err != nil {
		return native.Raise(native.AsOSError(err, e.a.Path, true).Error())
	}
	if e.Has(compat.EditsReadText) && !utf8.Valid(b) {
		return native.HandBack("the file is not UTF-8")
	}
	for line := range bytes.Lines(universalNewlines(e.Env, b)) {
		e.lines = append(e.lines, line)
	}
	return nil
}

func (e *lineEdit) text() string {
	if !e.Diff {
		return ""
	}
	return string(bytes.Join(e.lines, nil))
}

func (e *lineEdit) begin() error {
	e.diff = value.DictOf("before", e.text(), "after", "", "before_header", e.a.Path+" (content)", "after_header", e.a.Path+" (content)")
	if e.a.Regexp == nil {
		return nil
	}
	var err error
	e.regexp, err = compileLinePattern(e.Env, *e.a.Regexp)
	return err
}

func bare(line []byte) []byte { return bytes.TrimRight(line, "\r\n") }

func (e *lineEdit) present(ctx context.Context) (native.Result, error) {
	a := e.a
	there := native.Exists(e.AbsPath(a.Path))
	if there {
		if err := e.read(); err != nil {
			return nil, err
		}
	} else if !a.Create {
		return nil, native.Fail("Destination "+a.Path+" does not exist !", "rc", int64(257))
	}
	if err := e.begin(); err != nil {
		return nil, err
	}
	msg, err := e.insert()
	if err != nil {
		return nil, err
	}
	if e.Diff {
		e.diff.Set("after", e.text())
	}
	if dir := py.Dirname(a.Path); !there && dir != "" && !native.Exists(e.AbsPath(dir)) && !e.Check {
		if err := makeAll(e.Call, dir); err != nil {
			var at *os.PathError
			errors.As(err, &at)
			return nil, native.Fail("Error creating " + dir + " (" + native.AsOSError(err, at.Path, true).Error() + ")")
		}
	}
	backup := ""
	if msg != "" && !e.Check {
		if a.Backup && native.Exists(e.AbsPath(a.Path)) {
			if backup, err = e.BackupLocal(ctx, a.Path); err != nil {
				return nil, err
			}
		}
		if err := e.write(ctx); err != nil {
			return nil, err
		}
	}
	if e.Check && !native.Exists(e.AbsPath(a.Path)) {
		return value.DictOf("changed", msg != "", "msg", msg, "backup", backup, "diff", e.diff), nil
	}
	return e.finishEdit(ctx, msg != "", msg, value.DictOf("backup", backup))
}

// matchAt finds the line that regexp or search_string matches: the last one, or the
// first with firstmatch. match is nil for search_string.
func (e *lineEdit) matchAt() (at int, match *pyregexp.Match, err error) {
	at = -1
	for i, line := range e.lines {
		switch {
		case e.regexp != nil:
			m, err := e.regexp.search(line)
			if err != nil {
				return 0, nil, err
			}
			if m == nil {
				continue
			}
			at, match = i, m
		case e.a.Search != nil && bytes.Contains(line, []byte(*e.a.Search)):
			at = i
		default:
			continue
		}
		if e.a.FirstMatch {
			break
		}
	}
	return at, match, nil
}

// insert adds or replaces the line. It returns the module's message, or "" if nothing
// changed.
func (e *lineEdit) insert() (string, error) {
	a := e.a
	line := []byte(*a.Line)
	after, before := native.Opt(a.InsertAfter), native.Opt(a.InsertBefore)
	if after == nil && before == nil {
		after = "EOF"
	}
	at, match, err := e.matchAt()
	if err != nil {
		return "", err
	}
	ins := -1
	matched := at >= 0
	if !matched {
		if at, ins, err = e.insertAt(line, after, before); err != nil {
			return "", err
		}
	}
	ended := append(append([]byte(nil), line...), '\n')
	switch {
	case at >= 0:
		fresh := line
		if a.Backrefs && match != nil {
			if fresh, err = e.regexp.expand(line, match); err != nil {
				return "", err
			}
		}
		if !bytes.HasSuffix(fresh, []byte("\n")) {
			fresh = append(append([]byte(nil), fresh...), '\n')
		}
		if a.Regexp == nil && a.Search == nil { // the line is there as it is
			if bytes.Equal(e.lines[at], fresh) {
				return "", nil
			}
		}
		if bytes.Equal(e.lines[at], fresh) {
			return "", nil
		}
		e.lines[at] = fresh
		return "line replaced", nil
	case a.Backrefs:
		return "", nil
	case before == "BOF" || after == "BOF":
		e.lines = append([][]byte{ended}, e.lines...)
	case after == "EOF" || ins == -1:
		if n := len(e.lines); n > 0 && !bytes.HasSuffix(e.lines[n-1], []byte("\n")) && !bytes.HasSuffix(e.lines[n-1], []byte("\r")) {
			e.lines = append(e.lines, []byte("\n"))
		}
		e.lines = append(e.lines, ended)
	case after != nil && after != "":
		if ins == len(e.lines) {
			if bytes.Equal(bare(e.lines[ins-1]), line) {
				return "", nil
			}
			e.lines = append(e.lines, ended)
			break
		}
		if bytes.Equal(bare(e.lines[ins]), line) {
			return "", nil
		}
		e.put(ins, ended)
	default:
		e.put(ins, ended)
	}
	return "line added", nil
}

func (e *lineEdit) put(at int, line []byte) {
	e.lines = append(e.lines, nil)
	copy(e.lines[at+1:], e.lines[at:])
	e.lines[at] = line
}

// insertAt finds the line itself (at), and the place that insertafter or insertbefore
// asks for (ins). Each is -1 if there is none.
func (e *lineEdit) insertAt(line []byte, after, before any) (at, ins int, err error) {
	at, ins = -1, -1
	var re *linePattern
	if s, ok := after.(string); ok && s != "BOF" && s != "EOF" {
		re, err = compileLinePattern(e.Env, s)
	} else if s, ok := before.(string); ok && s != "BOF" {
		re, err = compileLinePattern(e.Env, s)
	}
	if err != nil {
		return 0, 0, err
	}
	isAfter := after != nil && after != ""
	isBefore := before != nil && before != ""
	for i, cur := range e.lines {
		if bytes.Equal(line, bare(cur)) {
			at = i
			continue
		}
		if re == nil {
			continue
		}
		m, err := re.search(cur)
		if err != nil {
			return 0, 0, err
		}
		if m == nil {
			continue
		}
		if isAfter {
			ins = i + 1
			if e.a.FirstMatch {
				break
			}
		}
		if isBefore {
			ins = i
			if e.a.FirstMatch {
				break
			}
		}
	}
	return at, ins, nil
}

func (e *lineEdit) absent(ctx context.Context) (native.Result, error) {
	a := e.a
	if !native.Exists(e.AbsPath(a.Path)) {
		return value.DictOf("changed", false, "msg", "file not present"), nil
	}
	if err := e.read(); err != nil {
		return nil, err
	}
	if err := e.begin(); err != nil {
		return nil, err
	}
	var kept [][]byte
	found := int64(0)
	for _, line := range e.lines {
		gone := false
		switch {
		case e.regexp != nil:
			m, err := e.regexp.search(line)
			if err != nil {
				return nil, err
			}
			gone = m != nil
		case a.Search != nil:
			gone = bytes.Contains(line, []byte(*a.Search))
		default:
			gone = bytes.Equal([]byte(*a.Line), bare(line))
		}
		if gone {
			found++
		} else {
			kept = append(kept, line)
		}
	}
	e.lines = kept
	if e.Diff {
		e.diff.Set("after", e.text())
	}
	backup, msg := "", ""
	if found > 0 {
		msg = fmt.Sprintf("%d line(s) removed", found)
		if !e.Check {
			var err error
			if a.Backup {
				if backup, err = e.BackupLocal(ctx, a.Path); err != nil {
					return nil, err
				}
			}
			if err := e.write(ctx); err != nil {
				return nil, err
			}
		}
	}
	return e.finishEdit(ctx, found > 0, msg, value.DictOf("found", found, "backup", backup))
}

// finishEdit sets the file's attributes and makes the result.
func (e *lineEdit) finishEdit(ctx context.Context, changed bool, msg string, res *value.Dict) (native.Result, error) {
	attr := value.NewDict(4)
	changed, msg, err := e.AttributesAfter(ctx, &e.a.FileCommon, e.a.Path, changed, msg, attr)
	if err != nil {
		return nil, err
	}
	attr.Set("before_header", e.a.Path+" (file attributes)")
	attr.Set("after_header", e.a.Path+" (file attributes)")
	res.Set("changed", changed)
	res.Set("msg", msg)
	res.Set("diff", value.ListOf(e.diff, attr))
	return res, nil
}

// write replaces the file's content with the lines.
func (e *lineEdit) write(ctx context.Context) error {
	a := e.a
	return e.Install(ctx, &native.Edited{Content: bytes.Join(e.lines, nil), Path: a.Path, Validate: a.Validate, Format: e.format, Unsafe: a.Unsafe})
}
