package home

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"volant/hostagent/become"
	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/internal/agenthome"
	"volant/wire"
)

// How long the removal of one user's files may take, and how long it waits for a worker
// that still uses them.
const (
	purgeTimeout   = 20 * time.Second
	workerExitWait = 3 * time.Second
)

// maxBecame bounds the list of users that workers ran as.
const maxBecame = 64

// BecomeRecord records how workers became another user, so that uninstall can remove what they cached as that
// user. It has no password.
type BecomeRecord struct {
	Method   string  `json:"method,omitempty"`
	User     string  `json:"user,omitempty"`
	Exe      string  `json:"exe,omitempty"`
	Flags    *string `json:"flags,omitempty"`
	Password bool    `json:"password,omitempty"` // a password is needed

	Plugin *wire.BecomePlugin `json:"plugin,omitempty"`
	// Expiry is when the next run expires from the user's undo store, in Unix seconds; 0 if none does.
	Expiry int64 `json:"expiry,omitempty"`
}

func (b BecomeRecord) isRoot() bool { return cmp.Or(b.User, "root") == "root" }

func (b BecomeRecord) same(o BecomeRecord) bool {
	return b.Method == o.Method && b.User == o.User && b.Exe == o.Exe && b.Password == o.Password &&
		(b.Plugin == nil) == (o.Plugin == nil) && (b.Plugin == nil || b.Plugin.Line == o.Plugin.Line) &&
		(b.Flags == nil) == (o.Flags == nil) && (b.Flags == nil || *b.Flags == *o.Flags)
}

// BecomeUsers are the users that the workers of a home have become. Their caches and undo stores
// are reached through a process of each user.
type BecomeUsers struct{ home Home }

// BecomeUsers returns the users that the home's workers have become.
func (h Home) BecomeUsers() BecomeUsers { return BecomeUsers{home: h} }

// Records returns how workers have become other users.
func (u BecomeUsers) Records() (list []BecomeRecord) {
	if b, err := os.ReadFile(u.home.Path("became.json")); err == nil {
		_ = json.Unmarshal(b, &list)
	}
	return list
}

// Add adds a record, best effort. One goroutine at a time may call it.
func (u BecomeUsers) Add(b BecomeRecord) {
	list := u.Records()
	if len(list) >= maxBecame || slices.ContainsFunc(list, b.same) {
		return
	}
	u.save(append(list, b))
}

func (u BecomeUsers) save(list []BecomeRecord) {
	if raw, err := json.Marshal(list); err == nil {
		_ = writeFile(u.home.Path("became.json"), raw)
	}
}

// ReadCredential reads the become password that the controller has sent for an uninstall, if any.
func ReadCredential(in io.Reader) (c agenthome.Credential, err error) {
	if os.Getenv(agenthome.CredentialFollows) != "" && json.NewDecoder(io.LimitReader(in, 1<<16)).Decode(&c) != nil {
		err = errors.New("the become password on standard input cannot be read")
	}
	return c, err
}

// accepts reports whether c is the password that b asks for. Another one could lock an account.
func (b BecomeRecord) accepts(c agenthome.Credential) bool {
	short := func(method string) string { return cmp.Or(method[strings.LastIndexByte(method, '.')+1:], "sudo") }
	loginPassword := slices.Contains([]string{"sudo", "doas", "dzdo"}, short(b.Method))
	return c.Password != "" && short(c.Method) == short(b.Method) && (loginPassword || cmp.Or(c.User, "root") == cmp.Or(b.User, "root"))
}

// purgeAll removes what workers cached as other users, by a process of each user. The
// error names the users for whom that needs a password other than credential.
func (u BecomeUsers) purgeAll(ctx context.Context, credential agenthome.Credential, keepUndo bool) error {
	cfg, err := u.workerCommand("--purge")
	if err != nil {
		return err
	}
	// A store does not name agents of 0.4.0 and older, and only root can search for their homes.
	mayBeShared := otherAccountRunsAgent()
	shared, err := u.sharedWithOtherAgents(ctx, credential)
	if err != nil && strings.Contains(err.Error(), "password") {
		credential.Password = "" // one failed attempt is enough
	}

	var errs []error
	var asRoot *become.Params // how this login has just become root
	for _, b := range u.Records() {
		sharedStore := !b.isRoot() && (mayBeShared || slices.Contains(shared, b.User))
		cfg := cfg
		if keepUndo || sharedStore {
			cfg.Args = append(slices.Clip(cfg.Args), idle.KeepUndoFlag)
		}

		err := errors.New("a password is needed to become that user")
		password := ""
		if !b.Password {
			err = purge(ctx, cfg, b, password)
		} else if b.accepts(credential) {
			password = credential.Password
			if err = purge(ctx, cfg, b, password); err != nil && strings.Contains(err.Error(), "password") {
				credential.Password = "" // one failed attempt is enough
			}
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot remove the cache and undo data of user %s: %w", b.User, err))
		} else if b.isRoot() {
			asRoot = new(b.params(password))
		}
	}

	if asRoot != nil { // last, because the workers of other users run that copy
		become.RemoveLoginCopy(ctx, cfg, *asRoot)
	}

	return errors.Join(errs...)
}

