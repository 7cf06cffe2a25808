// Package overview describes the state of a mesh for operators, and derives a list of problems from it.
//
// The types are the responses of the operator API. NodeReport is also sent between nodes, so its fields may be added but
// not changed. All functions are pure and may be called concurrently.
package overview

import (
	"time"

	"rotunda"
	"rotunda/internal/dependency"
	"rotunda/internal/problem"
)

// MeshOverview is the state of the whole mesh as one node sees it.
type MeshOverview struct {
	At       time.Time       `json:"at" example:"2026-11-23T12:00:00Z" doc:"When the response was made. Links, certificates and log members can be a few seconds older."`
	Node     rotunda.NodeID  `json:"node" example:"fra-1" doc:"The node that collected the data."`
	Nodes    []NodeOverview  `json:"nodes" nullable:"false" doc:"Every known node, sorted by region and ID."`
	Log      LogOverview     `json:"log" doc:"The state of the control log."`
	Problems []MeshProblem   `json:"problems" nullable:"false" doc:"What is wrong, most severe first. Empty if the mesh is healthy."`
	Recent   []RecentProblem `json:"recentProblems,omitempty" nullable:"false" doc:"The last hour's failed joins and ended problems, newest first."`
	Reports  int             `json:"openReports" example:"2" doc:"The number of unanswered reports."`
}

// Answer is the result of asking a node for its report.
type Answer string

// The results of asking a node for its report.
const (
	Answered    Answer = "ok"
	Unreachable Answer = "unreachable" // gossip lists the node as up, but it did not respond in time
	Unsupported Answer = "unsupported" // the node runs an older version or is still starting
	NotAsked    Answer = "not-asked"   // the node is dead, has left or has just joined
)

// Severity ranks problems.
type Severity string

// The severities. Healthy appears only as a node's health.
const (
	Healthy  Severity = "ok"
	Warning  Severity = "warning"
	Critical Severity = "critical"
)

// NodeOverview is the state of one node. The embedded report is empty unless Answer is Answered.
type NodeOverview struct {
	ID           rotunda.NodeID      `json:"id" example:"fra-1" doc:"The node's ID."`
	Region       rotunda.Region      `json:"region" example:"eu-west" doc:"The node's region."`
	State        rotunda.MemberState `json:"state" enum:"alive,draining,suspect,left,dead" example:"alive" doc:"The node's membership state. A dead node is missing: it stopped without leaving the mesh."`
	Health       Severity            `json:"health" enum:"ok,warning,critical" example:"ok" doc:"The severity of the node's worst problem."`
	Answer       Answer              `json:"answer" enum:"ok,unreachable,unsupported,not-asked" example:"ok" doc:"Whether the node sent its links, certificates and warnings. unsupported means that it runs an older version or is still starting."`
	URL          string              `json:"url" example:"https://fra-1.example.org" doc:"The node's base URL."`
	Version      string              `json:"version" example:"1.4.0" doc:"The node's version."`
	Listeners    int                 `json:"listeners" example:"120" doc:"The number of sessions that receive audio."`
	Free         int                 `json:"free,omitempty" example:"880" doc:"The number of places for new WebRTC listeners."`
	Waiting      int                 `json:"waiting,omitempty" doc:"The number of listeners who wait in line for a place."`
	Speakers     int                 `json:"speakers" example:"3" doc:"The number of sessions that send audio."`
	CPU          float64             `json:"cpu" example:"0.12" doc:"The share of the node's CPU quota in use, from 0 to 1."`
	Load         float64             `json:"load" example:"0.4" doc:"The used share of the node's scarcest resource, from 0 to 1."`
	Rooms        int                 `json:"rooms" example:"2" doc:"The number of live rooms whose home is this node."`
	NotReady     bool                `json:"notReady,omitempty" doc:"Whether the node refuses new clients."`
	Isolated     bool                `json:"isolated,omitempty" doc:"Whether the node cannot reach most of the mesh."`
	NoLog        bool                `json:"logUnavailable,omitempty" doc:"Whether the node cannot write to the control log."`
	Control      bool                `json:"control,omitempty" doc:"Whether the node stores the control log."`
	Edge         bool                `json:"edge,omitempty" doc:"Whether the node is an edge, which holds no secrets of the mesh. Otherwise it is a core node."`
	Ephemeral    bool                `json:"ephemeral,omitempty" doc:"Whether the node is autoscaled, so that it expires if it fails."`
	MissingSince time.Time           `json:"missingSince,omitzero" doc:"When the node was found dead."`
	Stopped      bool                `json:"stopped,omitempty" doc:"Whether the node is a control node that was drained or stopped cleanly. Its state becomes dead after 30 s."`
	Silent       int                 `json:"silent,omitempty" doc:"The number of listeners who receive no audio although their room is live."`
	Position     []int               `json:"position" nullable:"false" doc:"The node's network coordinate. The distance between two positions estimates their round-trip time in milliseconds."`
	NodeReport
}

// NodeReport holds the details that a node sends on request.
type NodeReport struct {
	Started      time.Time           `json:"startedAt,omitzero" doc:"When the node's process started."`
	DrainUntil   time.Time           `json:"drainUntil,omitzero" doc:"The deadline of the current drain."`
	Links        []MeshLink          `json:"links" nullable:"false" doc:"The node's links to other nodes. A link exists only while it is needed."`
	Certificates []NodeCertificate   `json:"certificates" nullable:"false" doc:"The node's certificates."`
	Dependencies []dependency.Status `json:"dependencies,omitempty" doc:"The outside services that the node has used."`
	Warnings     []string            `json:"warnings" nullable:"false" doc:"The texts of the node's problems."`
	Problems     []problem.Problem   `json:"problems,omitempty" nullable:"false" doc:"The problems that the node has detected itself."`

	Listening []NodeListening `json:"listening,omitempty" nullable:"false" doc:"What the node's listeners have heard in the last hour, by transport."`
	Joins     NodeJoins       `json:"joins,omitzero" doc:"The node's joins in the last hour. Omitted if there were none."`
	Ended     []problem.Past  `json:"endedProblems,omitempty" nullable:"false" doc:"The node's last problem of each kind that ended in the last hour."`
}

