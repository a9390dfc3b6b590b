package fleet

// Lock is a mutex that the work for a machine may hold during a request. Unlike a sync.Mutex, it
// lets virtual time pass while others wait, as the tests of whole nodes need.
type Lock chan struct{}

// NewLock returns a Lock that is not held.
func NewLock() Lock { return make(Lock, 1) }

// Hold waits for the lock, and returns the function that releases it.
func (l Lock) Hold() (release func()) {
	l <- struct{}{}
	return func() { <-l }
}

// Once is sync.OnceValues for a request whose answer serves all machines; see Lock.
func Once[T any](ask func() (T, error)) func() (T, error) {
	var answer T
	var err error
	lock, isAsked := NewLock(), false
	return func() (T, error) {
		defer lock.Hold()()
		if !isAsked {
			answer, err = ask()
			isAsked = true
		}
		return answer, err
	}
}
