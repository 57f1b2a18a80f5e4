package compare

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lang/yaml"
	"volant/controller/project/usererr"
	"volant/internal/py/value"
	"volant/internal/source"
	"volant/internal/suggest"
)

// AcceptFileName is the name of the file of a project's accepted differences.
const AcceptFileName = "volant-compare.yml"

// Limits of that file.
const (
	maxAcceptFile = 1 << 20
	maxAcceptList = 1000 // of its entries, and of the fields and hosts of each
)

// AcceptFile has the differences that a project accepts.
type AcceptFile struct {
	dir     string // the names of files are relative to it
	entries []acceptEntry
}

// acceptEntry accepts a difference of one task.
type acceptEntry struct {
	line                     int
	file, task, kind, reason string
	fields                   []acceptedField
	hosts                    []string // nil if the entry does not restrict them
}

// acceptedField is a field with its two types.
type acceptedField struct {
	name, ansible, volant string
	// count is the number of the field's keys or lines that differ.
	count int
}

// ReadAcceptFile reads the file of the first directory that has one. It returns nil if none has.
func ReadAcceptFile(dirs ...string) (*AcceptFile, error) {
	for _, dir := range dirs {
		path := filepath.Join(dir, AcceptFileName)
		info, err := os.Stat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return nil, err
		case !info.Mode().IsRegular():
			return nil, fmt.Errorf("%s is not a regular file", path)
		}
		data, err := source.Read(nil, path, maxAcceptFile)
		if err != nil {
			return nil, err
		}
		return parseAcceptFile(path, data)
	}
	return nil, nil
}

func parseAcceptFile(path string, data []byte) (*AcceptFile, error) {
	if len(data) > maxAcceptFile {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, maxAcceptFile>>20)
	}
	document, err := yaml.LoadYAML(data, yaml.Options{File: path, NoAnsibleTags: true, Duplicates: yaml.DuplicatesError})
	if err != nil {
		return nil, err
	}
	f, r := &AcceptFile{dir: filepath.Dir(path)}, &acceptReader{}
	if document == nil {
		return f, nil
	}
	top := r.mapping(document, value.Pos{File: path, Line: 1, Column: 1}, "the file", "accepted")
	if empty, ok := top.Lookup("accepted").(*value.List); top.Lookup("accepted") == nil || (ok && empty.Len() == 0) {
		return f, r.err
	}
	for _, item := range r.list(top, "accepted") {
		if r.err == nil {
			f.entries = append(f.entries, r.entry(item, top.ValuePos("accepted")))
		}
	}
	return f, r.err
}

// acceptReader validates the values of the file, and keeps the first error.
type acceptReader struct{ err error }

func (r *acceptReader) fail(pos value.Pos, format string, args ...any) {
	if r.err == nil {
		r.err = usererr.New(usererr.Generic, value.Pos{}, "%s:%d: %s", pos.File, pos.Line, fmt.Sprintf(format, args...))
	}
}

func (r *acceptReader) entry(v any, pos value.Pos) acceptEntry {
	d := r.mapping(v, pos, "an entry", "file", "task", "kind", "fields", "hosts", "reason")
	e := acceptEntry{line: d.Pos().Line, file: r.text(d, "file"), task: r.text(d, "task"), kind: r.text(d, "kind")}
	for _, item := range r.list(d, "fields") {
		e.fields = append(e.fields, r.field(item, d.ValuePos("fields")))
	}
	if d.Has("hosts") {
		for _, item := range r.list(d, "hosts") {
			host, _ := item.(string)
			if host == "" {
				r.fail(d.ValuePos("hosts"), "each of hosts must be the name of a host")
			}
			e.hosts = append(e.hosts, host)
		}
	}
	e.reason = r.text(d, "reason")
	return e
}

func (r *acceptReader) field(v any, pos value.Pos) acceptedField {
	d := r.mapping(v, pos, "a field", "name", "ansible", "volant", "count")
	f := acceptedField{name: r.text(d, "name"), ansible: r.text(d, "ansible"), volant: r.text(d, "volant"), count: 1}
	if d.Has("count") {
		n, _ := d.Lookup("count").(int64)
		if n < 1 || n > 1<<30 {
			r.fail(d.ValuePos("count"), "count must be a positive integer")
		}
		f.count = int(n)
	}
	return f
}

// mapping returns v if it is a mapping, and reports its unknown keys. pos is that of what contains
// it.
func (r *acceptReader) mapping(v any, pos value.Pos, what string, keys ...string) *value.Dict {
	d, ok := v.(*value.Dict)
	if !ok {
		r.fail(pos, "%s must be a mapping with the keys %s", what, strings.Join(keys, ", "))
		return value.NewDict(0)
	}
	for k := range d.All() {
		if name := value.Str(k); !slices.Contains(keys, name) {
			r.fail(d.KeyPos(name), "unknown key %q%s", name, suggest.Meant(name, keys))
		}
	}
	return d
}

func (r *acceptReader) text(d *value.Dict, key string) string {
	s, _ := d.Lookup(key).(string)
	if strings.TrimSpace(s) == "" {
		r.fail(d.KeyPos(key), "%s must be a text that is not empty", key)
	}
	return s
}

func (r *acceptReader) list(d *value.Dict, key string) []any {
	items := list(d, key)
	if len(items) == 0 || len(items) > maxAcceptList {
		r.fail(d.KeyPos(key), "%s must be a list of 1 to %d items", key, maxAcceptList)
		return nil
	}
	return items
}
