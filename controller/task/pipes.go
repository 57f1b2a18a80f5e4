package task

import (
	"context"
	"slices"
	"strings"
	"sync"

	"volant/internal/py/value"
	"volant/wire"
)

// pipedLink is a link to an agent that runs in the pipe of a container manager.
type pipedLink interface {
	// End makes the agent remove its files and exit. The next sub-task starts another.
	End(ctx context.Context)
}

// pipes has the agents that must make way for tasks on the controller. ansible-core leaves no
// process in a container between tasks, so playbooks commit, replace or reconfigure one at any
// point. The agent's files would then be in the image, and later tasks would run in the old
// container.
type pipes struct {
	mu    sync.Mutex // guards what follows, and is held while agents end
	links map[pipedLink]*pipeUse
}

type pipeUse struct {
	items    int      // those that are using the link
	managers []string // see reach.Target
}

// use keeps the agent of a link running until the returned function is called.
func (p *pipes) use(link pipedLink, managers []string) (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.links == nil {
		p.links = map[pipedLink]*pipeUse{}
	}
	u := p.links[link]
	if u == nil {
		u = &pipeUse{managers: managers}
		p.links[link] = u
	}
	u.items++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		u.items--
	}
}

// makeWay ends the idle agents whose containers a sub-task on the controller may act on.
func (p *pipes) makeWay(ctx context.Context, task *wire.Task) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.links) == 0 {
		return
	}
	text := task.Module
	if task.Args.Dict != nil {
		text += " " + value.Repr(task.Args.Dict)
	}
	isNamed := func(manager string) bool { return strings.Contains(text, manager) }
	var ending sync.WaitGroup
	for link, u := range p.links {
		if u.items == 0 && slices.ContainsFunc(u.managers, isNamed) {
			delete(p.links, link)
			ending.Go(func() { link.End(ctx) })
		}
	}
	ending.Wait()
}

// releasePipe says that the item no longer needs the agent of its pipe, if it has one.
func (h *managedHost) releasePipe() {
	if h.release != nil {
		h.release()
		h.release = nil
	}
}
