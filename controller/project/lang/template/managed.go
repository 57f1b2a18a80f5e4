package template

import (
	"errors"

	"volant/internal/py/value"
)

var errManagedField = errors.New("the fields in the ansible_managed setting do not support attributes or indexes")

// managedText fills in the fields of DEFAULT_MANAGED_STR, which is a format of
// Python's str.format. They become templates, so that a file's name cannot be
// one.
func managedText(format string) (string, error) {
	fields := map[string]string{"host": "{{ template_host }}", "uid": "{{ template_uid }}", "file": "{{ template_path }}"}
	return value.FormatText(format, &value.Fields{
		Pos:  []any{},
		Key:  func(name string) (any, bool) { v, ok := fields[name]; return v, ok },
		Attr: func(any, string) (any, error) { return nil, errManagedField },
		Item: func(any, any) (any, error) { return nil, errManagedField },
		Text: func(v any, conv byte) (string, error) {
			switch conv {
			case 'r':
				return value.Repr(v), nil
			case 'a':
				return value.ASCII(v), nil
			}
			return value.Str(v), nil
		},
		Spec: value.Format,
	})
}
