package secrets

import (
	"context"
	"maps"
	"path"
	"strings"
)

// A job can keep the value of a secret that its hosts have, for its runs between a rotation and the
// time when the hosts can follow. The copy is sealed, and hidden like the undo identities.

// keptPrefix starts the name of such a copy, which continues with PROJECT/JOB/SECRET.
const keptPrefix = undoPrefix + "/kept/"

func keptPrefixOf(project, job string) string { return keptPrefix + project + "/" + job + "/" }

type keptJobKey struct{}

// WithKept returns a context in which secrets have the values that a job keeps, if any. Their
// present values must still be readable.
func WithKept(ctx context.Context, job string) context.Context {
	return context.WithValue(ctx, keptJobKey{}, job)
}

// raw returns the bytes of a secret, if the project may use it.
func (s *Store) raw(ctx context.Context, project, name string) (string, error) {
	present, err := s.present(ctx, project, name)
	job, usesKept := ctx.Value(keptJobKey{}).(string)
	if err != nil || !usesKept {
		return present, err
	}

	all, _, err := s.sealed.open()
	if err != nil {
		return "", err
	}
	if kept, ok := all[keptPrefixOf(project, job)+name]; ok {
		return string(kept.Text), nil
	}
	return present, nil
}

// Kept returns the digests of the values that a job keeps, by the names of their secrets.
func (s *Store) Kept(project, job string) (map[string]string, error) {
	all, _, err := s.sealed.open()
	key := string(all[digestKeyName(project)].Text)
	digests := map[string]string{}
	for entry, e := range all {
		if name, ok := strings.CutPrefix(entry, keptPrefixOf(project, job)); ok {
			digests[name] = digestOf(key, name, asText(string(e.Text)))
		}
	}
	return digests, err
}

// Keep makes a job keep the values with some digests, and no other secrets. A digest that is not
// that of the present value leaves the copy of its secret as it is.
func (s *Store) Keep(ctx context.Context, project, job string, digests map[string]string) error {
	values := map[string]string{}
	for name := range digests {
		if raw, err := s.present(ctx, project, name); err == nil { // a run reports the error
			values[name] = raw
		}
	}

	prefix := keptPrefixOf(project, job)
	return s.sealed.change(func(all map[string]Entry) error {
		maps.DeleteFunc(all, func(entry string, _ Entry) bool {
			name, isOfJob := strings.CutPrefix(entry, prefix)
			return isOfJob && digests[name] == ""
		})
		key := string(all[digestKeyName(project)].Text)
		for name, raw := range values {
			if digestOf(key, name, asText(raw)) == digests[name] {
				all[prefix+name] = Entry{Text: []byte(raw)}
			}
		}
		return nil
	})
}

// dropKeptOfRemoved deletes the copies of the secrets that a change has removed.
func dropKeptOfRemoved(before, after map[string]Entry) {
	maps.DeleteFunc(after, func(entry string, _ Entry) bool {
		_, existed := before[path.Base(entry)]
		_, exists := after[path.Base(entry)]
		return strings.HasPrefix(entry, keptPrefix) && existed && !exists
	})
}
