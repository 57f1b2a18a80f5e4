package lockout

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/hostagent/lockout/gate"
)

const (
	maxStoresOfUser = 4
	groupsWithin    = 5 * time.Second // a directory server may be unreachable
	noGroup         = 65534
)

// store is the undo store of one user.
type store struct {
	dir    string
	uid    int
	groups []uint32 // nil until they are known
	keys   [][]byte
	silent bool  // it did not list its changes in time
	since  int64 // the time of its last change before arming
}

func (s *store) name() string { return "undo store " + s.dir }

// stores returns the undo stores of root, of the login user, and those that the run's sub-tasks have
// registered. It touches none of them, since a home directory may be on a file server.
func (g *guard) stores() (list []*store) {
	counts := map[int]int{}
	add := func(dir string, uid int) {
		known := slices.ContainsFunc(list, func(s *store) bool { return s.dir == dir && s.uid == uid })
		if !known && filepath.IsAbs(dir) && counts[uid] < maxStoresOfUser {
			list = append(list, &store{dir: dir, uid: uid})
			counts[uid]++
		}
	}
	add(home.DefaultHome(0, "").Undo(), 0)
	add(home.Home(g.Home).Undo(), g.UID)
	links, _ := filepath.Glob(filepath.Join(g.file(gate.Private(g.Recipient)), "*")) // the pattern is valid
	for _, link := range links {
		dir, _ := os.Readlink(link) // empty for anything else
		uid, ok := ownerOf(link)
		if ok {
			add(dir, uid)
		}
	}
	tasks, err := os.Lstat(g.file(tasksFile))
	if len(links) == 0 && err == nil && tasks.Size() > 0 { // an agent of 0.3.0 ran them, which registers nothing
		dirs, _ := filepath.Glob(g.path(strings.TrimSuffix(idle.UndoOf(0), "0") + "*"))
		for _, dir := range dirs {
			uid, ok := ownerOf(dir)
			if ok && dir == g.path(idle.UndoOf(uid)) {
				add(dir, uid)
			}
		}
	}
	return list
}

func ownerOf(path string) (uid int, ok bool) {
	var st syscall.Stat_t
	err := syscall.Lstat(path, &st)
	return int(st.Uid), err == nil
}

// credential returns the IDs of the store's owner, whose account the run may have removed.
func (g *guard) credential(ctx context.Context, s *store) *syscall.Credential {
	if s.groups == nil && s.uid == g.UID {
		s.groups = g.Groups
	}
	if s.groups == nil {
		s.groups = g.groupsOf(ctx, s.uid)
	}
	c := &syscall.Credential{Uid: uint32(s.uid), Gid: noGroup, Groups: s.groups} //nolint:gosec // it came from the kernel
	if len(s.groups) > 0 {
		c.Gid = s.groups[0]
	}
	return c
}

// groupsOf returns the groups of a user, the primary one first, or nil. The program id also knows the
// users of a directory service, while package user reads only the local files.
func (h *host) groupsOf(ctx context.Context, uid int) (groups []uint32) {
	if uid == 0 {
		return []uint32{0}
	}
	out, err := h.runner(ctx, command{args: []string{"id", "-G", strconv.Itoa(uid)}, within: groupsWithin})
	texts := strings.Fields(string(out))
	if err != nil {
		u, err := user.LookupId(strconv.Itoa(uid))
		if err != nil {
			return nil
		}
		texts, _ = u.GroupIds() // fewer groups only allow less
		texts = slices.Insert(texts, 0, u.Gid)
	}
	for _, text := range texts {
		gid, err := strconv.ParseUint(text, 10, 32)
		if err == nil {
			groups = append(groups, uint32(gid))
		}
	}
	return groups
}