// sharedWithOtherAgents returns UsersOfOtherAgents, if this agent has a known way to become root.
func (u BecomeUsers) sharedWithOtherAgents(ctx context.Context, credential agenthome.Credential) ([]string, error) {
	records := u.Records()
	if !slices.ContainsFunc(records, func(b BecomeRecord) bool { return !b.isRoot() }) {
		return nil, nil // root's worker searches by itself
	}
	if os.Getuid() == 0 {
		return UsersOfOtherAgents(), nil
	}

	i := slices.IndexFunc(records, func(b BecomeRecord) bool { return b.isRoot() && (!b.Password || b.accepts(credential)) })
	cfg, err := u.workerCommand("--shared-users")
	if i < 0 || err != nil {
		return nil, err
	}
	password := ""
	if records[i].Password {
		password = credential.Password
	}
	said, err := runWorker(ctx, cfg, records[i], password)
	return strings.Split(said, "\n"), err
}

func (b BecomeRecord) params(password string) become.Params {
	return become.Params{Method: b.Method, User: b.User, Exe: b.Exe, Flags: b.Flags, Plugin: b.Plugin, Password: password}
}

func (u BecomeUsers) workerCommand(flag string) (become.Config, error) {
	exe, err := proc.Executable()
	if err != nil {
		return become.Config{}, fmt.Errorf("finding this executable: %w", err)
	}
	return become.Config{Binary: exe, Args: append([]string{"worker", flag}, u.home.WorkerArgs()...), Dir: string(u.home), Env: u.home.loadLogin().Environ}, nil
}

func purge(ctx context.Context, cfg become.Config, b BecomeRecord, password string) error {
	said, err := runWorker(ctx, cfg, b, password)
	if said != "" {
		return errors.New(said)
	}
	return err
}

// runWorker runs a worker that takes no sub-task, and returns its output.
func runWorker(ctx context.Context, cfg become.Config, b BecomeRecord, password string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, purgeTimeout)
	defer cancel()
	w, err := become.Start(ctx, cfg, b.params(password))
	if err != nil {
		return "", err
	}
	defer w.Close() //nolint:errcheck // nothing was written
	defer context.AfterFunc(ctx, func() { _ = w.Close() })()
	said, err := io.ReadAll(io.LimitReader(w, 1<<16))
	return string(said), err
}

// PurgeWorker runs as another user while an agent is uninstalled. It ends the user's background jobs of that
// agent and removes what workers cached and saved for undo, unless the user also has an agent. agentHome is
// as for NewWorkerDirs.
func PurgeWorker(agentHome Home, keepUndo bool) error {
	defer removeStreamedProgram()

	if exe, err := proc.Executable(); err == nil {
		agent := Home(filepath.Dir(filepath.Dir(exe)))
		jobs := slices.DeleteFunc(agent.processes(), func(p process) bool { return !p.job })
		end(context.Background(), jobs, descendants(jobs))
	}
	if agentHome != "" && os.Getuid() == 0 {
		return nil // the cache is removed with that home
	}
	dir, err := os.UserHomeDir()
	cache := Home(idle.CacheOf(os.Getuid()))
	for end := time.Now().Add(workerExitWait); cache.inUse() && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		continue // the last worker may still be ending
	}
	var undoErr error
	if !keepUndo && len(otherLogins()) == 0 {
		undoErr = purgeUndo()
	}
	if err == nil || os.Getuid() == 0 {
		err = DefaultHome(os.Getuid(), dir).purge()
	} else {
		err = nil // without a home directory nothing was cached there
	}
	return errors.Join(err, undoErr, cache.purge())
}
