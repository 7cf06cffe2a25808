package egress

// NoSeries is the series that Splice.Back reports between Interrupt and the next packet. No maker may use it.
const NoSeries = 255

// Interrupt records that the track stops taking its maker's packets. The next packet directly follows the last one sent,
// even if it has the same maker. After 11 minutes, that maker's own numbers would look like old packets to SRTP.
func (s *Splice) Interrupt() { s.maker.Series = NoSeries }
