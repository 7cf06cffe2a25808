package link

// Packets returns how many packets the link's main connection has sent, and how many of them QUIC has declared lost.
func (l *Link) Packets() (sent, lost uint64) {
	stats := l.conn.ConnectionStats()
	return stats.PacketsSent, stats.PacketsLost
}
