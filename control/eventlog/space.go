package eventlog

// Space describes the store of the log, in bytes. The zero value means that the figures are unknown.
type Space struct {
	Size  int64 // of the store's file, which shrinks only when it is defragmented
	Used  int64 // the part of Size that holds data; new data reuses the rest
	Quota int64 // the Size at which the store rejects all writes
}

// Above reports whether the data takes more than a percentage of the quota.
func (s Space) Above(percent int64) bool { return s.Quota > 0 && s.Used*100 > s.Quota*percent }
