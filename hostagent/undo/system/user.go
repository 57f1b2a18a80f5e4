package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
	"volant/internal/mounts"
)

// Fields of passwd and group.
const (
	fieldHash  = 1
	fieldID    = 2
	fieldGID   = 3
	fieldHome  = 5
	fieldShell = 6
)

// userKind is all that the account files have of a user, except what passwordKind covers. A user
// of a directory service has only memberships.
type userKind struct {
	byCounterAction
	checked   map[string]bool // users that check mode would have restored
	passwords map[string]bool // likewise
}

type userState struct {
	Passwd         []string
	Shadow         []string // without the fields of login
	SubUID, SubGID [][]string
	Lists          []memberList // in sorted order
}

// memberList is a field of group or gshadow that lists users.
type memberList struct {
	File, Group string
	Field       int
}

var memberFields = []memberList{{File: groupFile, Field: 3}, {File: gshadowFile, Field: 2}, {File: gshadowFile, Field: 3}}

type userExtra struct {
	Login      login
	Followers  map[string][]string // by file
	Successors [][]string          // the members after the user in each of userState.Lists
	SharedID   bool
	HasHome    bool
}

func members(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// holder returns the name of another entry that has this value in a field, and is not one of ignored.
func (t *table) holder(field int, value, name string, ignored map[string]bool) string {
	for _, line := range t.lines {
		if other := t.name(line); other != "" && other != name && line[field] == value && !ignored[other] {
			return other
		}
	}
	return ""
}

// localDir returns the status of a directory, or nil if it is missing or on a file system that could block.
func localDir(dir string) *syscall.Stat_t {
	var st syscall.Stat_t
	if mounts.Current().Holds(dir) || syscall.Stat(dir, &st) != nil || st.Mode&syscall.S_IFMT != syscall.S_IFDIR {
		return nil
	}
	return &st
}

// user returns a user's state. live says that the database is that of the present.
func (db database) user(name string, live bool) resource.State {
	u := userState{Passwd: db[passwdFile].entry(name), Shadow: slices.Clone(db[shadowFile].entry(name))}
	extra := userExtra{Login: loginOf(u.Shadow), Followers: map[string][]string{}}
	login{}.into(u.Shadow)
	for file, ranges := range map[string]*[][]string{subuidFile: &u.SubUID, subgidFile: &u.SubGID} {
		for _, line := range db[file].lines {
			if db[file].name(line) == name {
				*ranges = append(*ranges, line)
			}
		}
	}
	successors := map[memberList][]string{}
	for _, l := range memberFields {
		for _, line := range db[l.File].lines {
			if l.Group = db[l.File].name(line); l.Group == "" || !strings.Contains(line[l.Field], name) {
				continue
			}
			list := members(line[l.Field])
			if i := slices.Index(list, name); i >= 0 {
				u.Lists, successors[l] = append(u.Lists, l), list[i+1:min(len(list), i+1+maxFollowers)]
			}
		}
	}
	if u.Passwd == nil && u.Shadow == nil && len(u.SubUID)+len(u.SubGID)+len(u.Lists) == 0 {
		return resource.State{}
	}
	slices.SortFunc(u.Lists, func(a, b memberList) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	var summary, groups []string
	for _, l := range u.Lists {
		extra.Successors = append(extra.Successors, successors[l])
		if l.File == groupFile {
			groups = append(groups, l.Group)
		}
	}
	for _, file := range []string{passwdFile, shadowFile, subuidFile, subgidFile} {
		extra.Followers[file] = db[file].followers(name)
	}
	if p := u.Passwd; p != nil {
		extra.SharedID, extra.HasHome = db[passwdFile].holder(fieldID, p[fieldID], name, nil) != "", live && localDir(p[fieldHome]) != nil
		summary = append(summary, "uid "+p[fieldID], "gid "+p[fieldGID], "home "+p[fieldHome], "shell "+p[fieldShell])
	}
	if groups != nil {
		summary = append(summary, "groups "+strings.Join(groups, " "))
	}
	if u.Shadow != nil && strings.Join(u.Shadow[3:7], "") != "" {
		summary = append(summary, "aging "+strings.Join(u.Shadow[3:7], ":"))
	}
	if summary == nil {
		summary = []string{"not a local user"}
	}
	return resource.State{Data: encode(u), Extra: encode(extra), Summary: strings.Join(summary, ", ")}
}

func (userKind) Read(_ context.Context, name string, content io.Writer) (resource.State, error) {
	return readAccount(content, func(db database) resource.State { return db.user(name, true) })
}

// userChange is a decoded resource.Restoration.
type userChange struct {
	resource.Restoration
	from, to    userState
	extra, left userExtra
}

func (k userKind) Restore(ctx context.Context, r resource.Restoration) error {
	c := &userChange{Restoration: r}
	var errs [4]error
	c.from, errs[0] = decode[userState](r.From.Data)
	c.to, errs[1] = decode[userState](r.To.Data)
	c.extra, errs[2] = decode[userExtra](r.To.Extra)
	c.left, errs[3] = decode[userExtra](r.Left.Extra)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	expected := r.From
	change := func(db database) error {
		if !r.Check && !db.user(r.Name, false).Equal(expected) {
			return conflict("the user changed while it was being restored")
		}
		if err := k.refuse(c, db); err != nil {
			return err
		}
		c.apply(db)
		return nil
	}
	err := editAccounts(ctx, resource.Restoration{Check: true}, change)
	if err == nil && !r.Check {
		if expected, err = c.prepare(ctx); err == nil {
			err = editAccounts(ctx, r, change)
		}
	}
	if err != nil {
		return err
	}
	k.checked[r.Name] = r.Check
	return nil
}

// refuse returns why the user must stay as it is, or nil.
func (k userKind) refuse(c *userChange, db database) error {
	if p := c.to.Passwd; p != nil {
		other := db[passwdFile].holder(fieldID, p[fieldID], c.Name, k.checked)
		if other != "" && !c.extra.SharedID && (c.from.Passwd == nil || c.from.Passwd[fieldID] != p[fieldID]) {
			return conflict("uid %s now belongs to %s", p[fieldID], other)
		}
	} else if c.from.Passwd != nil {
		now := loginOf(db[shadowFile].entry(c.Name))
		if hasPassword(now.Hash) && c.Left.Exists() && !now.samePassword(c.left.Login) && !k.passwords[c.Name] {
			return conflict("its password has changed")
		}
		if pid := processOf(c.from.Passwd[fieldID], true); pid != 0 && !c.left.SharedID {
			return conflict("the user is logged in (process %d)", pid)
		}
	}
	for _, l := range c.to.Lists {
		if db[l.File].entry(l.Group) == nil && !c.Check { // in check mode, the group is not back yet
			return conflict("its group %s does not exist", l.Group)
		}
	}
	return nil
}

// prepare does what takes more than editing the files, and returns the state that it leaves.
func (c *userChange) prepare(ctx context.Context) (resource.State, error) {
	from, to := c.from.Passwd, c.to.Passwd
	if from == nil {
		return c.From, nil
	}
	if to == nil {
		idle.BeforeUndo(ctx, []string{"userdel", c.Name})
		if c.left.SharedID {
			return c.From, nil
		}
		if pid := afterLogout(ctx, func() int { return processOf(from[fieldID], false) }); pid != 0 {
			return c.From, conflict("process %d runs as this user", pid)
		}
		return c.From, nil
	}
	var options []string // usermod also changes the owner of the home directory's files, or moves them
	home := localDir(from[fieldHome])
	if from[fieldID] != to[fieldID] {
		options = append(options, "-o", "-u", to[fieldID])
	}
	if from[fieldGID] != to[fieldGID] && home != nil && fmt.Sprint(home.Gid) == from[fieldGID] {
		options = append(options, "-g", to[fieldGID])
	}
	if from[fieldHome] != to[fieldHome] && c.extra.HasHome && home != nil && localDir(to[fieldHome]) == nil {
		options = append(options, "-m", "-d", to[fieldHome])
	}
	if options == nil {
		return c.From, nil
	}
	if err := act(ctx, slices.Concat([]string{"usermod"}, options, []string{"--", c.Name})...); err != nil {
		return c.From, err
	}
	return userKind{}.Read(ctx, c.Name, nil)
}

// HomeThatChangesOwner returns the home directory whose files get other IDs when a user goes from one state to another, or "".
func HomeThatChangesOwner(from, to resource.State) string {
	a, _ := decode[userState](from.Data)
	b, _ := decode[userState](to.Data)
	if a.Passwd == nil || b.Passwd == nil || a.Passwd[fieldID] == b.Passwd[fieldID] && a.Passwd[fieldGID] == b.Passwd[fieldGID] {
		return ""
	}
	return a.Passwd[fieldHome]
}

// processOf returns a process of this host that has the real user ID, or 0. With terminal, it must have one.
func processOf(uid string, terminal bool) int {
	return findProcess(uid, func(pid int) bool { return !terminal || hasTerminal("/proc/"+strconv.Itoa(pid)) })
}

// findProcess returns a process of this host that has the real user ID and matches, or 0.
func findProcess(uid string, matches func(pid int) bool) int {
	for pid := range proc.PIDs("/proc") {
		dir := "/proc/" + strconv.Itoa(pid)
		status, _ := os.ReadFile(dir + "/status")
		text := string(status)
		if !strings.Contains(text, "\nUid:\t"+uid+"\t") || strings.Contains(text, "\nState:\tZ") || !proc.Shares(pid, "/etc") {
			continue
		}
		if matches(pid) {
			return pid
		}
	}
	return 0
}

// hasTerminal reports whether a process reads from a terminal and is not a worker of the agent.
func hasTerminal(dir string) bool {
	input, _ := os.Readlink(dir + "/fd/0")
	name, _ := os.ReadFile(dir + "/comm")
	return (strings.HasPrefix(input, "/dev/pts/") || strings.HasPrefix(input, "/dev/tty")) && !strings.HasPrefix(string(name), "volant")
}

func (c *userChange) apply(db database) {
	shadow, now := slices.Clone(c.to.Shadow), db[shadowFile].entry(c.Name)
	if now != nil {
		loginOf(now).into(shadow)
	} else {
		c.extra.Login.into(shadow)
	}
	db[passwdFile].put(c.Name, c.to.Passwd, c.extra.Followers[passwdFile])
	db[shadowFile].put(c.Name, shadow, c.extra.Followers[shadowFile])
	for file, ranges := range map[string][2][][]string{subuidFile: {c.from.SubUID, c.to.SubUID}, subgidFile: {c.from.SubGID, c.to.SubGID}} {
		t := db[file]
		if !slices.EqualFunc(ranges[0], ranges[1], slices.Equal) {
			t.lines = slices.DeleteFunc(t.lines, func(line []string) bool { return t.name(line) == c.Name })
			t.insert(c.extra.Followers[file], ranges[1]...)
		}
	}
	for _, l := range c.from.Lists {
		if line := db[l.File].entry(l.Group); line != nil && !slices.Contains(c.to.Lists, l) {
			line[l.Field] = strings.Join(slices.DeleteFunc(members(line[l.Field]), func(m string) bool { return m == c.Name }), ",")
		}
	}
	for i, l := range c.to.Lists {
		if line := db[l.File].entry(l.Group); line != nil && !slices.Contains(c.from.Lists, l) {
			list := members(line[l.Field])
			at := slices.IndexFunc(list, func(m string) bool { return i < len(c.extra.Successors) && slices.Contains(c.extra.Successors[i], m) })
			if at < 0 {
				at = len(list)
			}
			line[l.Field] = strings.Join(slices.Insert(list, at, c.Name), ",")
		}
	}
}
