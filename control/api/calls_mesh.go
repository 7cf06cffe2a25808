package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"rotunda"
	"rotunda/control"
	"rotunda/control/room"
)

type (
	doorBody struct {
		Guests     bool            `json:"guests" doc:"Whether users can join as guests by giving a name."`
		SignIn     bool            `json:"signIn" doc:"Whether users can sign in at /v1/sign-in."`
		Create     Creator         `json:"create" enum:"everyone,accounts,scope" doc:"Who can create rooms: anyone with a token (everyone), signed-in users (accounts), or only tokens issued with the room:create scope (scope)."`
		Visibility room.Visibility `json:"visibility" enum:"public,unlisted,private" example:"public" doc:"The default visibility of new rooms."`
		Record     bool            `json:"record" doc:"Whether hosts may record their rooms."`

		Quality    room.Quality `json:"quality,omitempty" enum:"economy,standard,studio" example:"standard" doc:"The audio quality of rooms that do not set one."`
		QualityMax room.Quality `json:"qualityMax,omitempty" enum:"economy,standard,studio" example:"studio" doc:"The highest audio quality that a room can have."`

		RecordingKeep int64 `json:"recordingKeepSeconds,omitempty" doc:"How long a recording is kept after its room has ended, in seconds." example:"2592000"`

		KeepsPublished bool `json:"keepsPublished,omitempty" doc:"Whether a published replay can stay until it is unpublished." example:"true"`

		ReportAudio bool   `json:"reportAudio,omitempty" doc:"Whether a report keeps the reported speaker's last minute. Notify speakers before they unmute."`
		Contact     string `json:"contact,omitempty" format:"uri" example:"mailto:help@example.org" doc:"The operator's contact page or email address."`

		PublicURL string `json:"publicUrl,omitempty" format:"uri" example:"https://rooms.example.org" doc:"The base URL for links that are shared. Omitted if the mesh has no public name."`
	}
	edgesCall struct {
		Room string `query:"room" example:"k3v9q7m2x4ab" doc:"The room that the client wants to join."`
	}
	edgeEntry struct {
		Node      rotunda.NodeID `json:"node" example:"eu-west-1" doc:"The node's id."`
		Region    rotunda.Region `json:"region" example:"eu-west" doc:"The node's region."`
		URL       string         `json:"url" format:"uri" example:"https://eu-west-1.example.org" doc:"The node's base URL for all routes, such as /v1/ping and /v1/rooms/{room}/whep."`
		Listeners uint32         `json:"listeners" example:"120" doc:"The node's last known session count."`
		Edge      bool           `json:"edge,omitempty" doc:"The node is an edge. Present only room tokens to it."`
	}
	edgesBody struct {
		Edges []edgeEntry `json:"edges" nullable:"false" doc:"The nodes to try, best first."`
	}
	regionEntry struct {
		Region rotunda.Region `json:"region" example:"eu-west" doc:"The region's name."`
		Nodes  int            `json:"nodes" example:"3" doc:"The last known number of nodes in the region that accept sessions."`
		URL    string         `json:"url,omitempty" format:"uri" example:"https://eu-west-1.example.org" doc:"The base URL of a node in the region. Use it to create a room whose regions exclude this node's region. Omitted if no node is known."`
	}
	regionsBody struct {
		Own     rotunda.Region `json:"own" example:"us-east" doc:"The region of the responding node."`
		Regions []regionEntry  `json:"regions" nullable:"false" doc:"The regions, sorted by name."`
	}
	pingAnswer struct {
		Timing string `header:"Timing-Allow-Origin" example:"*" doc:"Allows pages of any origin to read the response's timing."`
	}
)

