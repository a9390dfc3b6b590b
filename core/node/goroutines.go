package node

import (
	"runtime"
	"sync"
)

// goroutines implements Workers with one goroutine for each worker. It starts with the worker's
// first job and ends in close.
type goroutines struct {
	complete func(func()) // enqueues what a job returned, for the handler

	mu     sync.Mutex
	wake   map[Worker]chan struct{} // holds one element while the worker has jobs
	jobs   map[Worker][]func() func()
	closed bool
	group  sync.WaitGroup
}

func newGoroutines(complete func(func())) *goroutines {
	return &goroutines{
		complete: complete,
		wake:     make(map[Worker]chan struct{}), jobs: make(map[Worker][]func() func()),
	}
}

// Go implements Workers. After close, jobs run on the caller's goroutine; all that is left then are
// those that release resources.
func (g *goroutines) Go(w Worker, job func() func()) {
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		job()
		return
	}
	defer g.mu.Unlock()
	wake, ok := g.wake[w]
	if !ok {
		wake = make(chan struct{}, 1)
		g.wake[w] = wake
		g.group.Add(1)
		go g.run(w, wake) // ended by close
	}
	g.jobs[w] = append(g.jobs[w], job)
	select {
	case wake <- struct{}{}:
	default:
	}
}

func (g *goroutines) run(w Worker, wake chan struct{}) {
	defer g.group.Done()
	for range wake {
		for {
			g.mu.Lock()
			jobs := g.jobs[w]
			g.jobs[w] = nil
			g.mu.Unlock()
			if len(jobs) == 0 {
				break
			}
			if w.Kind == WorkerDisk {
				// A sync holds its thread until the runtime notices. Let the goroutines run first that
				// send the same entries to the peers.
				runtime.Gosched()
			}
			for _, job := range jobs {
				if done := job(); done != nil {
					g.complete(done)
				}
			}
		}
	}
}

// close waits until all workers have finished their jobs, and ends the goroutines.
func (g *goroutines) close() {
	g.mu.Lock()
	g.closed = true
	for _, wake := range g.wake {
		close(wake)
	}
	g.mu.Unlock()
	g.group.Wait()
}
