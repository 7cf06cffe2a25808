package roomlink

import (
	"cmp"
	"net/url"
	"strings"

	"rotunda"
)

// Base chooses the address of links, so that all links to a room have the same one. A browser is a different guest at each address.
type Base struct {
	Public  string                  // the mesh's public URL; may be empty
	Own     string                  // this node's URL
	Members func() []rotunda.Member // the nodes of the mesh
}

// Of returns the base URL for a room that was created at the node origin: the public URL, or else that node's. If that
// node is unknown or has left the mesh, it returns this node's.
func (b Base) Of(origin rotunda.NodeID) string {
	if b.Public != "" || origin == "" {
		return cmp.Or(b.Public, b.Own)
	}
	return cmp.Or(b.Origins()[origin], b.Own)
}

// Origins returns the URLs of the nodes that can be a room's origin. There are none if the mesh has a public URL.
func (b Base) Origins() map[rotunda.NodeID]string {
	if b.Public != "" {
		return nil
	}
	urls := map[rotunda.NodeID]string{}
	for _, m := range b.Members() {
		if !m.Edge && m.State != rotunda.Left && m.Addresses.HTTP != "" {
			urls[m.ID] = m.Addresses.HTTP
		}
	}
	return urls
}

// Room returns the link to a room or its replay.
func Room(base string, id rotunda.RoomID) string { return base + "/r/" + string(id) }

// Host returns the link to a host's page. If the ID ends in punctuation, which mail and chat would leave out, a query follows it.
func Host(base string, user rotunda.UserID) string {
	link := base + "/u/" + url.PathEscape(string(user))
	if strings.TrimRight(link, "-_.:") != link {
		link += "?u"
	}
	return link
}

// Feed returns the URL of a host's podcast feed.
func Feed(base string, user rotunda.UserID) string {
	return base + "/feeds/" + url.PathEscape(string(user)) + ".xml"
}

// HostFile returns the URL of a file below a host's page.
func HostFile(base string, user rotunda.UserID, name string) string {
	return base + "/u/" + url.PathEscape(string(user)) + "/" + name
}
