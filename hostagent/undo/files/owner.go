package files

import (
	"os/user"
	"strconv"
	"sync"

	"volant/internal/fileid"
)

// nameCache has the names of user or group IDs while the file that lists them is unchanged.
type nameCache struct {
	mu    sync.Mutex // guards what follows
	file  fileid.ID
	names map[uint32]string
}

const maxNames = 1000

var userNames, groupNames nameCache

func (c *nameCache) get(file string, id uint32, lookup func(number string) string) string {
	if id == 0 {
		return "root"
	}
	now := fileid.Stat(file).Key()
	c.mu.Lock()
	defer c.mu.Unlock()
	if now != c.file || c.names == nil || len(c.names) >= maxNames {
		c.file, c.names = now, map[uint32]string{}
	}
	if c.names[id] == "" {
		c.names[id] = lookup(strconv.FormatUint(uint64(id), 10))
	}
	return c.names[id]
}

func (f *file) owner() string {
	return userNames.get("/etc/passwd", f.UID, userName) + ":" + groupNames.get("/etc/group", f.GID, groupName)
}

func userName(number string) string {
	if u, err := user.LookupId(number); err == nil {
		return u.Username
	}
	return number
}

func groupName(number string) string {
	if g, err := user.LookupGroupId(number); err == nil {
		return g.Name
	}
	return number
}
