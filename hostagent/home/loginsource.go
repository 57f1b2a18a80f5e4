package home

import (
	"os"
	"os/user"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"volant/internal/fileid"
)

// LoginSource returns a function that gives the recorded login and reads it again when it
// has changed. An agent of root also gives its process the supplementary groups of a new
// login. While the recorded working directory is unusable, WorkingDir chooses another.
func (h Home) LoginSource() func() Login {
	var mu sync.Mutex // guards what follows
	var record, groups fileid.ID
	l, system := h.loadLogin(), systemEnv{paths: systemEnvFiles}
	return func() Login {
		mu.Lock()
		defer mu.Unlock()
		fresh := false
		if id := fileid.Stat(h.Path("login.json")).Key(); id != (fileid.ID{}) && id != record {
			record, l = id, h.loadLogin()
			fresh = true
		}
		if os.Getuid() == 0 {
			if id := fileid.Stat("/etc/group").Key(); fresh || id != groups {
				groups = id
				setGroups(l.Groups)
			}
		}
		return system.apply(l, fresh).inDir(WorkingDir(l.Cwd, l.Home))
	}
}

// setGroups gives this process the groups that /etc/group has for its user and those of the
// login.
func setGroups(login []int) {
	want := slices.Clone(login)
	if u, err := user.Current(); err == nil {
		ids, _ := u.GroupIds()
		for _, id := range ids {
			if n, err := strconv.ParseUint(id, 10, 32); err == nil {
				want = append(want, int(n))
			}
		}
	}
	slices.Sort(want)
	want = slices.Compact(want)
	have, err := os.Getgroups()
	if err != nil || len(want) == 0 {
		return
	}
	slices.Sort(have)
	if !slices.Equal(slices.Compact(have), want) {
		_ = syscall.Setgroups(want) // without the capability, the groups of the start stay
	}
}