// NodeJoins counts the attempts to listen or speak at a node.
type NodeJoins struct {
	Attempted   int64     `json:"attempted" example:"204" doc:"The requests for a media session, except for invalid and unauthorized ones."`
	Failed      int64     `json:"failed" example:"1" doc:"Those that failed or received no audio. Referrals and waits in line do not count."`
	LastFailure time.Time `json:"lastFailure,omitzero" doc:"When the last one failed, to within 30 s."`
}

// NodeListening holds the listener-minutes of one transport at a node.
type NodeListening struct {
	Transport string  `json:"transport" example:"udp" doc:"udp, tcp, turn or http."`
	Good      float64 `json:"good" example:"1180" doc:"The listener-minutes without problems."`
	Speaker   float64 `json:"speaker" example:"12" doc:"Those that were bad because of a speaker's uplink."`
	Cascade   float64 `json:"cascade" example:"0" doc:"Those that were bad because of the paths between nodes."`
	Node      float64 `json:"node" example:"0" doc:"Those that were bad because of this node."`
	Network   float64 `json:"network" example:"8" doc:"Those that were bad because of the listener's own network."`
	Unknown   float64 `json:"unknown,omitempty" example:"1" doc:"Those that were bad without evidence of a cause."`
}

// MeshLink is a link from one node to another.
type MeshLink struct {
	Peer  rotunda.NodeID `json:"peer" example:"iad-1" doc:"The node at the other end."`
	State LinkState      `json:"state" enum:"up,suspect,down" example:"up" doc:"suspect means that no packets have arrived recently. down means that the link is needed and cannot be established."`
	RTT   float64        `json:"rttMs" example:"88.5" doc:"The round-trip time in milliseconds, or 0 if the link is down."`
	Loss  float64        `json:"loss" example:"0.001" doc:"The share of recently sent packets that were lost, from 0 to 1, before repair."`

	Condition string `json:"condition,omitempty" enum:"full,lossy,dropping" doc:"full means congestion. lossy and dropping mean that audio is lost."`
}

// LinkState is the state of a link.
type LinkState string

// The states of a link.
const (
	LinkUp      LinkState = "up"
	LinkSuspect LinkState = "suspect"
	LinkDown    LinkState = "down"
)

// NodeCertificate is one of a node's certificates.
type NodeCertificate struct {
	Kind     string    `json:"kind" enum:"node,web" example:"web" doc:"node authenticates the node to other nodes; web is for browsers."`
	Issued   time.Time `json:"issued,omitzero" doc:"When the certificate became valid, if known."`
	Expires  time.Time `json:"expires" example:"2027-02-21T12:00:00Z" doc:"When the certificate expires."`
	WarnFrom time.Time `json:"warnFrom,omitzero" doc:"When the certificate needs an operator's attention, unless it has been renewed."`
}

// LogOverview is the state of the control log.
type LogOverview struct {
	Available bool        `json:"available" example:"true" doc:"Whether the responding node can write to the log."`
	External  bool        `json:"external,omitempty" doc:"Whether the log is in the operator's own etcd cluster."`
	Leader    string      `json:"leader,omitempty" example:"fra-1" doc:"The name of the leader. Omitted if there is none."`
	Members   []LogMember `json:"members" nullable:"false" doc:"The servers that store the log."`
}

// LogMember is a server that stores the control log.
type LogMember struct {
	Name    string `json:"name" example:"fra-1" doc:"The member's name, which is the node's ID unless the log is external. Empty if the member has never started."`
	Peer    string `json:"peer" example:"https://10.0.0.1:2380" doc:"The address at which other members reach it."`
	Learner bool   `json:"learner" example:"false" doc:"Whether the member is still catching up and does not vote."`
	Answers bool   `json:"answers" example:"true" doc:"Whether the member responded to the responding node."`
	Leader  bool   `json:"leader" example:"true" doc:"Whether the member is the leader."`
	Bytes   int64  `json:"bytes,omitempty" example:"1048576" doc:"The size of the member's database."`
}

// MeshProblem is something that needs an operator's attention.
type MeshProblem struct {
	Severity Severity         `json:"severity" enum:"warning,critical" example:"critical" doc:"critical means that users are affected or soon will be."`
	Kind     string           `json:"kind" example:"node-missing" doc:"A stable, machine-readable identifier of the problem."`
	Text     string           `json:"text" example:"Node fra-2 is missing. Restart it, or forget it if it is gone permanently." doc:"The problem in English sentences."`
	Region   rotunda.Region   `json:"region,omitempty" example:"eu-west" doc:"The affected region, if there is exactly one."`
	Nodes    []rotunda.NodeID `json:"nodes,omitempty" nullable:"false" doc:"The affected nodes."`
}

// RestrictedRoom describes a live room that is restricted to regions. It has only the fields that may leave those regions.
type RestrictedRoom struct {
	ID      rotunda.RoomID   `json:"id"`
	Home    rotunda.NodeID   `json:"home"`
	Regions []rotunda.Region `json:"regions"`
}
