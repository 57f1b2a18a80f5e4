package daemon

import (
	"context"
	"errors"
	"sync"

	"volant/hostagent/become"
	"volant/hostagent/rootwatch"
	"volant/hostagent/watch"
	"volant/wire"
)

// homeWatcher is the Watcher of a resident agent. It costs nothing until it has a set.
// All hints of the agent pass through its Register and Status.
type homeWatcher struct {
	dir     string
	changed func()
	root    *rootwatch.Client

	mu      sync.Mutex     // guards what follows
	watcher *watch.Watcher // nil until it is needed
	stop    func()         // waits for the watcher
	closed  bool
}

// resume watches the sets that an earlier agent has stored.
func (w *homeWatcher) resume() error {
	if !watch.Stored(w.dir) {
		return nil
	}
	_, err := w.open()
	return err
}

func (w *homeWatcher) open() (*watch.Watcher, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil, errors.New("the agent is stopping")
	}
	if w.watcher != nil {
		return w.watcher, nil
	}
	watcher, err := watch.Open(w.dir)
	if err != nil {
		return nil, err
	}
	watcher.Subscribe(func(string) { w.changed() })
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { watcher.Run(ctx) })           // ends with close
	running.Go(func() { w.root.Run(ctx, w.changed) }) // likewise
	w.watcher, w.stop = watcher, func() { cancel(); running.Wait() }
	return watcher, nil
}

// close frees the directory for the next agent.
func (w *homeWatcher) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	if w.stop != nil {
		w.stop()
	}
}

// Register implements Watcher.
func (w *homeWatcher) Register(ctx context.Context, set wire.WatchSet) (wire.Hint, error) {
	watcher, err := w.open()
	if err != nil {
		return wire.Hint{}, err
	}
	hint, err := watcher.Register(ctx, set)
	return w.root.Merge(hint, watcher.Denied), err
}

// registerAsRoot follows Register, and does what set.Root asks for.
func (w *homeWatcher) registerAsRoot(ctx context.Context, cfg become.Config, b *wire.Become, set wire.WatchSet) error {
	watcher, err := w.open()
	if err != nil {
		return err
	}
	return w.root.Register(ctx, cfg, b, set, watcher.Denied(set.Key))
}

// Status implements Watcher.
func (w *homeWatcher) Status(key string) wire.Hint {
	w.mu.Lock()
	watcher := w.watcher
	w.mu.Unlock()
	if watcher == nil {
		return wire.Hint{Key: key}
	}
	return w.root.Merge(watcher.Status(key), watcher.Denied)
}
