package meshtest

import "rotunda/node/internal/memlog"

// StoredLog returns the control log, so that a test can back it up, lose it and restore it.
func (m *Mesh) StoredLog() *memlog.Log { return m.log }
