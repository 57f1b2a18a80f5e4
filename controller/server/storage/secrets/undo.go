package secrets

import (
	"cmp"
	"maps"
	"strings"

	"filippo.io/age"
)

// undoPrefix starts the name of a project's identities among the sealed secrets. No secret can
// have such a name, and no project is granted it.
const undoPrefix = "undo identity/"

// takeIdentities moves the undo identities out of the sealed secrets.
func takeIdentities(all map[string]Entry) map[string]Entry {
	identities := map[string]Entry{}
	maps.DeleteFunc(all, func(name string, e Entry) bool {
		if strings.HasPrefix(name, undoPrefix) {
			identities[name] = e
		}
		return strings.HasPrefix(name, undoPrefix)
	})
	return identities
}

// UndoIdentity returns the age identity that decrypts the undo data of a project's runs. The first
// call creates it.
func (s *Store) UndoIdentity(project string) (string, error) {
	return s.identity(undoPrefix + project)
}

// PlanIdentity returns the age identity that decrypts the private diffs in a project's plans. Unlike
// that of undo data, no run gets it. The first call creates it.
func (s *Store) PlanIdentity(project string) (*age.X25519Identity, error) {
	text, err := s.identity(undoPrefix + project + "/plans") // no project has a slash in its name
	if err != nil {
		return nil, err
	}
	return age.ParseX25519Identity(strings.TrimSpace(text))
}

// identity returns the identity with a name, which it creates if there is none.
func (s *Store) identity(name string) (string, error) {
	var createErr error
	for attempt := 0; ; attempt++ {
		all, _, err := s.sealed.open()
		if text := all[name].Text; err != nil || text != nil || attempt == 3 {
			if text == nil {
				err = cmp.Or(err, createErr, ErrUnknown)
			}
			return string(text), err
		}
		createErr = s.sealed.change(func(all map[string]Entry) error { // it fails if another server writes meanwhile
			key, err := age.GenerateX25519Identity()
			if err == nil && all[name].Text == nil {
				all[name] = Entry{Text: []byte(key.String() + "\n")}
			}
			return err
		})
	}
}

// RefreshIdentity returns the age identity that decrypts the refresh tokens of OIDC users. The
// first call creates it.
func (s *Store) RefreshIdentity() (*age.X25519Identity, error) {
	text, err := s.identity(undoPrefix + "/oidc") // no project has an empty name
	if err != nil {
		return nil, err
	}
	return age.ParseX25519Identity(strings.TrimSpace(text))
}
