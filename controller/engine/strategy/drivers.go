package strategy

import "sync"

// drivers are the goroutines that run tasks on hosts. No job waits for another one to end, but
// there are only as many goroutines as jobs block at a time. Tasks that are skipped or were
// read ahead run one after another on a few stacks, which stay in the processor's cache.
type drivers struct {
	all  sync.WaitGroup
	room func() // see Options.WaitForRoom; may be nil

	mu     sync.Mutex // guards what follows
	jobs   []func()
	idle   []chan struct{} // the last was busy last
	waking bool            // a driver is on its way to jobs
	closed bool
}

// do has a driver run job.
func (d *drivers) do(job func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.jobs = append(d.jobs, job)
	d.wake()
}

// wake ensures that a driver will take the next job. mu is held.
func (d *drivers) wake() {
	if d.waking || len(d.jobs) == 0 {
		return
	}
	d.waking = true
	if n := len(d.idle); n > 0 {
		d.idle[n-1] <- struct{}{}
		d.idle = d.idle[:n-1]
		return
	}
	d.all.Go(d.drive) // ends with close
}

func (d *drivers) drive() {
	woken := make(chan struct{}, 1)
	for more := true; more; _, more = <-woken {
		if d.room != nil {
			d.room()
		}
		d.mu.Lock()
		d.waking = false
		for len(d.jobs) > 0 {
			job := d.jobs[0]
			d.jobs[0], d.jobs = nil, d.jobs[1:]
			d.wake() // in case this job blocks
			d.mu.Unlock()
			job()
			d.mu.Lock()
		}
		if d.closed {
			close(woken)
		} else {
			d.idle = append(d.idle, woken)
		}
		d.mu.Unlock()
	}
}

// close returns when all jobs are done and the drivers have ended.
func (d *drivers) close() {
	d.mu.Lock()
	for _, woken := range d.idle {
		close(woken)
	}
	d.idle, d.closed = nil, true
	d.mu.Unlock()
	d.all.Wait()
}
