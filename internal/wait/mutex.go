package wait

import "sync"

// Mutex is a lock that may be held during a call to the log or the network. The zero value is unlocked.
//
// A goroutine that waits for a sync.Mutex stops the clock of a testing/synctest bubble, so such a call would never
// return. Mutex waits on a channel, which lets the clock advance.
type Mutex struct {
	once sync.Once
	held chan struct{} // has a token while the mutex is locked; never closed
}

// Lock locks m, and waits if it is already locked.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock unlocks m. It panics if m is not locked.
func (m *Mutex) Unlock() {
	select {
	case <-m.held:
	default:
		panic("wait: unlock of an unlocked Mutex")
	}
}
