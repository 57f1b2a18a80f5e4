package rootwatch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"volant/hostagent/become"
	"volant/internal/unixsock"
	"volant/internal/wait"
	"volant/wire"
	"volant/wire/becomecmd"
)

// Pauses between attempts to reach a service that is installed but does not answer.
const (
	minRetry = 100 * time.Millisecond
	maxRetry = 5 * time.Second
)

// Client is the agent's side of its root watcher. Its methods may be called concurrently.
type Client struct {
	service service
	wake    chan struct{} // the service may have been installed

	mu    sync.Mutex
	hints map[string]wire.Hint // by key; empty while the service does not run
}

// NewClient returns the Client of this process's user. The caller must call Run.
func NewClient() *Client {
	return &Client{service: serviceOf(os.Getuid()), wake: make(chan struct{}, 1)}
}

// Run follows the service's hints until ctx ends, and calls changed when they may have changed.
func (c *Client) Run(ctx context.Context, changed func()) {
	set := func(hints map[string]wire.Hint) {
		c.mu.Lock()
		c.hints = hints
		c.mu.Unlock()
		changed()
	}
	for pause := minRetry; ; pause = min(2*pause, maxRetry) {
		if conn, err := unixsock.Dial(ctx, c.service.socket()); err == nil {
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			for in := json.NewDecoder(conn); ; pause = minRetry {
				var hints map[string]wire.Hint
				if in.Decode(&hints) != nil {
					break
				}
				set(hints)
			}
			stop()
			_ = conn.Close()
			set(nil)
		}
		var again <-chan time.Time
		if c.service.installed() {
			again = time.After(pause)
		}
		select {
		case <-again:
		case <-c.wake:
		case <-ctx.Done():
			return
		}
	}
}

func (c *Client) hint(key string) wire.Hint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hints[key]
}

// Merge adds the service's status of a set to the agent's own. denied returns what the agent may not read.
func (c *Client) Merge(own wire.Hint, denied func(key string) []wire.Resource) wire.Hint {
	root := c.hint(own.Key)
	if !root.Registered || !own.Registered {
		return own
	}
	// Both watch a user, the service with the password, and it counts once.
	list := denied(own.Key)
	others := len(slices.DeleteFunc(slices.Clone(list), func(r wire.Resource) bool { return r.Kind == wire.ChangeUser }))
	root.Watched = max(root.Watched-(len(list)-others), 0)
	return merge(own, root, others)
}

func merge(own, root wire.Hint, denied int) wire.Hint {
	covered := min(denied, root.Watched+root.NotWatched)
	lacking := min(root.NotWatched, covered)
	own.Root, own.Serial = true, own.Serial^root.Serial // both are random
	own.Watched, own.NotWatched = own.Watched+covered-lacking, own.NotWatched-covered+lacking
	own.Changed = slices.Clone(own.Changed)
	for _, r := range root.Changed {
		if !slices.Contains(own.Changed, r) && len(own.Changed) < wire.MaxHintChanged {
			own.Changed = append(own.Changed, r)
		}
	}
	if covered == denied {
		list := slices.DeleteFunc(slices.Clone(own.Unwatched), func(u wire.Unwatched) bool { return u.Denied })
		list = append(list, root.Unwatched...)
		own.Unwatched = list[:min(len(list), wire.MaxHintExcluded, own.NotWatched)]
	}
	return own
}

// Register does what set.Root asks for, after the agent has registered set itself. denied is what the
// agent may not read. cfg starts this program, and b says how to become root.
func (c *Client) Register(ctx context.Context, cfg become.Config, b *wire.Become, set wire.WatchSet, denied []wire.Resource) error {
	if set.Root == wire.RootNone || c.service.uid == 0 {
		return nil
	}
	before := c.hint(set.Key)
	wanted := map[wire.Resource]bool{}
	for _, r := range slices.Concat(denied, before.Changed) { // a change may have made it readable
		wanted[r] = true
	}
	set.Resources = slices.DeleteFunc(slices.Clone(set.Resources), func(m wire.Managed) bool { return !wanted[m.Resource] || m.Skip != "" })
	set.Omitted, set.Remove = 0, set.Remove || set.Root == wire.RootRemove || len(denied) == 0 && !set.Partial
	if !before.Registered && (set.Remove || len(set.Resources) == 0) || set.Root != wire.RootInstall && !c.service.installed() {
		return nil
	}
	if b == nil {
		return errors.New("the login user is not root, and become is not configured")
	}
	defer wait.Signal(c.wake)
	cfg.Args = []string{"root-watch", "register", strconv.Itoa(c.service.uid)}
	w, err := become.Start(ctx, cfg, becomecmd.ParamsOf(b))
	if err != nil {
		return fmt.Errorf("becoming root: %w", err)
	}
	defer w.Close() //nolint:errcheck // the reply tells the result
	defer context.AfterFunc(ctx, func() { _ = w.Close() })()
	if err := ask(w, &request{Set: set, Home: cfg.Dir}); err != nil {
		return errors.New(strings.TrimSpace(err.Error() + " " + w.Stderr()))
	}
	return nil
}
