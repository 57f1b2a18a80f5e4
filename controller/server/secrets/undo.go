package secrets

import (
	"cmp"
	"maps"
	"strings"

	"filippo.io/age"
)

// undoPrefix starts the name of a project's undo identity among the sealed secrets. No secret can
// have such a name, and no project is granted it. Earlier releases keep it when they change the key.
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
	name := undoPrefix + project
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
