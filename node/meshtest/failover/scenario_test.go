package failover_test

import "time"

// takeoverMax is how long listeners may receive no audio when a room's home fails.
const takeoverMax = 500 * time.Millisecond