func (a *API) registerMesh() {
	Register(a, Operation{
		ID: "getDoor", Crowd: true, Method: http.MethodGet, Path: "/v1/door", Tag: "People", Summary: "Get the sign-in options",
		About: "Returns whether clients should offer guest access, sign-in, or both.",
		Edge:  Proxy, Tokens: NoTokens, Audit: NotAudited,
	}, func(context.Context, *struct{}) (*BodyOf[doorBody], error) {
		door := doorBody{Guests: a.cfg.Signer != nil && a.cfg.Guests, SignIn: a.cfg.SignIn != nil, Create: a.cfg.Creator, Record: a.CheckRecording() == nil,
			Visibility: cmp.Or(a.cfg.Visibility, room.Public), PublicURL: a.cfg.PublicURL}
		door.Quality, door.QualityMax = a.cfg.Quality.Apply(""), a.cfg.Quality.Ceiling()
		door.RecordingKeep = int64(a.offers.recordingKeep().Period / time.Second)
		door.KeepsPublished = a.offers.recording.KeepsPublished()
		door.ReportAudio, door.Contact = a.offers.evidence.Audio, a.cfg.People.Contact()
		return &BodyOf[doorBody]{door}, nil
	})
	const tag = "Mesh"
	Register(a, Operation{
		ID: "listEdges", Crowd: true, Method: http.MethodGet, Path: "/v1/edges", Tag: tag, Summary: "List nodes to try",
		About: "Returns nodes that clients can fail over to, best first: this node's region, then by distance, then by load. Busy " +
			"nodes come last, and draining nodes are omitted. For a room that is restricted to regions, only nodes in those " +
			"regions are listed. To find the nearest node, use /v1/edges/regions.",
		Errors: []int{http.StatusNotFound, http.StatusServiceUnavailable},
		Edge:   Serve, Tokens: MediaTokens, Audit: NotAudited, Guard: AdmissionOnly,
	}, a.listEdges)
	a.registerRegionEdges()
	Register(a, Operation{
		ID: "listRegions", Method: http.MethodGet, Path: "/v1/regions", Tag: tag, Summary: "List the regions that a room can be restricted to",
		About: "Lists every region that has ever had a node with a region key. A room in a region without a live node becomes " +
			"available when a node returns.",
		Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge:   Proxy, Tokens: NoTokens, Audit: NotAudited,
	}, a.listRegions)
	Register(a, Operation{
		ID: "ping", Method: http.MethodGet, Path: "/v1/ping", Tag: tag, Summary: "Ping the node", About: "Responds immediately, so that clients can measure the round-trip time.",
		Status: http.StatusNoContent,
		Edge:   Serve, Tokens: NoTokens, Audit: NotAudited,
	}, func(context.Context, *struct{}) (*pingAnswer, error) { return &pingAnswer{Timing: "*"}, nil })
	Register(a, Operation{
		ID: "getOpenAPI", Method: http.MethodGet, Path: "/v1/openapi.json", Tag: tag, Summary: "Get the OpenAPI document",
		About: "OpenAPI 3.1.",
		more:  map[string]*huma.Response{"200": {Description: "The document.", Content: map[string]*huma.MediaType{documentType: {}}}},
		Edge:  Proxy, Tokens: NoTokens, Audit: NotAudited,
	}, a.getOpenAPI)
}

func (a *API) listEdges(ctx context.Context, in *edgesCall) (*BodyOf[edgesBody], error) {
	if in.Room != "" {
		_, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
		if outside := new(control.Outside); errors.As(err, &outside) {
			return &BodyOf[edgesBody]{Body: edgesBody{Edges: a.elsewhereIn(outside.Fence, 0, a.TargetsIn(rotunda.RoomID(in.Room)))}}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	self, members := a.view()
	f, _ := a.cfg.Control.Fence(rotunda.RoomID(in.Room))
	return &BodyOf[edgesBody]{Body: edgesBody{Edges: entriesOf(rankEdges(self, candidates(members, f, a.TargetsIn(rotunda.RoomID(in.Room)))))}}, nil
}

func (a *API) listRegions(ctx context.Context, _ *struct{}) (*BodyOf[regionsBody], error) {
	regions, err := a.cfg.Control.Regions(ctx)
	if err != nil {
		return nil, err
	}
	self, members := a.view()
	out := regionsBody{Own: self.Region, Regions: []regionEntry{}}
	for _, r := range regions {
		e := regionEntry{Region: r}
		there := slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return m.Region != r || !takes(m) })
		if cores := CoreNodes.among(there); len(cores) > 0 { // clients create rooms there with their own token
			e.Nodes, e.URL = len(there), rankEdges(self, cores)[0].Addresses.HTTP
		}
		out.Regions = append(out.Regions, e)
	}
	return &BodyOf[regionsBody]{Body: out}, nil
}

// documentType is the media type of the OpenAPI document.
const documentType = "application/vnd.oai.openapi+json;version=3.1"

func (a *API) getOpenAPI(context.Context, *struct{}) (*huma.StreamResponse, error) {
	doc, err := a.openapi()
	if err != nil {
		return nil, err
	}
	return &huma.StreamResponse{Body: func(ctx huma.Context) {
		ctx.SetHeader("Content-Type", documentType)
		ctx.SetHeader("Cache-Control", "max-age=300")
		_, _ = ctx.BodyWriter().Write(doc) // the client is gone, or gets it
	}}, nil
}
