package home

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"volant/hostagent/become"
	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/internal/agenthome"
)

// sharedStores returns where the workers of all agents save undo data as this process's user.
func sharedStores() []string {
	if os.Getuid() == 0 {
		return []string{idle.UndoOf(0), DefaultHome(0, "").Undo()}
	}
	return []string{idle.UndoOf(os.Getuid())}
}

// LeaveUndo records that the agent of a login no longer needs this user's undo store.
func LeaveUndo(agentUID string) {
	for _, dir := range sharedStores() {
		if ownsDirectory(dir) {
			_ = os.Remove(filepath.Join(dir, agentUID+agenthome.LoginSuffix)) // or the store stays
		}
	}
}

func ownsDirectory(path string) bool {
	st, err := os.Lstat(path)
	if err != nil || !st.IsDir() {
		return false
	}
	uid, known := owner(st)
	return known && uid == os.Getuid()
}

// loginsOf returns the UIDs whose agents have data in a store. See agenthome.LoginSuffix.
func loginsOf(store string) (uids []int) {
	if !ownsDirectory(store) {
		return nil
	}
	files, _ := filepath.Glob(filepath.Join(store, "*"+agenthome.LoginSuffix))
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), agenthome.LoginSuffix)
		if uid, err := strconv.ParseUint(name, 10, 32); err == nil {
			uids = append(uids, int(uid))
		}
	}
	return uids
}

// otherLogins returns the UIDs whose agents still use this user's undo store after LeaveUndo. For
// root's store, it leaves out root.
func otherLogins() (uids []int) {
	for _, store := range sharedStores() {
		uids = append(uids, loginsOf(store)...)
	}
	if os.Getuid() != 0 {
		return uids
	}
	uids = slices.DeleteFunc(uids, func(uid int) bool { return uid == 0 })
	return append(uids, visibleRootLogins()...)
}

// visibleRootLogins searches the usual homes for other agents that have become root. A store does
// not name those of 0.4.0 and older, nor those that have only a lockout guard or downloads.
func visibleRootLogins() []int { return rootLoginsIn(loginHomePatterns()) }

// UsersOfOtherAgents returns the users that other agents have become, including stopped agents.
// Only root can find them.
func UsersOfOtherAgents() []string {
	return becomeUsersIn(append(loginHomePatterns(), string(DefaultHome(0, ""))))
}

func becomeUsersIn(patterns []string) (users []string) {
	for _, records := range becomeRecordsIn(patterns) {
		for _, b := range records {
			users = append(users, b.User)
		}
	}
	return users
}

// loginHomePatterns match the usual homes of the agents of logins other than root.
func loginHomePatterns() []string {
	dirs, _ := filepath.Glob("/home/*") // for accounts of a directory service
	passwd, _ := os.ReadFile("/etc/passwd")
	for line := range strings.Lines(string(passwd)) {
		if fields := strings.Split(line, ":"); len(fields) == 7 {
			dirs = append(dirs, fields[5])
		}
	}

	hostname, _ := os.Hostname()
	patterns := []string{"/var/tmp/volant-agent-*", "/dev/shm/volant-agent-*", "/tmp/volant-agent-*"}
	for _, dir := range dirs {
		usual := filepath.Join(dir, ".local/share/volant-agent")
		patterns = append(patterns, usual, usual+"-"+hostname+"-*")
	}
	return patterns
}

// OtherRootAgents is otherLogins, with 0 if root has an agent that this process is no part of.
// Only root can find them.
func OtherRootAgents() []int {
	if os.Getuid() != 0 {
		return nil
	}
	uids := otherLogins()
	root := DefaultHome(0, "")
	exe, _ := proc.Executable()
	if _, err := os.Lstat(root.Path("key")); err == nil && !root.hasProgram(exe) {
		uids = append(uids, 0)
	}
	return uids
}

// otherAccountRunsAgent reports whether this process can see a resident agent of another account.
func otherAccountRunsAgent() bool {
	for pid, words := range proc.Commands("/proc") {
		isAgent := len(words) > 1 && strings.HasPrefix(filepath.Base(words[0]), "volant-agent") && words[1] == "serve"
		if !isAgent {
			continue
		}
		st, err := os.Stat(filepath.Join("/proc", strconv.Itoa(pid)))
		if err != nil {
			continue
		}
		if uid, _ := owner(st); uid != os.Getuid() && proc.Shares(pid, "/") {
			return true
		}
	}
	return false
}

// rootLoginsIn returns the owners in becomeRecordsIn whose workers have become root.
func rootLoginsIn(patterns []string) (uids []int) {
	for uid, records := range becomeRecordsIn(patterns) {
		if slices.ContainsFunc(records, BecomeRecord.isRoot) {
			uids = append(uids, uid)
		}
	}
	return uids
}

// becomeRecordsIn returns the records of the matching homes by owner, except for accounts whose
// agent is being uninstalled.
func becomeRecordsIn(patterns []string) map[int][]BecomeRecord {
	records := map[int][]BecomeRecord{}
	exe, _ := proc.Executable()
	var leaving []int
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			st, err := os.Stat(path)
			if err != nil {
				continue
			}
			uid, _ := owner(st)
			if h := Home(path); h.Uninstalled() || h.hasProgram(exe) {
				leaving = append(leaving, uid)
			} else {
				records[uid] = append(records[uid], h.BecomeUsers().untrustedRecords()...)
			}
		}
	}
	for _, uid := range leaving {
		delete(records, uid)
	}
	return records
}

// untrustedRecords is Records for a home whose owner is not trusted.
func (u BecomeUsers) untrustedRecords() []BecomeRecord {
	f, err := os.OpenFile(u.home.Path("became.json"), os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // nothing was written
	if st, err := f.Stat(); err != nil || !st.Mode().IsRegular() {
		return nil
	}

	var list []BecomeRecord
	_ = json.NewDecoder(io.LimitReader(f, 1<<20)).Decode(&list)
	return list[:min(len(list), maxBecame)]
}

// removeAgentFiles empties root's home, except for what the workers of other logins use.
func removeAgentFiles(h Home) error {
	entries, err := os.ReadDir(string(h))
	err = errors.Join(err, become.RemoveCopy(become.Config{Dir: string(h)}))
	for _, e := range entries {
		if !slices.Contains([]string{"undo", "cache", "staging", "since"}, e.Name()) {
			err = errors.Join(err, os.RemoveAll(h.Path(e.Name())))
		}
	}
	return err
}
