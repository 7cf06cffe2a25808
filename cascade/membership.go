package cascade

import "rotunda"

// SetInfo sets the description of this node's control log and services, which gossip carries to the other nodes.
func (m *Mesh) SetInfo(info rotunda.NodeInfo) { m.gossip.SetInfo(info) }
