package task

import (
	"context"
	"sync"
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
	mu    sync.Mutex        // guards users, and is held while agents end
	users map[pipedLink]int // the number of items that are using each link
}

// use keeps the agent of a link running until the returned function is called.
func (p *pipes) use(link pipedLink) (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users == nil {
		p.users = map[pipedLink]int{}
	}
	p.users[link]++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.users[link]--
	}
}

// makeWay ends the idle agents before a sub-task on the controller. Its arguments cannot tell
// whether it acts on a container, because it may run a script that does.
func (p *pipes) makeWay(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var ending sync.WaitGroup
	for link, users := range p.users {
		if users == 0 {
			delete(p.users, link)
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
