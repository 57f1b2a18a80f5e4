package system

import (
	"context"
	"errors"
	"io"
	"slices"

	"volant/hostagent/undo/resource"
)

// groupKind is a group without its members, which are part of each user's state.
type groupKind struct {
	byCounterAction
	users, groups map[string]bool // that check mode would have restored
}

type groupState struct{ Group, Gshadow []string } // the fields in front of the lists of users

type groupExtra struct {
	Followers map[string][]string // by file
	SharedID  bool
}

func (db database) group(name string) resource.State {
	var g groupState
	extra := groupExtra{Followers: map[string][]string{groupFile: db[groupFile].followers(name), gshadowFile: db[gshadowFile].followers(name)}}
	summary := "only in gshadow"
	if line := db[groupFile].entry(name); line != nil {
		g.Group, summary = line[:3], "gid "+line[fieldID]
		extra.SharedID = db[groupFile].holder(fieldID, line[fieldID], name, nil) != ""
	}
	if line := db[gshadowFile].entry(name); line != nil {
		g.Gshadow = line[:2]
	}
	if g.Group == nil && g.Gshadow == nil {
		return resource.State{}
	}
	return resource.State{Data: encode(g), Extra: encode(extra), Summary: summary}
}

// usersOf returns the members and administrators of a group, and the users whose primary group it is.
func (db database) usersOf(group string) (users []string) {
	for _, l := range memberFields {
		if line := db[l.File].entry(group); line != nil {
			users = append(users, members(line[l.Field])...)
		}
	}
	if g := db[groupFile].entry(group); g != nil && db[groupFile].holder(fieldID, g[fieldID], group, nil) == "" {
		for _, line := range db[passwdFile].lines {
			if name := db[passwdFile].name(line); name != "" && line[fieldGID] == g[fieldID] {
				users = append(users, name)
			}
		}
	}
	slices.Sort(users)
	return slices.Compact(users)
}

func (groupKind) Read(_ context.Context, name string, content io.Writer) (resource.State, error) {
	return readAccount(content, func(db database) resource.State { return db.group(name) })
}

func (k groupKind) Restore(ctx context.Context, r resource.Restoration) error {
	from, err1 := decode[groupState](r.From.Data)
	to, err2 := decode[groupState](r.To.Data)
	extra, err3 := decode[groupExtra](r.To.Extra)
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	return editAccounts(ctx, r, func(db database) error {
		switch {
		case !r.Check && !db.group(r.Name).Equal(r.From):
			return conflict("the group changed while it was being restored")
		case to.Group == nil:
			for _, user := range db.usersOf(r.Name) {
				if !k.users[user] {
					return conflict("user %s belongs to it", user)
				}
			}
		case !extra.SharedID && (from.Group == nil || from.Group[fieldID] != to.Group[fieldID]):
			if other := db[groupFile].holder(fieldID, to.Group[fieldID], r.Name, k.groups); other != "" {
				return conflict("gid %s now belongs to %s", to.Group[fieldID], other)
			}
		}
		for file, fields := range map[string][]string{groupFile: to.Group, gshadowFile: to.Gshadow} {
			var line []string
			if fields != nil {
				line = make([]string, fieldCounts[file])
				copy(line, db[file].entry(r.Name))
				copy(line, fields)
			}
			db[file].put(r.Name, line, extra.Followers[file])
		}
		k.groups[r.Name] = r.Check
		return nil
	})
}
