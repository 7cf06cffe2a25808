package config

// WithHost returns the text of the generated configuration file at path, for the same node at another host.
func WithHost(path, host string) ([]byte, error) {
	l := newLoader(path)
	if l.readFile(); len(l.problems) > 0 {
		return nil, l.problems.err()
	}
	c := l.cfg
	c.Host = host
	for i, n := range c.Log.Control {
		if n.ID == c.ID {
			c.Log.Control[i] = n.At(host)
		}
	}
	return c.YAML()
}

// At returns n with the same ports at another host.
func (n ControlNode) At(host string) ControlNode {
	return ControlNode{ID: n.ID, Peer: withHost(host, n.Peer), Client: withHost(host, n.Client)}
}
