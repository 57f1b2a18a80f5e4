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
	"volant/hostagent/lockout/gate"
)

const (
	maxStoresOfUser = 4
	groupsWithin    = 5 * time.Second // a directory server may be unreachable
	noGroup         = 65534
)

// store is the undo store of one user.
type store struct {
	accessOnly bool // see undo.Options

	dir    string
	uid    int
	groups []uint32 // nil until they are known
	keys   [][]byte
	armed  int64 // guard.Armed, or an earlier time if the run has set the clock back
	since  int64 // the time of its last change before arming
	silent bool  // it did not answer in time
	failed bool  // a request to it failed
}

func (s *store) name() string { return "undo store " + s.dir }

// stores returns the undo stores of root, of the login user, and those that the run's sub-tasks have
// registered. It touches none of them, since a home directory may be on a file server.
func (g *guard) stores() (list []*store) {
	counts := map[int]int{}
	add := func(dir string, uid int, armed int64) {
		known := slices.ContainsFunc(list, func(s *store) bool { return s.dir == dir && s.uid == uid })
		if !known && filepath.IsAbs(dir) && counts[uid] < maxStoresOfUser {
			list = append(list, &store{dir: dir, uid: uid, armed: armed})
			counts[uid]++
		}
	}
	add(home.DefaultHome(0, "").Undo(), 0, g.Armed)
	add(home.Home(g.Home).Undo(), g.UID, g.Armed)
	links, _ := filepath.Glob(filepath.Join(g.file(gate.Private(g.Recipient)), "*")) // the pattern is valid
	for _, link := range links {
		var st syscall.Stat_t
		dir, err := os.Readlink(link)
		if err != nil || syscall.Lstat(link, &st) != nil {
			continue
		}
		armed, firstUse := g.Armed, st.Ctim.Nano()
		if firstUse+int64(time.Second) < armed {
			armed = firstUse - int64(time.Second)
		}
		add(dir, int(st.Uid), armed)
	}
	return list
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
